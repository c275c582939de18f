// Tests of atomic() against real servers. The calling script checks afterwards that all databases and keys agree.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, afterEach, test } from "node:test";

import { Aborted, Client, Mixed, Unknown, outside, text } from "assent-client";
import knex from "knex";
import mysql from "mysql2";
import pg from "pg";

import { KINDS, NAMES, PATIENT_MS, close, db, insert, intercept, keepNoNames, open } from "./harness.mjs";
import { settings, sql, writeEverywhere } from "./harness.mjs";

const observers = await open("pools");
const observe = (name, statement) => outside(() => sql(observers[name], statement));
const failure = new Error("injected");
const patient = { withinMs: PATIENT_MS };
const isCommit = (step) => step.startsWith("PUT ");
const refused = (message) => ({ name: "Refused", reason: "INVALID", message });
const pause = () => new Promise((resolve) => setTimeout(resolve, 20));

after(() => close(observers));
keepNoNames();
afterEach(() => intercept());

async function placesOf(id) {
  const places = [];
  for (const name of NAMES) {
    if ((await sql(observers[name], `SELECT id FROM item WHERE id = '${id}'`)).length > 0) places.push(name);
  }
  return (await db.get(`dc1/item/${id}`)) ? [...places, "key"] : places;
}

async function prepared() {
  const lists = NAMES.map((name) => sql(observers[name], name === "ledger" ? "TABLE pg_prepared_xacts" : "XA RECOVER"));
  return (await Promise.all(lists)).flat();
}

async function untilNothingIsPrepared() {
  while ((await prepared()).length > 0) await pause();
}

async function assertCommitted(id) {
  assert.deepEqual(await placesOf(id), [...NAMES, "key"]);
}

async function assertRolledBack(id) {
  assert.deepEqual([await placesOf(id), await prepared()], [[], []]);
}

async function assertUsable(sources) {
  await assertCommitted(await db.atomic(sources, writeEverywhere(randomUUID()), patient));
}

/** Writes everywhere, then runs `then`, and expects the error and a complete rollback. */
async function assertFails(sources, then, expected, options) {
  const id = randomUUID();
  const block = async (connections, txn) => {
    await writeEverywhere(id)(connections, txn);
    await then(connections, txn, id);
  };
  await assert.rejects(db.atomic(sources, block, { ...patient, ...options }), expected);
  intercept();
  await assertRolledBack(id);
  await assertUsable(sources);
}

function testWith(kinds, name, body) {
  for (const kind of kinds) {
    test(`${kind}: ${name}`, { timeout: 3 * PATIENT_MS }, async () => {
      const sources = await open(kind);
      await body(sources).finally(() => {
        intercept();
        return close(sources);
      });
    });
  }
}

// A distant database gets several statements in one request.
const STEPS_MIN = process.env.DISTANT === "1" ? 12 : 15;

/** Runs one transaction for each step, with the fault in place of that step. */
async function atEveryStep(attempt, fault) {
  for (let step = 1, steps = 1; step <= steps; step++) {
    let count = 0;
    const arm = () =>
      intercept((statement, perform, socket) => (++count === step ? fault(perform, socket) : perform()));
    await attempt(arm);
    if (count >= step) steps++;
    else assert.ok(step > STEPS_MIN, `only ${count} steps were intercepted`);
  }
}

async function assertAllOrNothing(sources, arm, options) {
  const id = randomUUID();
  arm();
  const error = await db.atomic(sources, writeEverywhere(id), { ...patient, ...options }).then(() => null, (e) => e);
  intercept();
  if (error === null) return assertCommitted(id);
  assert.ok(error === failure || error.cause === failure || error.message.includes(failure.message), error);
  await assertRolledBack(id);
}

testWith(KINDS, "rows, a key and an event commit together", async (sources) => {
  const id = randomUUID();
  const watch = await db.watch({ prefix: "dc1/topic" });
  const block = (connections, txn) => writeEverywhere(id)(connections, txn.event("dc1/topic", id, "added", "x"));
  assert.equal(await db.atomic(sources, block, patient), id);
  await assertCommitted(id);
  for await (const { changes } of watch) if (changes.some(({ type }) => type && text(type) === "added")) break;
});

testWith(KINDS, "an exception in the block rolls everything back", (sources) =>
  assertFails(sources, () => Promise.reject(failure), failure),
);

testWith(KINDS, "an exception before or after any step commits everything or nothing", async (sources) => {
  const attempt = (arm) => assertAllOrNothing(sources, arm);
  // A connection whose BEGIN failed is closed, so a failed attempt may need new clients.
  const reopening = async (arm) => {
    const fresh = await open("clients");
    await assertAllOrNothing(fresh, arm);
    for (const client of Object.values(fresh)) (client.destroy ?? client.end).call(client);
  };
  for (const fault of [() => Promise.reject(failure), (perform) => perform().then(() => Promise.reject(failure))]) {
    await atEveryStep(sources.ledger instanceof pg.Client ? reopening : attempt, fault);
  }
});

testWith(["pools", "knex"], "a signal at any step commits everything or nothing", async (sources) => {
  let controller;
  const attempt = (arm) => assertAllOrNothing(sources, arm, { signal: (controller = new AbortController()).signal });
  await atEveryStep(attempt, (perform) => {
    controller.abort(failure);
    return perform();
  });
});

testWith(["pools", "knex"], "a connection that is lost after any step is discarded", async (sources) => {
  const attempt = async (arm) => {
    arm();
    await db.atomic(sources, writeEverywhere(randomUUID()), { withinMs: 2000 }).catch(() => {});
    intercept();
    await pause();
  };
  await atEveryStep(attempt, (perform, socket) => perform().finally(() => socket?.destroy(failure)));
  await untilNothingIsPrepared();
  await assertUsable(sources);
});

testWith(KINDS, "a swallowed PostgreSQL error aborts", (sources) =>
  assertFails(sources, ({ ledger }, txn, id) => insert(ledger, id).catch(() => {}), { code: "23505" }),
);

testWith(["pools"], "a failed prepare rolls back the branches that were prepared", async (sources) => {
  await sql(sources.ledger, "CREATE TABLE IF NOT EXISTS deferred (n int UNIQUE INITIALLY DEFERRED)");
  const violate = ({ ledger }) => sql(ledger, "INSERT INTO deferred VALUES (1), (1)");
  await assertFails(sources, violate, { code: "23505" });
});

testWith(["clients"], "connections without autocommit can commit and roll back", async (sources) => {
  for (const name of ["shop", "depot"]) await sql(sources[name], "SET autocommit = 0");
  await assertFails(sources, ({ ledger }) => sql(ledger, "SELECT 1 / 0").catch(() => {}), { code: "22012" });
  assert.deepEqual(await sql(sources.shop, "SELECT @@autocommit AS a"), [{ a: 0 }]);
});

testWith(["clients"], "a MySQL session that does not detach its branch aborts", async (sources) => {
  const depot = mysql.createConnection({ ...settings("depot"), user: "root", password: "" }).promise();
  await sql(depot, "SET xa_detach_on_prepare = OFF");
  const id = randomUUID();
  const attempt = db.atomic({ ...sources, depot }, writeEverywhere(id), patient);
  await assert.rejects(attempt, { message: /xa_detach/ }).finally(() => depot.end());
  await assertRolledBack(id);
});

for (const name of ["shop", "depot"]) {
  testWith(["pools"], `a swallowed deadlock in ${name} aborts`, async (sources) => {
    const rival = mysql.createConnection(settings(name)).promise();
    const deadlock = async (connections, txn, id) => {
      // The server chooses the transaction that has changed fewer rows as the victim.
      await rival.query("BEGIN");
      for (let n = 0; n < 10; n++) await insert(rival, `${id}-${n}`);
      const waiting = insert(rival, id);
      await assert.rejects(insert(connections[name], `${id}-0`), { code: "ER_LOCK_DEADLOCK" });
      await waiting;
      await rival.query("ROLLBACK");
      await insert(connections[name], id).catch(() => {});
    };
    await assertFails(sources, deadlock, { code: "ER_LOCK_DEADLOCK" }).finally(() => rival.end());
  });
}

testWith(KINDS, "transaction control in the block is refused, even if the error is swallowed", async (sources) => {
  for (const [name, statement] of [["ledger", "/* a */ commit"], ["ledger", "ROLLBACK"], ["shop", "ROLLBACK WORK"]]) {
    await assertFails(sources, (all) => sql(all[name], statement).catch(() => {}), refused(/is not allowed inside/));
  }
  await assertFails(sources, ({ depot }) => depot.commit(), refused(/commit/i));
  await assertFails(sources, (all, txn) => txn.commit(), refused(/commit\(\)/));
});

testWith(["pools"], "the block cannot release its connection", (sources) =>
  assertFails(sources, ({ ledger }) => ledger.release(), refused(/release/)),
);

testWith(["clients"], "a COMMIT that bypasses the package is reported as mixed", async (sources) => {
  for (const [statement, throws] of [["COMMIT", false], ["COMMIT; BEGIN", false], ["COMMIT", true]]) {
    const id = randomUUID();
    const block = async (connections, txn) => {
      await writeEverywhere(id)(connections, txn);
      await pg.Client.prototype.query.call(sources.ledger, statement);
      if (throws) throw failure;
    };
    await assert.rejects(db.atomic(sources, block, patient), { name: "Mixed", reason: "BRANCH_ENDED" });
    assert.deepEqual([await placesOf(id), await prepared()], [["ledger"], []]);
    await sql(sources.ledger, `DELETE FROM item WHERE id = '${id}'`);
  }
});

testWith(KINDS, "a statement after the end of the block is refused", async (sources) => {
  let kept;
  await assertFails(sources, (connections) => Promise.reject(((kept = connections), failure)), failure);
  for (const name of NAMES) await assert.rejects(insert(kept[name], "late"), /has ended|already complete/);
});

testWith(["pools"], "statements that the block did not await roll it back", (sources) => {
  const forgotten = async (ledger) => {
    await sql(ledger, "SELECT 1");
    await insert(ledger, "late");
  };
  return assertFails(sources, ({ ledger }) => void forgotten(ledger).catch(() => {}), refused(/has ended/));
});

testWith(["pools"], "a prepared statement of mysql2 works only inside the block", async ({ shop }) => {
  const statement = await db.atomic({ shop }, async (connections) => {
    const inside = await connections.shop.prepare("SELECT ? AS word");
    assert.deepEqual((await inside.execute(["commit"]))[0], [{ word: "commit" }]);
    return inside;
  }, patient);
  await assert.rejects(statement.execute(["late"]), /has ended/);
});

testWith(["clients"], "a connection that is in a transaction is refused and left alone", async (sources) => {
  for (const name of NAMES) {
    const id = randomUUID();
    await sql(sources[name], "BEGIN");
    await insert(sources[name], id);
    await assert.rejects(db.atomic(sources, assert.fail), refused(/already in a transaction/));
    assert.equal((await sql(sources[name], `SELECT id FROM item WHERE id = '${id}'`)).length, 1);
    await sql(sources[name], "ROLLBACK");
    await assertRolledBack(id);
  }
  await assertUsable(sources);
});

testWith(["pools", "knex"], "a pooled connection that was left in a transaction is replaced", async (sources) => {
  for (const name of NAMES) {
    await sql(sources[name], "BEGIN");
    await assert.rejects(db.atomic({ [name]: sources[name] }, assert.fail), refused(/already in a transaction/));
    await sql(sources[name], "BEGIN");
    await assert.rejects(db.atomic(sources, writeEverywhere(randomUUID())), refused(/already in a transaction/));
    await assertUsable(sources);
  }
});

testWith(["pools", "knex"], "a session that the server ends during the block aborts", async (sources) => {
  for (const name of NAMES) {
    const [identify, end] =
      name === "ledger" ? ["pg_backend_pid()", "SELECT pg_terminate_backend(?, 60000)"] : ["connection_id()", "KILL ?"];
    const endSession = async (connections) => {
      const [{ id }] = await sql(connections[name], `SELECT ${identify} AS id`);
      await observe(name, end.replace("?", id));
      await pause();
    };
    await assertFails(sources, endSession, Aborted);
  }
});

// In apache/incubator-seata#6492, a timeout returns the connection to its pool while the branch is still open.
testWith(["pools", "knex"], "a driver's query timeout rolls back and leaves the pool usable", async (sources) => {
  for (const [name, text] of [["ledger", "SELECT pg_sleep(0.2)"], ["shop", "SELECT sleep(0.2)"]]) {
    const timeOut = ({ [name]: each }) => {
      if (each.raw) return each.raw(text).timeout(1);
      if (name !== "ledger") return each.query({ sql: text, timeout: 1 });
      each.connectionParameters.query_timeout = 1; // Older versions of pg have no such option for a single query.
      return each.query(text).finally(() => (each.connectionParameters.query_timeout = false));
    };
    await assertFails(sources, timeOut, /timeout/);
  }
});

testWith(["pools"], "a signal ends a block that never returns", (sources) => {
  const controller = new AbortController();
  return assertFails(sources, () => new Promise(() => controller.abort(failure)), failure, { signal: controller.signal });
});

testWith(KINDS, "an inner block of another client is refused", (sources) =>
  assertFails(sources, (_, join) => new Client(process.env.GATEWAY).atomic(sources, assert.fail, { join }).catch(() => {}), refused(/nested/)),
);

testWith(["pools"], "an inner block commits alone only if it has asked for that", async (sources) => {
  const [others, ids] = [await open("pools"), [randomUUID(), randomUUID()]];
  await assertFails(sources, async () => {
    await db.atomic(others, writeEverywhere(ids[0]), { ...patient, join: false });
    await outside(() => db.atomic(others, writeEverywhere(ids[1]), patient));
    await db.atomic(others, assert.fail).catch(() => {});
  }, refused(/option join.*outside\(\)/)).finally(() => close(others));
  for (const id of ids) await assertCommitted(id);
});

testWith(KINDS, "a repeated connection or the wrong kind of server is refused", async ({ ledger, shop }) => {
  await assert.rejects(db.atomic({ shop, depot: shop }, assert.fail), refused(/same connection/));
  await assert.rejects(db.atomic({ shop: ledger }, () => {}), refused(/shop is not a PostgreSQL/));
  await assert.rejects(db.atomic({ ledger: shop }, () => {}), refused(/ledger is not a MariaDB/));
});

testWith(["pools"], "connections to each other's servers commit nothing", async ({ ledger, shop, depot }) => {
  const id = randomUUID();
  await assert.rejects(db.atomic({ ledger, shop: depot, depot: shop }, writeEverywhere(id), patient), { errno: 1064 });
  await assertRolledBack(id);
});

testWith(["pools"], "invalid arguments are rejected before the block runs", async ({ ledger }) => {
  for (const sources of [undefined, {}, [ledger], ledger, { ledger: null }, { ledger: Promise.resolve(ledger) }]) {
    await assert.rejects(db.atomic(sources, assert.fail), TypeError);
  }
  for (const options of [{ within: 5 }, { withinMs: "5s" }, { id: 7 }, { isolationLevel: "snapshot" }]) {
    await assert.rejects(db.atomic({ ledger }, assert.fail, options), TypeError);
  }
  await assert.rejects(db.atomic({ ledger }), TypeError);
  await assert.rejects(db.atomic({ ledger: knex({ client: "sqlite3", useNullAsDefault: true }) }, assert.fail), TypeError);
  await assert.rejects(db.atomic({ nowhere: ledger }, () => {}), { name: "Refused", message: /nowhere/ });
});

testWith(["clients"], "two blocks cannot share a connection", async (sources) => {
  let started, finish;
  const running = new Promise((resolve) => (started = resolve));
  const first = db.atomic(sources, () => new Promise((resolve) => started((finish = resolve))), patient);
  await running;
  await assert.rejects(db.atomic(sources, assert.fail), refused(/in use by another/));
  finish();
  await first;
});

testWith(["pools", "knex"], "concurrent blocks that name the pools in any order commit", async (sources) => {
  const reversed = Object.fromEntries(Object.entries(sources).reverse());
  const blocks = Array.from({ length: 10 }, (_, n) =>
    db.retry(n % 2 ? sources : reversed, writeEverywhere(randomUUID()), patient),
  );
  for (const id of await Promise.all(blocks)) await assertCommitted(id);
});

test("the callback API of mysql2 gives the block a connection with promises", async () => {
  const sources = { shop: mysql.createPool(settings("shop")), depot: mysql.createConnection(settings("depot")) };
  await assertUsable({ ...sources, ledger: observers.ledger });
  await close(sources);
});

testWith(["knex"], "savepoints, transacting() and executionPromise work", async (sources) => {
  const id = randomUUID();
  let afterCommit;
  await db.atomic(sources, async (connections, txn) => {
    for (const [name, trx] of Object.entries(connections)) {
      await trx.transaction((inner) => sources[name]("item").transacting(inner).insert({ id }));
      await assert.rejects(trx.transaction((inner) => insert(inner, id)), /duplicate/i);
    }
    afterCommit = connections.ledger.executionPromise.then(() => assertCommitted(id));
    txn.put(`dc1/item/${id}`, "");
  }, patient);
  await afterCommit;
  await sources.ledger.transaction((ledger) => assert.rejects(db.atomic({ ledger }, assert.fail), /Knex transaction/));
});

testWith(["pools"], "the isolation level applies to every database", async (sources) => {
  const block = async ({ ledger, ...others }) => {
    assert.deepEqual(await sql(ledger, "SHOW transaction_isolation"), [{ transaction_isolation: "read committed" }]);
    for (const [name, connection] of Object.entries(others)) {
      const read = async () => (await sql(connection, "SELECT balance FROM account WHERE name = 'alice'"))[0].balance;
      const before = await read();
      await observe(name, "UPDATE account SET balance = balance + 1 WHERE name = 'alice'");
      assert.equal(await read(), before + 1);
    }
  };
  await sql(sources.ledger, "SET default_transaction_isolation = serializable");
  await db.atomic(sources, block, { ...patient, isolationLevel: "read committed" });
});

testWith(["pools"], "an id that has an outcome does not run the block", async (sources) => {
  const [id, cancelled] = [randomUUID(), randomUUID()];
  await db.atomic(sources, writeEverywhere(id), { ...patient, id });
  await assert.rejects(db.atomic(sources, assert.fail, { id }), { name: "Refused", reason: "ID_REUSED", id });
  await db.cancel(cancelled);
  await assert.rejects(db.atomic(sources, assert.fail, { id: cancelled }), Aborted);
});

testWith(["pools"], "an id that commits during the block is not reported as its commit", async (sources) => {
  const id = randomUUID();
  const block = async (connections, txn) => {
    await writeEverywhere(id)(connections, txn);
    await outside(() => db.txn().put("dc1/other", "").commit(id));
  };
  await assert.rejects(db.atomic(sources, block, { id, withinMs: 500 }), { name: "Refused", reason: "ID_REUSED" });
  await untilNothingIsPrepared();
  await assertRolledBack(id);
});

testWith(["pools"], "a failed check of a key aborts", async (sources) => {
  const id = randomUUID();
  const block = (connections, txn) => writeEverywhere(id)(connections, txn.check("dc1/absent", { exists: true }));
  await assert.rejects(db.atomic(sources, block, patient), { name: "Aborted", reason: "CHECK_FAILED" });
  await untilNothingIsPrepared();
  await assertRolledBack(id);
});

testWith(["pools"], "a commit request that cannot be sent rolls the prepared branches back", async (sources) => {
  await assertFails(sources, (all, txn) => void txn.put("dc1/k", { n: 1n }), TypeError);
  const cause = { code: "CERT_HAS_EXPIRED", message: "certificate has expired" };
  intercept((step, perform) => (isCommit(step) ? Promise.reject(new TypeError("failed", { cause })) : perform()));
  await assertFails(sources, () => {}, { name: "Refused", reason: "TLS" });
});

testWith(["clients"], "a rollback waits for a prepared branch that is busy, and keeps its connection", (sources) => {
  const errors = [Object.assign(new Error("the prepared transaction is busy"), { code: "55000" })];
  intercept((step, perform) => (step.startsWith("ROLLBACK PREPARED") && errors.length ? Promise.reject(errors.pop()) : perform()));
  return assertFails(sources, (all, txn) => void txn.put("dc1/k", { n: 1n }), TypeError);
});

testWith(["pools"], "no branch is rolled back after the commit request was sent", async (sources) => {
  const id = randomUUID();
  let delayed;
  intercept(async (step, perform) => {
    if (!isCommit(step)) return perform();
    if (delayed) return new Response("{}", { status: 401 });
    delayed = perform;
    throw failure;
  });
  const error = await db.atomic(sources, writeEverywhere(id), patient).catch((e) => e);
  assert.ok(error instanceof Unknown, error);
  assert.equal((await prepared()).length, 3);
  await delayed();
  assert.equal((await db.cancel(error.id)).id, error.id);
  await assertCommitted(id);
});

testWith(["pools"], "a mixed outcome is reported as Mixed", async (sources) => {
  const body = JSON.stringify({ status: "mixed", reason: "MIXED", message: "a part was lost" });
  intercept((step, perform) => (isCommit(step) ? perform().then(() => new Response(body, { status: 500 })) : perform()));
  await assert.rejects(db.atomic(sources, writeEverywhere(randomUUID()), patient), Mixed);
});

testWith(["pools"], "a gateway that is unreachable before the commit gives Refused", async (sources) => {
  intercept((step, perform, socket) => (socket ? perform() : Promise.reject(failure)));
  const hurried = new Client(process.env.GATEWAY, { timeoutMs: 100 });
  const [{ ledger, shop }, refusal] = [sources, { name: "Refused", reason: "CONNECTION" }];
  await assert.rejects(hurried.atomic({ ledger }, assert.fail, { id: randomUUID() }), refusal);
  await assert.rejects(hurried.atomic({ ledger, shop }, writeEverywhere(randomUUID())), refusal);
  await assert.rejects(hurried.atomic(sources, writeEverywhere(randomUUID())), refusal);
});

test("TLS and authentication failures are refused without a retry", async () => {
  const { GATEWAY, TLS_GATEWAY, TOKEN_GATEWAY } = process.env;
  const withoutTls = GATEWAY.replace("http", "https");
  for (const [url, reason] of [[TLS_GATEWAY, "TLS"], [withoutTls, "TLS"], [TOKEN_GATEWAY, "TOKEN"]]) {
    const client = new Client(url, { token: "wrong", timeoutMs: PATIENT_MS });
    const calls = [
      () => client.txn().put("dc1/k", "").commit(),
      () => client.get("dc1/k"),
      () => client.watch({ key: "dc1/k" }),
      () => client.atomic({ ledger: observers.ledger }, (_, txn) => void txn.put("dc1/k", "")),
    ];
    for (const call of calls) {
      let requests = 0;
      // A gateway without TLS sometimes just closes the connection, which is retried.
      const allowed = url === withoutTls ? 30 : 1;
      intercept(async (step, perform, socket) => (!socket && ++requests > allowed ? new Response("{}", { status: 400 }) : perform()));
      await assert.rejects(call(), { name: "Refused", reason });
    }
  }
});

test("a gateway with a bad certificate is skipped if another one works", async () => {
  await new Client([process.env.TLS_GATEWAY, process.env.GATEWAY], { timeoutMs: PATIENT_MS }).txn().put("dc1/k", "").commit();
});

test("a TLS failure after an attempt that may have arrived gives Unknown", async () => {
  let requests = 0;
  intercept((step, perform) => (++requests === 1 ? Promise.reject(failure) : perform()));
  await assert.rejects(new Client(process.env.TLS_GATEWAY, { timeoutMs: 300 }).txn().put("dc1/k", "").commit(), Unknown);
});

test("a block's label is sent with its commit", async (t) => {
  const requests = t.mock.method(globalThis, "fetch");
  await db.atomic({ ledger: observers.ledger }, (_, txn) => void txn.label("a b").put("dc1/label", "1"), patient);
  const [, commit] = requests.mock.calls.find((call) => call.arguments[1].method === "PUT").arguments;
  assert.match(commit.headers.Prefer, /assent-label=a%20b/);
});
