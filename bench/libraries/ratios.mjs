// Alternates short rounds on one connection, so that both sides meet the same conditions. In the rows with "+block",
// another request has a block open during Assent's rounds.
import { Client, attach } from "assent-client";

import { NAMES, settings } from "./harness.mjs";
import { LIBRARIES, newPool } from "./libraries.mjs";

const QUERIES = 20;
// A one-phase block in PostgreSQL contacts no gateway.
const db = new Client();
const ledger = await newPool("pg", true, settings("ledger"));

/** @returns {Promise<() => Promise<unknown>>} The function ends the block. */
function openBlock() {
  return new Promise((opened) => {
    const ended = db.atomic({ ledger }, () => new Promise((end) => opened(() => (end(), ended))));
  });
}

/** @param {number[]} values */
const median = (values) => values.sort((a, b) => a - b)[values.length >> 1];

/** @param {() => Promise<unknown>} query @param {boolean} hasBlock @returns {Promise<number>} Microseconds for one query. */
async function time(query, hasBlock) {
  const endBlock = await openBlock();
  if (!hasBlock) await endBlock();
  await query();
  const start = performance.now();
  for (let n = 0; n < QUERIES; n++) await query();
  const elapsedMs = performance.now() - start;
  await endBlock();
  return (elapsedMs * 1000) / QUERIES;
}

/** @param {string} kind @param {string} name @param {boolean} hasBlock */
async function compare(kind, name, hasBlock) {
  const { builder, find } = LIBRARIES[kind];
  const [pool, build] = [await newPool(kind, name === "ledger", settings(name)), await builder(name === "ledger")];
  const [plain, attached, times, ratios] = [build(pool), attach(pool, build), [], []];
  for (const end = performance.now() + 1000 * process.env.BENCH_SECONDS; performance.now() < end; ) {
    times.push(await time(() => find(plain, "bob"), false));
    ratios.push((await time(() => find(attached, "bob"), hasBlock)) / times.at(-1));
  }
  console.log([kind + (hasBlock ? "+block" : ""), name, median(times).toFixed(1), median(ratios).toFixed(3)].join("\t"));
  await (pool.promise?.() ?? pool).end();
}

for (const hasBlock of [false, true]) {
  for (const kind of process.env.LIBRARIES.split(" ").filter((each) => each in LIBRARIES)) {
    for (const name of NAMES) await compare(kind, name, hasBlock);
  }
}
await ledger.end();
