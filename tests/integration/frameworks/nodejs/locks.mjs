// Tests deadlocks between databases, time limits and retry(). KINDS lists the drivers or libraries.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, Unknown, outside } from "assent-client";
import mysql from "mysql2";

import { NAMES, PATIENT_MS, close, nested, open, settings, sql } from "./harness.mjs";

const KINDS = process.env.KINDS.split(" ");
const LIMIT = { timeout: PATIENT_MS };
const observers = await open("pools");
after(() => close(observers));

/** Each client has a path of its own, under which `around` sees its requests. */
const hooks = [];
const realFetch = globalThis.fetch;
globalThis.fetch = async (url, init) => {
  const [, index, path] = /\/client(\d+)(.*)/.exec(url);
  const send = (body = init.body) => realFetch(process.env.GATEWAY + path, { ...init, body });
  return hooks[index](`${init.method} ${path}`, send, init.body);
};

function clientWith(around = (_, send) => send(), options = {}) {
  return new Client(`${process.env.GATEWAY}/client${hooks.push(around) - 1}`, { timeoutMs: PATIENT_MS, ...options });
}

const reply = (status, body) => new Response(JSON.stringify(body), { status });
const add = (handle, row) => sql(handle, `UPDATE account SET balance = balance + 1 WHERE name = '${row}'`);
const failWith = (handle, code) => sql(handle, `DO 'BEGIN RAISE SQLSTATE ''${code}''; END'`);
const pick = (sources, ...names) => Object.fromEntries(names.map((name) => [name, sources[name]]));

/** Returns a client, and a function after which the gateway calls that client's block a victim. */
function victimClient() {
  let deadlock;
  const verdict = () => reply(200, { token: "t", pause_ms: 10, deadlock });
  return [clientWith((step, send) => (step === "POST /v1/blocks" ? verdict() : send())), () => (deadlock = "a deadlock")];
}

/** Returns the row's balance in each database. It waits for the locks, which outlast a closed connection for a moment. */
function balances(row, ...names) {
  const statement = `SELECT balance FROM account WHERE name = '${row}' FOR UPDATE`;
  return Promise.all(names.map(async (name) => Number((await sql(observers[name], statement))[0].balance)));
}

async function newRow() {
  const row = randomUUID().slice(0, 18);
  for (const name of NAMES) await sql(observers[name], `INSERT INTO account VALUES ('${row}', 0)`);
  return row;
}

/** Passes a new row and a set of sources for each kind. */
async function using(kinds, body) {
  const sets = await Promise.all(kinds.map((kind) => open(kind)));
  await body(await newRow(), ...sets).finally(() => Promise.all(sets.map(close)));
}

/** Returns a function that resolves when it has been called twice. */
function meeting() {
  let arrive;
  const met = new Promise((resolve) => (arrive = () => (arrive = resolve)));
  return () => (arrive(), met);
}

/** Runs two blocks that lock the row in opposite orders. The second is younger. */
function collide(row, names, runs) {
  const meet = meeting();
  const block = (first, second) => async (handles) => {
    await add(handles[first], row);
    await meet();
    await add(handles[second], row);
  };
  return Promise.allSettled([runs[0](block(...names)), runs[1](block(...[...names].reverse()))]);
}

async function assertOneVictim(outcomes, row, names) {
  const errors = outcomes.filter(({ status }) => status === "rejected").map(({ reason }) => reason);
  assert.equal(errors.length, 1, errors.join());
  const [error] = errors;
  const { code, originalCode = code } = error.meta?.driverAdapterError?.cause ?? error.parent ?? error.cause ?? error;
  assert.match(String(originalCode), /^(40P01|ER_LOCK_DEADLOCK|1213)$/, error);
  assert.match(`${error.message} ${error.cause?.message}`, /deadlock/i);
  assert.deepEqual(await balances(row, ...names), [1, 1]);
}

/** Holds the row's lock in one database while the body runs. */
async function whileLocked(sources, name, row, body) {
  await sql(sources[name], "BEGIN");
  await add(sources[name], row);
  await body().finally(() => sql(sources[name], "ROLLBACK"));
}

const TIMED_OUT = { name: "Aborted", reason: "TIMED_OUT", message: /nothing has committed/ };

describe("deadlocks", { concurrency: 6 }, () => {
  for (const [index, kind] of KINDS.entries()) {
    const others = kind === "pools" || KINDS.length === 1 ? NAMES.slice(1) : [NAMES[1 + (index % (NAMES.length - 1))]];
    for (const names of others.flatMap((other) => [["ledger", other], [other, "ledger"]])) {
      test(`${kind}: opposite orders in ${names.join(" and ")} have one victim`, LIMIT, () =>
        using([kind, kind], async (row, ...sets) => {
          const db = clientWith(undefined, { onePhase: names[0] === "ledger" });
          const runs = sets.map((sources) => (block) => db.atomic(pick(sources, ...names), block));
          await assertOneVictim(await collide(row, names, runs), row, names);
          for (const run of runs) await run((handles) => Promise.all(names.map((name) => add(handles[name], row))));
        }),
      );
    }
    test(`${kind}: retry() commits both blocks of a deadlock`, LIMIT, () =>
      using([kind, kind], async (row, ...sets) => {
        const [db, names] = [clientWith(), ["ledger", others[0]]];
        const runs = sets.map((sources) => (block) => db.retry(pick(sources, ...names), block));
        for (const { reason } of await collide(row, names, runs)) assert.ifError(reason);
        assert.deepEqual(await balances(row, ...names), [2, 2]);
      }),
    );
    if (!["typeorm", "sequelize"].includes(kind)) continue;
    test(`${kind}: adopted transactions have one victim`, LIMIT, () =>
      using([kind, kind], async (row, ...sets) => {
        const [db, names] = [clientWith(undefined, { onePhase: true }), ["ledger", others[0]]];
        for (const sources of sets) db.adopt(sources);
        const runs = sets.map((sources) => (block) => nested(pick(sources, ...names), block));
        await assertOneVictim(await collide(row, names, runs), row, names);
      }),
    );
  }
  if (!KINDS.includes("pools")) return;

  test("a victim that catches its error commits nothing, and holds no locks meanwhile", LIMIT, () =>
    using(["pools", "clients"], async (row, sources, holders) => {
      const [db, doom] = victimClient();
      let caught;
      const block = async ({ ledger, shop }) => {
        await add(ledger, row);
        const waiting = add(shop, row).catch((error) => error);
        const arrived = `SELECT 1 FROM information_schema.processlist WHERE info LIKE 'UPDATE%${row}%'`;
        while ((await outside(() => sql(observers.shop, arrived))).length === 0) await sleep(10);
        doom();
        caught = await waiting;
        await outside(() => add(observers.ledger, row));
      };
      await whileLocked(holders, "shop", row, () => assert.rejects(db.atomic(sources, block), { errno: 1213 }));
      assert.deepEqual([caught.errno, caught.sqlState, caught.message], [1213, "40001", "a deadlock"]);
      assert.deepEqual(await balances(row, "ledger", "shop"), [1, 0]);
    }),
  );

  for (const name of ["ledger", "shop"]) test(`a victim whose cancellation fails in ${name} gets the usual error`, LIMIT, () =>
    using(["clients", "clients"], async (row, sources, holders) => {
      const [db, doom] = victimClient();
      sources.ledger.host = sources.shop.connection.config.socketPath = `${process.env.WORK}/absent`;
      const block = (handles) => (doom(), add(handles[name], row));
      const error = { code: name === "ledger" ? "40P01" : "ER_LOCK_DEADLOCK", message: "a deadlock" };
      await whileLocked(holders, name, row, () => assert.rejects(db.atomic(sources, block), error));
    }),
  );

  for (const kind of ["pools", "knex", "typeorm", "sequelize"]) test(`${kind}: a cancellation uses the current password`, LIMIT, () =>
    using(["clients"], async (row, holders) => {
      const [user, other] = [`rotating_${kind}`, await newRow()];
      const root = mysql.createPool({ socketPath: settings("shop").socketPath, user: "root" }).promise();
      const grant = (password) => root.query(`GRANT ALL ON bank.* TO ${user}@localhost IDENTIFIED BY '${password}'`);
      await grant("sesame");
      const sources = await open(kind, (name) => name === "shop" && { user });
      const { shop } = sources;
      const rotate = {
        pools: () => (shop.pool.config.connectionConfig.password = "new"),
        typeorm: () => (shop.driver.pool.config.connectionConfig.password = "new"),
        sequelize: () => shop.beforeConnect((config) => void (config.password = "new")),
        // Knex has these members if its option `connection` is a function.
        knex: () => Object.assign(shop.client, {
          connectionConfigExpirationChecker: () => true,
          connectionConfigProvider: () => ({ ...settings("shop"), user, password: "new" }),
        }),
      }[kind];
      const [db, doom] = victimClient();
      const block = async (handles) => {
        await sql(handles.shop, "SET innodb_lock_wait_timeout = 1000");
        await add(handles.shop, other);
        await grant("new").then(rotate);
        doom();
        await add(handles.shop, row);
      };
      await whileLocked(holders, "shop", row, async () => {
        await assert.rejects(db.atomic({ shop }, block), /a deadlock/);
        assert.deepEqual(await balances(other, "shop"), [0]);
      }).finally(() => close({ ...sources, root }));
    }),
  );
});

describe("time limits", { concurrency: 6 }, () => {
  for (const kind of KINDS) {
    test(`${kind}: the time limit interrupts a waiting statement in each server`, LIMIT, () =>
      using([kind, "clients"], async (row, sources, holders) => {
        const isAdopted = ["typeorm", "sequelize"].includes(kind);
        for (const name of NAMES) {
          const order = [...NAMES.filter((each) => each !== name), name];
          // On a slow machine, the limit can end the block before its last statement.
          for (let timeLimitMs = 200, hasWaited = false; !hasWaited; timeLimitMs *= 2) {
            const db = clientWith(undefined, { onePhase: true, timeLimitMs });
            const block = async (handles) => {
              for (const each of order) await ((hasWaited = each === name), add(handles[each], row));
            };
            if (isAdopted) db.adopt(sources);
            const run = () => (isAdopted && name !== "shop" ? nested(sources, block) : db.retry(sources, block));
            await whileLocked(holders, name, row, () => assert.rejects(run(), TIMED_OUT));
          }
          assert.deepEqual(await balances(row, ...NAMES), NAMES.map(() => 0));
        }
      }),
    );
  }
  if (!KINDS.includes("pools")) return;

  test("the time limit frees the rows of a block that sleeps, or whose connection is silent", LIMIT, () =>
    using([], async (row) => {
      const db = clientWith();
      for (let timeLimitMs = 200, handles; !handles; timeLimitMs *= 2) {
        const sources = await open("clients"); // An earlier limit may have closed a connection.
        const block = async (given) => {
          for (const name of NAMES) await add(given[name], row);
          sources.ledger.connection.stream.pause();
          await new Promise(() => (handles = given));
        };
        await assert.rejects(db.atomic(sources, block, { timeLimitMs, signal: new AbortController().signal }), TIMED_OUT);
        if (handles) await assert.rejects(add(handles.shop, row), TIMED_OUT);
        assert.deepEqual(await balances(row, "ledger", "shop"), [0, 0]);
        await close(sources);
      }
    }),
  );

  for (const kind of ["pools", "clients"]) test(`${kind}: the time limit ends queued statements, also after a reset`, LIMIT, () =>
    using(["clients"], async (row, holders) => {
      const [sources, other] = [await open(kind, () => kind === "pools" && { resetOnRelease: true }), await newRow()];
      const [db, began] = [clientWith(), performance.now()];
      await db.atomic(sources, ({ shop }) => add(shop, other));
      await sources.shop.changeUser?.({});
      await whileLocked(holders, "shop", row, async () => {
        const block = ({ shop }) => add(shop, other).then(() => Promise.all(Array.from({ length: 10 }, () => add(shop, row))));
        await assert.rejects(db.atomic(sources, block, { timeLimitMs: 1000 }), TIMED_OUT);
        assert.deepEqual(await balances(other, "shop"), [1]);
      });
      await close(sources);
      assert.ok(performance.now() - began < 50_000); // By then, InnoDB would have ended the wait itself.
    }),
  );

  test("a time limit must be positive", () => assert.throws(() => clientWith(undefined, { timeLimitMs: 0 }), TypeError));
});

describe("retry()", { concurrency: 6 }, () => {
  /** Runs a transfer whose first attempt also runs `fault`. Returns the error, the runs and the amount committed. */
  async function outcomeOf(db, sources, fault = () => {}, options = {}) {
    const row = await newRow();
    let runs = 0;
    const block = async (handles, txn) => {
      for (const name of ["ledger", "shop"]) await add(handles[name], row);
      if (++runs === 1) await fault(handles, txn);
      return row;
    };
    const result = await db.retry(sources, block, { withinMs: PATIENT_MS, ...options }).catch((error) => error);
    const [{ balance }] = await sql(observers.shop, `SELECT balance FROM account WHERE name = '${row}'`);
    return [result === row ? "ok" : result, runs, Number(balance)];
  }

  for (const kind of KINDS) {
    test(`${kind}: conflicts and lost connections are repeated, and other errors are not`, LIMIT, () =>
      using([kind], async (_, sources) => {
        const db = clientWith();
        const signal = (errno) => ({ shop }) => sql(shop, `SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = ${errno}`);
        const faults = ["40001", "55P03"].map((code) => ({ ledger }) => failWith(ledger, code));
        faults.push(signal(1205), ({ ledger }) => sql(ledger, "SELECT pg_terminate_backend(pg_backend_pid())"));
        const kill = ({ shop }) => sql(shop, "KILL CONNECTION_ID()");
        faults.push((handles) => kill(handles).catch(() => sleep(100)).then(() => sql(handles.shop, "SELECT 1")), kill);
        for (const fault of faults) assert.deepEqual(await outcomeOf(db, sources, fault), ["ok", 2, 1], `${fault}`);
        const own = Object.assign(new Error("the application's"), { code: "ECONNREFUSED" });
        assert.deepEqual(await outcomeOf(db, sources, () => Promise.reject(own)), [own, 1, 0]);
        assert.deepEqual((await outcomeOf(db, sources, ({ ledger }) => failWith(ledger, "23505"))).slice(1), [1, 0]);
      }),
    );
  }
  if (!KINDS.includes("pools")) return;

  test("it gives up at the timeout, and repeats no inner block, lost client or one-phase commit in doubt", LIMIT, () =>
    using(["pools", "clients"], async (_, sources, clients) => {
      const conflict = ({ ledger }) => failWith(ledger, "40001");
      const hurried = clientWith(undefined, { onePhase: true, timeoutMs: 200 });
      await assert.rejects(hurried.retry(pick(sources, "ledger"), conflict), { code: "40001" });
      const db = clientWith();
      let inner;
      const joining = async (_, join) => (inner = await outside(() => outcomeOf(db, sources, conflict, { join })));
      await assert.rejects(db.atomic(sources, joining), { reason: "ROLLED_BACK" });
      assert.deepEqual([inner[0].code, inner[1]], ["40001", 1]);
      clients.ledger.on("error", () => {});
      const end = ({ ledger }) => sql(ledger, "SELECT pg_terminate_backend(pg_backend_pid())");
      assert.equal((await outcomeOf(clientWith(), clients, end))[0].code, "57P01");
      let runs = 0;
      const loseCommit = ({ ledger }) => {
        const { stream } = ledger.connection;
        stream.write = () => (runs++, stream.destroy());
      };
      await assert.rejects(clientWith(undefined, { onePhase: true }).retry(pick(sources, "ledger"), loseCommit), Unknown);
      assert.equal(runs, 1);
    }),
  );
});
