// The Node.js application of cost.py. It runs one transfer at a time.
import { randomInt } from "node:crypto";
import { createInterface } from "node:readline";
import { Client } from "assent-client";
import mysql from "mysql2/promise";
import pg from "pg";

const db = new Client(String(process.env.GATEWAY));
const ledger = new pg.Client({ connectionString: process.env.LEDGER_URL });
const shop = await mysql.createConnection(`mysql://root@127.0.0.1:${process.env.SHOP_PORT}/bench`);
await ledger.connect();

/** @type {(connections: Record<string, {query(text: string): unknown}>, account: number) => Promise<void>} */
async function work(connections, account) {
  await connections.ledger.query(`UPDATE account SET balance = balance - 1 WHERE id = ${account}`);
  await connections.shop.query(`UPDATE account SET balance = balance + 1 WHERE id = ${account}`);
}

/** @type {Record<string, (account: number) => Promise<void>>} */
const ways = {
  Assent: (account) => db.atomic({ ledger, shop }, (connections) => work(connections, account)),
  async bare(account) {
    await ledger.query("BEGIN");
    await shop.query("XA START 'bare'");
    await work({ ledger, shop }, account);
    await ledger.query("PREPARE TRANSACTION 'bare'");
    await shop.query("XA END 'bare'");
    await shop.query("XA PREPARE 'bare'");
    await ledger.query("COMMIT PREPARED 'bare'");
    await shop.query("XA COMMIT 'bare'");
  },
};

for await (const line of createInterface(process.stdin)) {
  const [way, , seconds, accounts] = line.split(" ");
  let transfers = 0;
  for (const deadline = performance.now() + 1000 * Number(seconds); performance.now() < deadline; transfers++) {
    await ways[way](1 + randomInt(Number(accounts)));
  }
  console.log(`done ${transfers} 0`);
}
await Promise.all([ledger.end(), shop.end()]);
