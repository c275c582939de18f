// This program moves 30 from Alice to Bob with Kysely.
import { Client, attach } from "assent-client";
import { Kysely, MysqlDialect, PostgresDialect, sql } from "kysely";
import mysql from "mysql2";
import pg from "pg";

const {
  ASSENT_URL = "http://127.0.0.1:7080",
  LEDGER_URL = "postgresql://app@localhost/bank",
  SHOP_URL = "mysql://app@localhost/bank",
} = process.env;

const db = new Client(ASSENT_URL);
const pgPool = new pg.Pool({ connectionString: LEDGER_URL });
const mysqlPool = mysql.createPool(SHOP_URL);
const ledger = attach(pgPool, (pool) => new Kysely({ dialect: new PostgresDialect({ pool }) }));
const shop = attach(mysqlPool, (pool) => new Kysely({ dialect: new MysqlDialect({ pool }) }));

await db.atomic({ ledger, shop }, async ({ ledger, shop }, txn) => {
  await ledger.updateTable("account").set("balance", sql`balance - 30`).where("name", "=", "alice").execute();
  await shop.updateTable("account").set("balance", sql`balance + 30`).where("name", "=", "bob").execute();
  txn.afterCommit(() => console.log("The transfer has committed."));
});

await Promise.all([pgPool.end(), mysqlPool.promise().end()]);
