// Runs transfers one after another, and prints the way, the one-phase setting, the id and the milliseconds of each.
import { randomUUID } from "node:crypto";

import { PrismaMariaDb } from "@prisma/adapter-mariadb";
import { PrismaPg } from "@prisma/adapter-pg";
import { Client, attach } from "assent-client";
import { drizzle as drizzleMysql } from "drizzle-orm/mysql2";
import { drizzle as drizzlePg } from "drizzle-orm/node-postgres";
import knex from "knex";
import { Kysely, MysqlDialect, PostgresDialect, sql } from "kysely";
import * as mariadb from "mariadb";
import mysql from "mysql2";
import pg from "pg";
import { Sequelize } from "sequelize";
import { DataSource } from "typeorm";

import { PrismaClient as Ledger } from "./generated/ledger/index.js";
import { PrismaClient as Shop } from "./generated/shop/index.js";

const { ASSENT_URL, LEDGER_URL, SHOP_URL } = process.env;
/** Only the pool of the driver mariadb pings its connections, after `minDelayValidation`. */
const MARIADB_OPTIONS = "connectionLimit=1&connectTimeout=30000&minDelayValidation=3600000&allowPublicKeyRetrieval=true";
const pgPool = () => new pg.Pool({ connectionString: LEDGER_URL });
const mysqlPool = () => mysql.createPool(SHOP_URL);
const mariadbPool = () => mariadb.createPool(`${SHOP_URL.replace(/^mysql:/, "mariadb:")}?${MARIADB_OPTIONS}`);

/** @type {Record<string, () => Promise<{ledger: object, shop: object, run: (handle: any, text: string) => unknown}>>} */
const WAYS = {
  "pg and mysql2": async () => ({ ledger: pgPool(), shop: mysqlPool(), run: (connection, text) => connection.query(text) }),
  Knex: async () => ({
    ledger: knex({ client: "pg", connection: LEDGER_URL }),
    shop: knex({ client: "mysql2", connection: SHOP_URL }),
    run: (transaction, text) => transaction.raw(text),
  }),
  TypeORM: async () => ({
    ledger: await new DataSource({ type: "postgres", url: LEDGER_URL }).initialize(),
    shop: await new DataSource({ type: "mysql", url: SHOP_URL }).initialize(),
    run: (manager, text) => manager.query(text),
  }),
  Sequelize: async () => ({
    ledger: new Sequelize(LEDGER_URL, { logging: false }),
    shop: new Sequelize(SHOP_URL, { logging: false }),
    run: (transaction, text) => transaction.sequelize.query(text, { transaction }),
  }),
  Prisma: async () => ({
    ledger: attach(pgPool(), (pool) => new Ledger({ adapter: new PrismaPg(pool) })),
    shop: attach(mariadbPool(), (pool) => new Shop({ adapter: new PrismaMariaDb(pool, { useTextProtocol: true }) })),
    run: (client, text) => client.$executeRawUnsafe(text),
  }),
  Drizzle: async () => ({
    ledger: attach(pgPool(), (pool) => drizzlePg(pool)),
    shop: attach(mysqlPool(), (pool) => drizzleMysql(pool)),
    run: (instance, text) => instance.execute(text),
  }),
  Kysely: async () => ({
    ledger: attach(pgPool(), (pool) => new Kysely({ dialect: new PostgresDialect({ pool }) })),
    shop: attach(mysqlPool(), (pool) => new Kysely({ dialect: new MysqlDialect({ pool }) })),
    run: (instance, text) => sql.raw(text).execute(instance),
  }),
};

for (const [way, open] of Object.entries(WAYS)) {
  const { run, ...databases } = await open();
  for (const onePhase of [false, true]) {
    const db = new Client(ASSENT_URL, { onePhase });
    for (let left = Number(process.argv[2]); left > 0; left--) {
      const [id, start] = [randomUUID(), performance.now()];
      await db.atomic(databases, async ({ ledger, shop }) => {
        for (const handle of [ledger, shop]) await run(handle, `INSERT INTO transfer VALUES ('${id}')`);
      });
      console.log([way, Number(onePhase), id, (performance.now() - start).toFixed(1)].join("\t"));
    }
  }
}
process.stdout.write("", () => process.exit(0));
