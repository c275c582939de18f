// Alternates short rounds on one connection, so that both sides meet the same conditions. A block comes first, so that
// any lasting cost of it counts. The plain side runs with the package's async hook turned off.
import hooks from "node:async_hooks";

import { Client, attach } from "assent-client";

import { NAMES, settings } from "./harness.mjs";
import { LIBRARIES, newPool } from "./libraries.mjs";

const QUERIES = 20;
const { createHook } = hooks;
/** @type {import("node:async_hooks").AsyncHook | undefined} */ let hook;
hooks.createHook = (callbacks) => (hook = createHook(callbacks));

/** @param {number[]} values */
const median = (values) => values.sort((a, b) => a - b)[values.length >> 1];

/** @param {() => Promise<unknown>} query @param {boolean} tracks @returns {Promise<number>} Microseconds for one query. */
async function time(query, tracks) {
  hook?.[tracks ? "enable" : "disable"]();
  await query();
  const start = performance.now();
  for (let n = 0; n < QUERIES; n++) await query();
  return ((performance.now() - start) * 1000) / QUERIES;
}

/** @param {string} kind @param {string} name @param {boolean} strict */
async function compare(kind, name, strict) {
  const { builder, find } = LIBRARIES[kind];
  const [pool, build] = [await newPool(kind, name === "ledger", settings(name)), await builder(name === "ledger")];
  const [plain, attached, times, ratios] = [build(pool), attach(pool, build), [], []];
  // A one-phase block in PostgreSQL contacts no gateway.
  if (name === "ledger") await new Client(undefined, { onePhase: true, strict }).atomic({ ledger: attached }, () => {});
  for (const end = performance.now() + 1000 * process.env.BENCH_SECONDS; performance.now() < end; ) {
    times.push(await time(() => find(plain, "bob"), false));
    ratios.push((await time(() => find(attached, "bob"), true)) / times.at(-1));
  }
  console.log([kind + (strict ? "+strict" : ""), name, median(times).toFixed(1), median(ratios).toFixed(3)].join("\t"));
  await (pool.promise?.() ?? pool).end();
}

for (const strict of [true, false]) {
  for (const kind of process.env.LIBRARIES.split(" ").filter((each) => each in LIBRARIES)) {
    for (const name of NAMES) await compare(kind, name, strict);
  }
}
