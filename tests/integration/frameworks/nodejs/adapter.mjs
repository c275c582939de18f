// The adapter for the conformance suite. ../conformance/README.md describes the protocol.
import { AsyncResource } from "node:async_hooks";
import { createInterface } from "node:readline";

import { Client, outside } from "assent-client";
import pg from "pg";

import { afterCommit, close, nested, newClient, open, settings, sql, subscribe, withNamespace } from "./harness.mjs";
import { libraryOf } from "./libraries.mjs";

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const read = async () => (await lines.next()).value?.replaceAll("\\n", "\n").split("\t");
const say = (word, error = "") => console.log(word, JSON.stringify(String(error)), error.id);
const hookError = new Error("the hook's own error");
const CONFIRMATIONS = { committed: " confirmed", unconfirmed: " unconfirmed" };
let sources = {};
let db, kind, adopted, mode, withinMs, asked, last, onePhase;
const heard = [];
/** A queue that restores each caller's context runs another request's work like this. */
const inOtherRequest = AsyncResource.bind((work) => work());

function inSavepoint(handle, work) {
  if (libraryOf(handle)) return libraryOf(handle).transaction(handle, work);
  return handle.afterCommit ? handle.sequelize.transaction({ transaction: handle }, work) : handle.transaction(work);
}

function answerTo(error) {
  if (error === hookError) return "hook-error";
  const isIntegrity = error.name === "SequelizeUniqueConstraintError";
  return isIntegrity ? "failed integrity" : ({ Mixed: "mixed", Unknown: "unknown" }[error.name] ?? "failed");
}

async function block(controller, connections, txn) {
  let runs;
  last = txn;
  const steps = {
    sql: (name, statement) => (mode === "ambient" ? sources[name].query(statement) : sql(connections[name], statement)),
    nested: (name, statement) => inSavepoint(connections[name], (handle) => sql(handle, statement)),
    stranger: (name, statement) => inOtherRequest(() => inSavepoint(sources[name], (handle) => sql(handle, statement))),
    listen(name) {
      subscribe(connections[name], "afterTransactionCommit", () => heard.push("commit"));
      subscribe(connections[name], "afterTransactionRollback", () => heard.push("rollback"));
    },
    joined(name, statement) {
      runs = 0;
      return db.retry({ [name]: sources[name] }, (own) => (runs++, sql(own[name], statement)), { join: txn });
    },
    take: (name) => connections[name],
    bypass: (name, statement) => pg.Client.prototype.query.call(sources[name], statement),
    escape: (name, statement) => sql(sources[name], statement),
    inner: (name, statement) =>
      adopted
        ? sources[name].transaction((handle) => sql(handle, statement))
        : db.atomic({ [name]: sources[name] }, (own) => sql(own[name], statement)),
    async independent(name, statement) {
      const others = await open("pools");
      await db.atomic(others, (own) => sql(own[name], statement), { join: false }).finally(() => close(others));
    },
    txn: (key) => db.txn().put(key, "").commit(),
    run: (key) => db.run((own) => own.put(key, "")),
    "independent-txn": (key) => outside(() => steps.txn(key)),
    // A client of node-postgres has no such methods, so applications send the statement.
    call: (name, method) => (method in connections[name] ? connections[name][method]() : steps.sql(name, method)),
    get: async (key) => (await txn.get(key)).value,
    put: (key) => txn.put(key, ""),
    label: (text) => txn.label(text),
    check: (key) => txn.check(key, { exists: true }),
    ask: () => (asked = txn),
    id: (id) => (txn.id = id),
    after: () => afterCommit(connections.shop, () => Promise.reject(hookError)),
    cancel: () => new Promise(() => controller.abort()),
  };
  for (say("ok"); ; ) {
    const [verb, ...rest] = await read();
    if (verb === "return") return;
    if (verb === "runs") {
      say(runs);
      continue;
    }
    if (verb === "hook")
      return subscribe(connections.shop, "beforeTransactionCommit", () => block(controller, connections, txn));
    if (verb === "raise") throw new Error("the application's own error");
    try {
      await steps[verb](...rest);
      say("ok");
    } catch (error) {
      say("error", error.cause?.name === "Refused" ? error.cause : error); // Drizzle wraps every error.
    }
  }
}

function named() {
  const { ledger, shop } = sources;
  if (mode !== "crowded") return { partial: { ledger }, pair: { ledger, shop } }[mode] ?? sources;
  const unused = Array.from({ length: 300 }, (_, n) => [`unused${n}`, new pg.Pool(settings("ledger"))]);
  return { ...sources, ...Object.fromEntries(unused) };
}

function begin() {
  const controller = new AbortController();
  let work;
  const start = (...given) => (work = block(controller, ...given));
  const outcome =
    adopted && mode !== "ambient"
      ? nested(sources, (handles) => start(handles, db.txnOf(handles.ledger)))
      : db.atomic(named(), start, { withinMs, signal: controller.signal });
  // A time limit ends the call while its block still reads steps.
  return mode === "limited" ? outcome.finally(() => work) : outcome;
}

async function retry(url, timeoutMs, id, row, firstIn, first) {
  let [runs, hooks] = [0, 0];
  async function work(connections, txn) {
    const run = ++runs;
    if (id.startsWith("+")) txn.id = id.slice(1);
    txn.afterCommit(() => hooks++);
    for (const name of Object.keys(sources)) await sql(connections[name], `INSERT INTO trial VALUES ('${row}-${run}')`);
    if ((run === 1 || first.startsWith("/* always */")) && firstIn !== "-") await sql(connections[firstIn], first);
    return run;
  }
  const options = { withinMs: 3000, ...(!"+-".includes(id[0]) && { id }) };
  await new Client(url, { timeoutMs: Number(timeoutMs) }).retry(sources, work, options).then(
    (run) => say(`committed ${run} ${hooks}`),
    (error) => say(`${error.reason === "ID_REUSED" ? "reused" : answerTo(error)} ${runs} ${hooks}`, error),
  );
}

for (let fields; (fields = await read()); ) {
  const [verb, driver, options] = fields;
  if (verb === "begin" || verb === "snapshot") {
    asked = undefined;
    const run = () => (verb === "begin" ? begin() : db.snapshot(sources, block.bind(null, null)));
    await (mode === "ambient" ? withNamespace(run) : run()).then(
      () => say(`committed${CONFIRMATIONS[asked?.committed.databases] ?? ""}`),
      (error) => say(answerTo(error), error),
    );
    continue;
  }
  if (verb === "retry") {
    await retry(...fields.slice(1));
    continue;
  }
  if (verb === "late") {
    await Promise.try(() => last.put(fields[1], "")).then(() => say("ok"), (error) => say("error", error));
    continue;
  }
  if (verb === "heard") {
    say(heard.splice(0).join("+") || "nothing");
    continue;
  }
  if (verb === "gateways") {
    [db, withinMs] = [newClient(onePhase, fields.slice(2)), Number(fields[1])];
    say("ok");
    continue;
  }
  [mode, withinMs] = [verb, 600_000];
  if (verb === "pair") {
    say("ok");
    continue;
  }
  if (verb === "open") [process.env.PGOPTIONS, kind, adopted] = [options, ...driver.split("+")];
  if (verb === "open" || verb === "two-phase") onePhase = verb === "open" ? undefined : false;
  if (verb !== "two-phase") {
    close(sources).catch(() => {}); // If a scenario has ended a connection, older versions of pg never finish this.
    const ledger = { elsewhere: { database: "postgres" }, "locked-out": { password: "wrong" } }[verb];
    sources = await open(kind, (name) => (verb === "shared" ? { poolSize: 2 } : name === "ledger" && ledger));
  }
  db = newClient(onePhase, undefined, verb === "limited" ? 1000 : undefined);
  if (adopted) db.adopt(sources);
  say("ok");
}
await close(sources);
