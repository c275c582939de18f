// A sharded application with one warehouse in each shard. The script `tpcc` starts it.
import { randomInt, randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, Mixed, Unknown } from "assent-client";
import pg from "pg";

import { violations } from "./conditions.mjs";
import { WAREHOUSES, newOrder, payment } from "./transactions.mjs";

/** @typedef {import("./transactions.mjs").Plan} Plan */

const env = process.env;
/** Each instance serves the warehouses next to it, with one terminal for each. */
const HOMES = env.ASSENT_DATACENTER === "virginia" ? [1, 2] : [3];
const PAUSE_MS = 20;
const IS_BROKEN = env.TPCC_BROKEN === "1";
/** @type {(warehouse: number) => string} */
const nameOf = (warehouse) => `shard${warehouse}`;

const db = new Client(String(env.ASSENT_URLS).split(","));
/** @type {Record<string, any>} */ const pools = {};
for (const name of WAREHOUSES.map(nameOf)) {
  pools[name] = new pg.Pool({ connectionString: env[`${name.toUpperCase()}_URL`] });
  pools[name].on("error", (/** @type {Error} */ error) => console.error(error.message));
}
/** @type {(warehouse: number) => any} */
const poolOf = (warehouse) => pools[nameOf(warehouse)];

/** @param {Plan} plan @param {string} id */
function commitAtomically(plan, id) {
  return db.retry(pools, (shards) => plan.work((warehouse) => shards[nameOf(warehouse)], id));
}

/** This is wrong: a crash between the commits leaves half a payment. @param {Plan} plan @param {string} id */
async function commitInTurn(plan, id) {
  /** @type {Map<number, any>} */ const connections = new Map();
  try {
    for (const warehouse of plan.warehouses) connections.set(warehouse, await poolOf(warehouse).connect());
    for (const each of connections.values()) await each.query("BEGIN");
    await plan.work((warehouse) => connections.get(warehouse), id);
    for (const each of connections.values()) await each.query("COMMIT");
  } finally {
    for (const each of connections.values()) each.release(true);
  }
}

let isStopping = false;

/** @param {number} home */
async function runTerminal(home) {
  while (!isStopping) {
    const [id, isPayment, start] = [randomUUID(), randomInt(2) === 0, performance.now()];
    const plan = (isPayment ? payment : newOrder)(home);
    const attempt = `attempt ${id}@${plan.warehouses.map(nameOf).join(",")}`;
    let [answer, reason] = ["committed", ""];
    console.log(`${attempt} begun`);
    try {
      await (IS_BROKEN && isPayment ? commitInTurn : commitAtomically)(plan, id);
    } catch (/** @type {any} */ error) {
      answer = error instanceof Unknown ? "unknown" : error instanceof Mixed ? "mixed" : "failed";
      reason = String(error.message).split("\n")[0];
    }
    console.log(`${attempt} ${answer} ${(performance.now() - start).toFixed(1)} ${reason}`);
    await sleep(PAUSE_MS);
  }
}

/** @type {Record<string, () => Promise<unknown>>} */
const commands = {
  async setup() {
    const schema = await readFile(new URL("schema.sql", import.meta.url), "utf8");
    for (const warehouse of WAREHOUSES) await poolOf(warehouse).query(schema);
  },
  run() {
    process.on("SIGTERM", () => (isStopping = true));
    return Promise.all(HOMES.map(runTerminal));
  },
  async check() {
    const found = await violations(poolOf);
    console.log(found.join("\n") || "All consistency conditions hold.");
    process.exitCode = Number(found.length > 0);
  },
};

try {
  await commands[process.argv[2]]();
} catch (error) {
  console.error(error);
  process.exitCode = 2;
}
process.exit();
