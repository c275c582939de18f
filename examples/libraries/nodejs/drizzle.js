// This program moves 30 from Alice to Bob with Drizzle.
import { Client, attach } from "assent-client";
import pg from "pg";
import mysql from "mysql2/promise";
import { eq, sql } from "drizzle-orm";
import { mysqlTable } from "drizzle-orm/mysql-core";
import { drizzle as onMysql } from "drizzle-orm/mysql2";
import { drizzle as onPg } from "drizzle-orm/node-postgres";
import { pgTable } from "drizzle-orm/pg-core";

const columns = (types) => ({ name: types.text(), balance: types.bigint({ mode: "number" }) });
const [payers, payees] = [pgTable("account", columns), mysqlTable("account", columns)];

const db = new Client(process.env.ASSENT_URL);
const pgPool = new pg.Pool({ connectionString: process.env.LEDGER_URL });
const mysqlPool = mysql.createPool(process.env.SHOP_URL);
const ledger = attach(pgPool, (pool) => onPg(pool));
const shop = attach(mysqlPool, (pool) => onMysql(pool));

await db.atomic({ ledger, shop }, async ({ ledger, shop }) => {
  await ledger.update(payers).set({ balance: sql`balance - 30` }).where(eq(payers.name, "alice"));
  await shop.update(payees).set({ balance: sql`balance + 30` }).where(eq(payees.name, "bob"));
});

await Promise.all([pgPool.end(), mysqlPool.end()]);
