// Tests that no work leaves a block by accident. The conformance suite has the cases that all packages share.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { after, test } from "node:test";

import { outside } from "assent-client";
import { rolledBack } from "assent-client/testing";

import { NAMES, PATIENT_MS, close, newClient, open, sql } from "./harness.mjs";

const KINDS = process.env.KINDS.split(" ");
const own = new Error("the application's own error");
const refused = { name: "Refused", message: /outside\(\)/ };
const insert = (id) => `INSERT INTO trial VALUES ('${id}')`;
const ignore = (work) => Promise.try(work).catch(() => {});
const observers = await open("pools");
after(() => close(observers));

async function placesOf(id) {
  const found = await Promise.all(NAMES.map((name) => sql(observers[name], `SELECT id FROM trial WHERE id = '${id}'`)));
  return NAMES.filter((_, at) => found[at].length === 1);
}

function testWith(kinds, title, body) {
  for (const kind of kinds) {
    test(`${kind}: ${title}`, { timeout: PATIENT_MS }, async () => {
      const sources = await open(kind, () => ({ poolSize: 2 }));
      await body(sources, randomUUID(), newClient()).finally(() => close(sources));
    });
  }
}

testWith(KINDS, "a statement on the block's own source fails the block, except in outside()", async (sources, id, db) => {
  const inTimer = (work) => new Promise((resolve) => setTimeout(() => resolve(work())));
  for (const name of ["ledger", "shop"]) {
    for (const statement of [insert(id), "SELECT 1"])
      await assert.rejects(db.atomic(sources, () => inTimer(() => ignore(() => sql(sources[name], statement)))), refused);
  }
  assert.deepEqual(await placesOf(id), []);
  const lazily = () => sources.shop.raw?.(insert(id)) ?? sql(sources.shop, insert(id));
  await assert.rejects(db.atomic(sources, () => outside(lazily).then(() => Promise.reject(own))), own);
  assert.deepEqual(await placesOf(id), ["shop"]);
});

testWith(KINDS, "a source that another block has used can read, but cannot write", async ({ ledger, shop }, id, db) => {
  await db.atomic({ shop }, () => {});
  await db.atomic({ ledger }, () => sql(shop, "SELECT 1"));
  await assert.rejects(db.atomic({ ledger }, () => ignore(() => sql(shop, insert(id)))), /has not named/);
  assert.deepEqual(await placesOf(id), []);
});

const writesOf = ({ ledger, shop }, id, db) => [
  () => sql(ledger, insert(id)),
  () => db.atomic({ shop }, (all) => sql(all.shop, insert(id))),
  () => db.txn().put(`dc1/trial/${id}`, "").commit(),
];

testWith(KINDS, "the context of a block that has committed refuses nothing", async (sources, id, db) => {
  const ended = Promise.withResolvers();
  let later;
  await db.atomic(sources, () => void (later = ended.promise.then(() => Promise.all(writesOf(sources, id, db).map((write) => write())))));
  ended.resolve();
  await later;
  assert.deepEqual(await placesOf(id), ["ledger", "shop"]);
});

testWith(KINDS, "the rest of a block that has failed can read, but writes only in outside()", async (sources, id, db) => {
  const [ended, writes] = [Promise.withResolvers(), writesOf(sources, id, db)];
  const rest = async () => {
    for (const write of writes) await assert.rejects(Promise.try(write), { name: "Refused", message: /has failed/ });
    await sql(sources.ledger, "SELECT 1");
    assert.deepEqual(await placesOf(id), []);
    await outside(writes[0]);
  };
  let later;
  await assert.rejects(db.atomic(sources, () => Promise.all([Promise.reject(own), (later = ended.promise.then(rest))])), own);
  ended.resolve();
  await later;
  await writes[1](); // The caller is not affected.
  assert.deepEqual(await placesOf(id), ["ledger", "shop"]);
});

testWith(["pools"], "a failed attempt cannot write during the next one, which commits", async (sources, id, db) => {
  const repeated = Promise.withResolvers();
  let later;
  await db.retry(sources, async ({ ledger }) => {
    await ledger.query(insert(id));
    if (later) return repeated.resolve(), later;
    later = assert.rejects(repeated.promise.then(() => sql(sources.shop, insert(id))), /has failed/);
    await ledger.query("DO 'BEGIN RAISE serialization_failure; END'");
  });
  assert.deepEqual(await placesOf(id), ["ledger"]);
});

testWith(KINDS, "a block fails if it returns before one of its statements", async (sources, id, db) => {
  const pay = ({ ledger, shop }) => sql(ledger, insert(id)).then(() => sql(shop, insert(id)));
  const blocks = [
    (all) => void ignore(() => pay(all)),
    (all) => pay(all).then(() => void ignore(() => sql(all.shop, insert(id)))),
    ({ ledger, shop }) => sql(ledger, insert(id)).then(() => void ignore(() => sql(shop, "UPDATE trial SET absent = 1"))),
  ];
  for (const block of blocks) {
    for (const options of [{}, { id }])
      await assert.rejects(db.atomic(sources, block, options), { name: "Refused", message: /await all/ });
  }
  assert.deepEqual(await placesOf(id), []);
});

testWith(["pools"], "a statement that the driver has given up still counts as running", async (sources, id, db) => {
  const holders = [await observers.ledger.connect(), await observers.shop.getConnection()];
  for (const [at, name] of ["ledger", "shop"].entries()) {
    for (const statement of ["BEGIN", insert(id)]) await holders[at].query(statement);
    const block = async ({ [name]: each }) => {
      if (name === "ledger") each.connectionParameters.query_timeout = 1;
      await assert.rejects(each.query(name === "ledger" ? insert(id) : { sql: insert(id), timeout: 1 }), /timeout/);
      if (name === "ledger") each.connectionParameters.query_timeout = false;
      await outside(() => holders[at].query("ROLLBACK"));
    };
    await assert.rejects(db.atomic({ [name]: sources[name] }, block), /still running/).finally(() => holders[at].release());
  }
  assert.deepEqual(await placesOf(id), []);
});

testWith(["pools"], "a function that outlasts its block still cannot use the pool", async (sources, id, db) => {
  const [ended, controller] = [Promise.withResolvers(), new AbortController()];
  let late;
  const block = () => (controller.abort(own), (late = ended.promise.then(() => sql(sources.shop, insert(id)))));
  await assert.rejects(db.atomic(sources, block, { signal: controller.signal }), own);
  ended.resolve();
  await assert.rejects(late, refused);
});

testWith(["pools"], "callbacks and older connections are no way out", async (sources, id, db) => {
  const { ledger, shop } = sources;
  const inCallback = (all) => new Promise((resolve) => all.ledger.query("SELECT 1", () => shop.pool.query(insert(id), resolve)));
  await assert.rejects(db.atomic(sources, inCallback), refused);
  const older = [await ledger.connect(), await shop.getConnection()];
  const prepared = await older[1].prepare(insert(id));
  for (const write of [...older.map((each) => () => each.query(insert(id))), () => prepared.execute([])])
    await assert.rejects(db.atomic(sources, () => ignore(write)), /older than the block/);
  for (const each of older) each.release();
  assert.deepEqual(await placesOf(id), []);
});

testWith(["typeorm"], "a hook before the commit is inside the block", async ({ ledger, shop }, id, db) => {
  ledger.subscribers.push({ beforeTransactionCommit: () => ignore(() => sql(shop, insert(id))) });
  await assert.rejects(db.atomic({ ledger, shop }, () => {}), refused);
  db.adopt({ ledger });
  await assert.rejects(ledger.transaction(() => {}), refused);
  assert.deepEqual(await placesOf(id), []);
});

testWith(["clients"], "the original connection cannot end the block, or send what the package cannot read", async (sources, id, db) => {
  const { ledger, shop } = sources;
  for (const call of [() => ledger.query("COMMIT"), () => shop.changeUser({}), () => ledger.query({ name: "parsed earlier" })]) {
    const block = () => Promise.all([ledger, shop].map((each) => each.query(insert(id)))).then(() => ignore(call));
    await assert.rejects(db.atomic(sources, block), { name: "Refused" });
  }
  assert.deepEqual(await placesOf(id), []);
});

testWith(["pools"], "a transaction of the client that only reads is allowed", (sources, id, db) =>
  db.atomic(sources, () => db.run((txn) => txn.get(`dc1/trial/${id}`))),
);

testWith(["pools"], "savepoints follow their names, and the writes that other databases undo", async (sources, id, db) => {
  const key = (name) => `dc1/step/${id}/${name}`;
  const txn = await db.atomic(sources, async ({ ledger, shop }, txn) => {
    await ledger.query("SAVEPOINT a");
    txn.put(key("undone"), "").afterCommit(assert.fail);
    await ledger.query('SAVEPOINT a; RELEASE a; ROLLBACK /* b */ TO "a"');
    assert.equal(await txn.get(key("undone")), null);
    txn.put(key("kept"), "");
    await ledger.query("SELECT '; ROLLBACK TO a'");
    for (const statement of ["SAVEPOINT b", insert(id)]) for (const each of [ledger, shop]) await each.query(statement);
    txn.sql("depot", insert(id));
    for (const each of [shop, ledger]) await each.query("ROLLBACK TO b");
    return txn.sql("depot", "SELECT CAST('[1]' AS JSON)", [], { typed: true });
  });
  assert.deepEqual([txn.committed.results.length, txn.committed.results[1].rows], [2, [[[1]]]]);
  assert.deepEqual([await db.get(key("undone")), Boolean(await db.get(key("kept"))), await placesOf(id)], [null, true, []]);
});

testWith(["knex"], "a savepoint fails the block for an operation of concurrent code", async ({ ledger }, id, db) => {
  const block = async (all, txn) => {
    const begun = Promise.withResolvers();
    const beside = begun.promise.then(() => txn.put(`dc1/step/${id}`, ""));
    await all.ledger.transaction(() => (begun.resolve(), beside.then(() => Promise.reject(own)))).catch(() => {});
  };
  await assert.rejects(db.atomic({ ledger }, block), { name: "Aborted", message: /concurrent/ });
});

testWith(["pools"], "the rows of a prepared statement or a stream decide whether it has locked a gap", async (sources, id, db) => {
  const text = "SELECT n FROM trial_pair WHERE n = ? FOR UPDATE";
  const reads = [
    async (shop, n) => (await shop.prepare(text)).execute([n]),
    (shop, n) => shop.execute(text, [n]),
    (shop, n) => once(shop.connection.query(text, [n]), "end"),
  ];
  for (const read of reads) {
    const run = (n, options) => db.atomic(sources, ({ shop }, txn) => read(shop, n).then(() => txn.put(`dc1/step/${id}`, "")), options);
    await run(1);
    await assert.rejects(run(7), { reason: "LOCK_NOT_KEPT" });
    for (const isolationLevel of ["read committed", "serializable"]) await run(7, { isolationLevel });
  }
});

testWith(["typeorm", "sequelize"], "an adopted transaction keeps a shared lock at its own level", async ({ shop }, id, db) => {
  db.adopt({ shop });
  const work = (handle) => sql(handle, "SELECT n FROM trial_pair LOCK IN SHARE MODE").then(() => db.txnOf(handle).put(`dc1/step/${id}`, ""));
  await assert.rejects(shop.transaction(work), { reason: "LOCK_NOT_KEPT" });
  await shop.transaction(shop.manager ? "SERIALIZABLE" : { isolationLevel: "SERIALIZABLE" }, work);
});

testWith(["typeorm", "sequelize"], "an adopted transaction joins a test, or is refused meanwhile", async ({ ledger }, id, db) => {
  db.adopt({ ledger });
  const write = () => ledger.transaction((handle) => sql(handle, insert(id)));
  await rolledBack(db, { ledger }, () => write().then(() => assert.rejects(outside(write), /would really commit/)));
  assert.deepEqual(await placesOf(id), []);
});

testWith(["pools"], "an id stays the application's, and is taken if it has committed only elsewhere", async (sources, id, db) => {
  const [{ ledger, shop }, pay] = [sources, (_, txn) => txn.sql("depot", insert(id))];
  await assert.rejects(db.txn().check("dc1/absent", { exists: true }).commit(id), { reason: "CHECK_FAILED" });
  const txn = await db.atomic({ ledger }, pay, { id });
  assert.deepEqual([txn.id, txn.committed.id], [id, id]);
  await assert.rejects(db.atomic({ ledger }, pay, { id }), { reason: "ID_REUSED", id });
  await assert.rejects(db.atomic({ shop }, (all) => sql(all.shop, insert(id)), { id }), { reason: "ID_TAKEN", message: /depot/ });
  assert.deepEqual(await placesOf(id), ["depot"]);
});

testWith(["pools"], "the errors of a block name only what applies to it", async (sources, id, db) => {
  const overtaken = async ({ ledger }) => {
    await ledger.query(insert(`${id}-late`));
    await outside(() => db.retry(sources, (all) => all.ledger.query(insert(id)), { id }));
  };
  await assert.rejects(db.retry(sources, overtaken, { id }), { id, message: "ID_REUSED: another call has committed this id" });
  assert.deepEqual([await placesOf(id), await placesOf(`${id}-late`)], [["ledger"], []]);
  await assert.rejects(db.atomic(sources, () => sql(sources.ledger, "SELECT 1")), /block receives \(for a library,/);
});

test("JSON values of statements keep their digits", { timeout: PATIENT_MS }, async () => {
  const [large, exact] = ["9007199254740993", "0.1234567890123456789012"].map(JSON.rawJSON);
  const values = [{ large: 9007199254740993n, exact, usual: 1.5, round: 1e21 }, large];
  const { results } = await newClient().txn().sql("ledger", "SELECT $1::jsonb, $2::jsonb", values, { typed: true }).commit();
  assert.deepEqual(results[0].rows, [[{ large, exact, usual: 1.5, round: 1e21 }, large]]);
});
