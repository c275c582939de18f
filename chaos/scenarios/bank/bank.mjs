// A bank that moves money from PostgreSQL to MariaDB in atomic blocks. The script `bank` starts it.
import { randomInt, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, Mixed, Unknown } from "assent-client";
import mysql from "mysql2/promise";
import pg from "pg";

const env = process.env;
const threads = Number(env.BANK_THREADS);
const db = new Client(String(env.ASSENT_URLS).split(","));
const pools = {
  ledger: new pg.Pool({ connectionString: env.LEDGER_URL, max: threads }),
  shop: mysql.createPool({ uri: env.SHOP_URL, connectionLimit: threads }),
};
// Without a listener, the loss of an idle connection would end the process.
pools.ledger.on("error", (/** @type {Error} */ error) => console.error(error.message));

/** @typedef {{query(text: string, values?: unknown[]): Promise<unknown>}} Connection */

// Each of these records one side of a transfer. A trigger adds the amount to the account.
const account = () => 1 + randomInt(Number(env.BANK_ACCOUNTS));
/** @type {(ledger: Connection, id: string) => Promise<unknown>} */
const withdraw = (ledger, id) => ledger.query("INSERT INTO transfer VALUES ($1, $2, -10)", [id, account()]);
/** @type {(shop: Connection, id: string) => Promise<unknown>} */
const deposit = (shop, id) => shop.query("INSERT INTO transfer VALUES (?, ?, 10)", [id, account()]);

/** @param {string} id */
async function transferAtomically(id) {
  const isReversed = env.BANK_ORDER === "random" && randomInt(2) === 1;
  await db[env.BANK_RETRY === "1" ? "retry" : "atomic"](pools, async ({ ledger, shop }) => {
    if (isReversed) await deposit(shop, id);
    await withdraw(ledger, id);
    if (!isReversed) await deposit(shop, id);
  });
}

/**
 * A failure between the two commits loses the money.
 * @param {string} id
 */
async function transferSeparately(id) {
  const [ledger, shop] = [await pools.ledger.connect(), await pools.shop.getConnection()];
  for (const [connection, book] of [[ledger, withdraw], [shop, deposit]]) {
    await connection.query("BEGIN");
    await book(connection, id);
    await connection.query("COMMIT");
    connection.release();
  }
}

/** @param {unknown} error */
function answerOf(error) {
  if (error instanceof Unknown) return "unknown";
  if (error instanceof Mixed) return "mixed";
  return "failed"; // After any other error, including a driver's, nothing has committed.
}

/**
 * Runs one transfer, prints its answer for assent-chaos, and returns whether it has committed.
 * @param {(id: string) => Promise<void>} transfer
 */
async function attempt(transfer) {
  const id = randomUUID();
  const began = performance.now();
  const [answer, reason] = await transfer(id).then(
    () => ["committed", ""],
    (error) => [answerOf(error), String(error.message || error.code).replace(/\s+/g, " ")],
  );
  console.log(`attempt ${id} ${answer} ${(performance.now() - began).toFixed(1)} ${reason}`);
  return answer === "committed";
}

let stopping = false;

async function work() {
  while (!stopping) {
    if (!(await attempt(transferAtomically))) await sleep(100);
  }
}

if (process.argv[2] === "separately") {
  await transferSeparately(randomUUID()); // This opens the connections.
  for (let i = 0; i < 10; i++) {
    if (!(await attempt(transferSeparately))) process.exit(1);
  }
} else {
  process.once("SIGTERM", () => (stopping = true));
  await Promise.all(Array.from({ length: threads }, work));
}
process.exit(0);
