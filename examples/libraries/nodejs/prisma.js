// This program moves 30 from Alice to Bob with Prisma.
import { Client, attach } from "assent-client";
import pg from "pg";
import * as mariadb from "mariadb";
import { PrismaMariaDb } from "@prisma/adapter-mariadb";
import { PrismaPg } from "@prisma/adapter-pg";

// `npm run generate` creates these.
import { PrismaClient as Ledger } from "./generated/ledger/index.js";
import { PrismaClient as Shop } from "./generated/shop/index.js";

const db = new Client(process.env.ASSENT_URL);
const pgPool = new pg.Pool({ connectionString: process.env.LEDGER_URL });
const mysqlPool = mariadb.createPool(process.env.SHOP_URL.replace(/^mysql:/, "mariadb:"));
const ledger = attach(pgPool, (pool) => new Ledger({ adapter: new PrismaPg(pool) }));
const shop = attach(mysqlPool, (pool) => new Shop({ adapter: new PrismaMariaDb(pool) }));

await db.atomic({ ledger, shop }, async ({ ledger, shop }) => {
  await ledger.account.update({ where: { name: "alice" }, data: { balance: { decrement: 30 } } });
  await shop.account.update({ where: { name: "bob" }, data: { balance: { increment: 30 } } });
});

await Promise.all([pgPool.end(), mysqlPool.end()]);
