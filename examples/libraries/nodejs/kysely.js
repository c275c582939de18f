// This program moves 30 from Alice to Bob with Kysely.
import { Client, attach } from "assent-client";
import pg from "pg";
import mysql from "mysql2";
import { Kysely, MysqlDialect, PostgresDialect, sql } from "kysely";

const db = new Client(process.env.ASSENT_URL);
const pgPool = new pg.Pool({ connectionString: process.env.LEDGER_URL });
const mysqlPool = mysql.createPool(process.env.SHOP_URL);
const ledger = attach(pgPool, (pool) => new Kysely({ dialect: new PostgresDialect({ pool }) }));
const shop = attach(mysqlPool, (pool) => new Kysely({ dialect: new MysqlDialect({ pool }) }));

await db.atomic({ ledger, shop }, async ({ ledger, shop }) => {
  await ledger.updateTable("account").set("balance", sql`balance - 30`).where("name", "=", "alice").execute();
  await shop.updateTable("account").set("balance", sql`balance + 30`).where("name", "=", "bob").execute();
});

await Promise.all([pgPool.end(), mysqlPool.promise().end()]);
