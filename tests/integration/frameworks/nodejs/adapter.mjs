// The adapter for the conformance suite. ../conformance/README.md describes the protocol.
import { createInterface } from "node:readline";

import { close, db, open, sql } from "./harness.mjs";

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const read = async () => (await lines.next()).value?.replaceAll("\\n", "\n").split("\t");
const say = (word, error = "") => console.log(word, JSON.stringify(String(error)), error.id);
let sources = {};

async function block(controller, connections, txn) {
  const steps = {
    sql: (name, statement) => sql(connections[name], statement),
    bypass: (name, statement) => sql(sources[name], statement),
    // A client of node-postgres has no such methods, so applications send the statement.
    call: (name, method) => (method in connections[name] ? connections[name][method]() : steps.sql(name, method)),
    put: (key) => txn.put(key, ""),
    check: (key) => txn.check(key, { exists: true }),
    id: (id) => (txn.id = id),
    cancel: () => new Promise(() => controller.abort()),
  };
  for (say("ok"); ; ) {
    const [verb, ...rest] = await read();
    if (verb === "return") return;
    if (verb === "raise") throw new Error("the application's own error");
    try {
      await steps[verb](...rest);
      say("ok");
    } catch (error) {
      say("error", error);
    }
  }
}

for (let fields; (fields = await read()); ) {
  if (fields[0] === "open") {
    await close(sources).catch(() => {}); // A scenario may have ended a connection.
    process.env.PGOPTIONS = fields[2];
    sources = await open(fields[1]);
    say("ok");
    continue;
  }
  const controller = new AbortController();
  await db.atomic(sources, block.bind(null, controller), { withinMs: 600_000, signal: controller.signal }).then(
    () => say("committed"),
    (error) => say({ Mixed: "mixed", Unknown: "unknown" }[error.name] ?? "failed", error),
  );
}
await close(sources);
