// Moves money from Alice in PostgreSQL to Bob in MariaDB or MySQL, and publishes an event, all in one transaction.
// docs/guides/nodejs.md describes the setup.
//
//     npm install
//     LEDGER_URL=postgresql://app@localhost/bank SHOP_URL=mysql://app@localhost/bank node transfer.js transfer-1 30
import { AssentError, Client } from "assent-client";
import mysql from "mysql2/promise";
import pg from "pg";

const { ASSENT_GATEWAY, LEDGER_URL, SHOP_URL } = process.env;
const [id, amount] = [process.argv[2], Number(process.argv[3])];
if (!LEDGER_URL || !SHOP_URL || !Number.isSafeInteger(amount) || amount <= 0) {
  console.error("usage: LEDGER_URL=URL SHOP_URL=URL [ASSENT_GATEWAY=URL] node transfer.js ID AMOUNT");
  process.exit(64);
}

const db = new Client(ASSENT_GATEWAY);
const pools = { ledger: new pg.Pool({ connectionString: LEDGER_URL }), shop: mysql.createPool(SHOP_URL) };

async function transfer({ ledger, shop }, txn) {
  const { rows } = await ledger.query(
    "UPDATE account SET balance = balance - $1 WHERE name = 'alice' AND balance >= $1 RETURNING balance",
    [amount],
  );
  if (rows.length === 0) throw new Error("Alice does not have enough money");
  await shop.execute("UPDATE account SET balance = balance + ? WHERE name = 'bob'", [amount]);
  txn.event("dc1/transfers/events", id, "transferred", JSON.stringify({ amount }));
  return rows[0].balance;
}

try {
  const balance = await db.atomic(pools, transfer, { id });
  console.log(`${id} committed; Alice has ${balance}`);
} catch (error) {
  if (error instanceof AssentError && error.reason === "ID_REUSED") {
    console.log(`${id} had already committed`);
  } else {
    // After Unknown, run the program again with the same id. The money moves at most once.
    console.error(`${id}: ${error}`);
    process.exitCode = 1;
  }
} finally {
  await Promise.all([pools.ledger.end(), pools.shop.end()]);
}
