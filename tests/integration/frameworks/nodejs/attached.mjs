// Tests attach() with each library in LIBRARIES. A name such as kysely#1604 refers to a bug report of that project.
import assert from "node:assert/strict";
import { AsyncResource } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, ambient, attach, outside } from "assent-client";

import { PATIENT_MS, anotherCopy, db, lockBob, newClient, plantConflicts, settings } from "./harness.mjs";
import { LIBRARIES, openLibrary, poolOf } from "./libraries.mjs";

const own = new Error("the application's own error");
const inOtherRequest = AsyncResource.bind((work) => Promise.resolve(work()));
const ignore = (work) => Promise.resolve().then(work).catch(() => {});
const says = (pattern) => (error) => pattern.test(`${error} ${error.cause}`);
const raise = () => Promise.reject(own);

/** Runs the test for each library and database that `only` matches. The pools have one connection by default. */
function each(title, body, { only = /./, ...given } = {}) {
  for (const kind of process.env.LIBRARIES.split(" ").filter((name) => name in LIBRARIES)) {
    for (const name of process.env.DATABASES.split(" ").filter((database) => only.test(`${kind} ${database}`))) {
      test(`${kind} in ${name}: ${title}`, { timeout: PATIENT_MS }, async () => {
        const root = await openLibrary(kind, name === "ledger", { ...settings(name), options: {}, ...given });
        const [library, ids] = [LIBRARIES[kind], Array.from({ length: 4 }, () => randomUUID())];
        const block = (work, options, client = db) =>
          client.atomic({ [name]: root }, (all, txn) => work(all[name], txn), options);
        const snapshot = (work) => db.snapshot({ [name]: root }, (all) => work(all[name]));
        async function stored(...wanted) {
          const rows = await Promise.all(ids.map((id) => library.find(root, id)));
          assert.deepEqual(rows.flatMap((row, n) => (row ? [n] : [])), wanted);
        }
        const add = (handle, n) => library.create(handle, ids[n]);
        const tools = { ...library, kind, name, root, ids, add, block, snapshot, stored };
        await body(tools).finally(() => poolOf.get(root).end());
      });
    }
  }
}

each("outside a block, transactions commit and roll back", async ({ root, add, transaction, stored }) => {
  await transaction(root, (tx) => add(tx, 0), "serializable");
  await assert.rejects(transaction(root, (tx) => add(tx, 1).then(raise)), own);
  await stored(0);
});

each("a transaction is a savepoint (drizzle-orm#958, pg-promise#57)", async ({ block, add, transaction, stored }) => {
  const work = async (handle) => {
    await transaction(handle, (tx) => add(tx, 0));
    await assert.rejects(transaction(handle, (tx) => add(tx, 1).then(() => add(tx, 0))));
    await add(handle, 2);
  };
  await assert.rejects(block((handle) => work(handle).then(raise)), own);
  await stored();
  await block(work);
  await stored(0, 2);
});

each("transactions nest further", async ({ block, add, transaction, stored }) => {
  const failing = (tx) => assert.rejects(transaction(tx, (inner) => add(inner, 1).then(raise)), own);
  await block((handle) => transaction(handle, (tx) => add(tx, 0).then(() => failing(tx))));
  await stored(0);
}, { only: /prisma|drizzle/ });

each("a rollback drops the hooks of its transaction, and no others", async (t) => {
  const heard = [];
  await t.block(async (handle, txn) => {
    const hook = (name) => txn.afterCommit(() => heard.push(name));
    const failing = (outer, work) => assert.rejects(t.transaction(outer, (tx) => work(tx).then(raise)), own);
    const nests = t.kind !== "kysely";
    let begin;
    const beside = new Promise((resolve) => (begin = resolve)).then(() => hook("beside"));
    await failing(t.derive(handle), async (tx) => {
      await t.find(tx, "bob").then(begin).then(() => beside);
      hook("undone");
      if (nests) await t.transaction(tx, async () => hook("inside the undone one"));
    });
    if (!nests) await t.reserve(handle, (connection) => failing(connection, async () => hook("reserved")));
    await t.transaction(handle, async (tx) => {
      if (nests) await failing(tx, async () => hook("nested"));
      hook("kept");
    });
  });
  assert.deepEqual(heard, ["beside", "kept"]);
}, { only: /ledger/ });

each("concurrent transactions take turns (typeorm#11404, objection.js#838)", async (t) => {
  const increment = async (tx) => {
    const { balance } = await t.find(tx, t.ids[0]);
    await t.sql(tx, `UPDATE account SET balance = ${Number(balance) + 1} WHERE name = '${t.ids[0]}'`);
  };
  await t.block(async (handle) => {
    await t.add(handle, 0);
    const failing = assert.rejects(t.transaction(handle, (tx) => t.add(tx, 1).then(raise)), own);
    await Promise.all([failing, t.add(handle, 2), ...t.ids.map(() => t.transaction(handle, increment))]);
  });
  await t.stored(0, 2);
  assert.equal(Number((await t.find(t.root, t.ids[0])).balance), 4);
});

each("the rest of a failed Promise.all() commits nothing (kysely#1604)", async ({ block, add, transaction, stored }) => {
  let rest;
  const work = (handle) => Promise.all([raise(), (rest = ignore(() => add(handle, 0).then(() => add(handle, 1))))]);
  await assert.rejects(block(work), own);
  await rest;
  await ignore(() => block((handle) => transaction(handle, work).catch(() => rest)));
  await stored();
});

each("a handle fails after its block, also during the next", async ({ block, add, transaction, stored }) => {
  const [old] = await block((handle) => [handle]);
  await block(async (handle) => {
    await assert.rejects(async () => add(old, 0), says(/has ended/));
    await assert.rejects(transaction(old, (tx) => add(tx, 1)), says(/has ended/));
    await add(handle, 2);
  });
  await stored(2);
});

each("a transaction that is still open fails the block", async ({ block, add, transaction, stored }) => {
  let finish, inner;
  const held = new Promise((resolve) => (finish = resolve));
  const work = (handle) =>
    new Promise((written) => (inner = transaction(handle, (tx) => add(tx, 0).then(written).then(() => held))));
  await assert.rejects(block(work), /has ended/);
  finish();
  await assert.rejects(inner);
  await stored();
});

each("the original instance is refused in a block and in a snapshot", async (t) => {
  const uses = [() => t.add(t.root, 0), () => t.find(t.root, "bob"), () => t.transaction(t.root, (tx) => t.add(tx, 0))];
  for (const use of uses) {
    await assert.rejects(t.block((handle) => t.add(handle, 1).then(() => ignore(use))), /outside the block/);
    await assert.rejects(t.snapshot(use), says(/outside the block/));
  }
  await t.stored();
}, { poolSize: 2 });

each("the end of one block leaves another protected", async ({ block, root, add, stored }) => {
  const work = () => inOtherRequest(() => block((other) => add(other, 0))).then(() => ignore(() => add(root, 1)));
  await assert.rejects(block(work), /outside the block/);
  await stored(0);
}, { poolSize: 2 });

each("a handle works without the asynchronous context", async ({ block, add, stored }) => {
  await assert.rejects(block((handle) => inOtherRequest(() => add(handle, 0)).then(raise)), own);
  await stored();
});

each("reads in the same tick stay with their callers (prisma#28434)", async ({ block, root, add, find, ids }) => {
  const seen = (handle) => Promise.all([0, 1].map(async (n) => Boolean(await find(handle, ids[n]))));
  const compare = async (first, second) => {
    await Promise.all([add(first, 0), add(second, 1)]);
    return Promise.all([seen(first), inOtherRequest(() => seen(root)), seen(second)]);
  };
  const found = await block((first) => inOtherRequest(() => block((second) => compare(first, second))));
  assert.deepEqual(found, [[true, false], [false, false], [false, true]]);
}, { poolSize: 3 });

each("more blocks than connections keep their own outcomes", async ({ block, add, transaction, stored }) => {
  const run = (n) => block((handle) => transaction(handle, (tx) => add(tx, n)).then(() => n % 2 && raise()));
  await Promise.allSettled([0, 1, 2, 3].map(run));
  await stored(0, 2);
}, { poolSize: 3 });

each("a transaction needs the block's isolation level", async ({ block, snapshot, add, find, transaction, stored }) => {
  const work = (handle) => ignore(() => transaction(handle, (tx) => add(tx, 0), "serializable"));
  await assert.rejects(block(work), /isolationLevel: "serializable"/);
  await block(work, { isolationLevel: "serializable" });
  await stored(0);
  assert.ok(await snapshot((handle) => transaction(handle, (tx) => find(tx, "bob"), "serializable")));
});

each("a statement that waits for its own transaction fails", async ({ block, add, transaction, stored }) => {
  const hasty = new Client(process.env.GATEWAY, { timeoutMs: 100, onePhase: true });
  await assert.rejects(block((handle) => transaction(handle, () => add(handle, 0)), {}, hasty), says(/waits for/));
  await stored();
}, { only: /ledger/ });

each("a swallowed error fails only its transaction", async ({ block, add, sql, transaction, stored }) => {
  await block(async (handle) => {
    await assert.rejects(transaction(handle, (tx) => add(tx, 0).then(() => ignore(() => sql(tx, "SELECT 1 / 0")))));
    await add(handle, 1);
  });
  await stored(1);
}, { only: /ledger/ });

each("a local setting ends with its transaction", async ({ block, sql, transaction }) => {
  const expect = (handle, value) => sql(handle, `SELECT 1 / (current_setting('app.tenant') = '${value}')::int`);
  await block(async (handle) => {
    await sql(handle, "SET LOCAL app.tenant = 'a'");
    await transaction(handle, (tx) => sql(tx, "SET LOCAL app.tenant = 'b'").then(() => expect(tx, "b")));
    await ignore(() => transaction(handle, raise));
    await expect(handle, "a");
  });
}, { only: /ledger/ });

each("a stream reads inside the block", async ({ block, add, stream, ids, stored }) => {
  await block(async (handle) => {
    const names = [];
    await add(handle, 0);
    for await (const { name } of stream(handle)) names.push(name);
    assert.ok(names.includes(ids[0]));
    await add(handle, 1);
  });
  await stored(0, 1);
}, { only: /kysely|drizzle (shop|depot)/ });

each("a function that ignores its pool is refused", async ({ root, name, builder }) => {
  const [pool, build] = [poolOf.get(root), await builder(true)];
  await assert.rejects(db.atomic({ [name]: attach(pool, () => build(pool)) }, raise), /on the pool that it receives/);
  assert.throws(() => attach("postgresql://localhost", build), /needs a pool/);
  assert.throws(() => attach(pool, async (view) => build(view)), /must return an instance/);
}, { only: /ledger/, poolSize: 2 });

each("a cache is refused", ({ block }) => assert.rejects(block(raise), /cache/), {
  only: /drizzle ledger/,
  options: { cache: {} },
});

each("a list of queries is a savepoint, and so is a write", async ({ block, add, stored }) => {
  await block(async (handle) => {
    assert.equal((await handle.$transaction([add(handle, 0), add(handle, 1)])).length, 2);
    await assert.rejects(handle.$transaction([add(handle, 2), add(handle, 0)]), { code: "P2002" });
    await assert.rejects(async () => add(handle, 0), { code: "P2002" });
  });
  await stored(0, 1);
}, { only: /prisma/ });

each("a list never undoes a concurrent query", async ({ block, add, stored }) => {
  const work = (handle) => Promise.allSettled([handle.$transaction([add(handle, 0), add(handle, 0)]), add(handle, 1)]);
  await block(work);
  await stored(1);
}, { only: /prisma/ });

each("each missing row of a batch is an error (prisma#29638)", async ({ block, ids }) => {
  const read = (handle) => ids.map((name) => handle.account.findUniqueOrThrow({ where: { name } }));
  for (const { reason } of await block((handle) => Promise.allSettled(read(handle)))) assert.equal(reason.code, "P2025");
}, { only: /prisma/ });

each("a transaction that times out is undone", async ({ block, add, ids, stored }) => {
  // In MariaDB, create() has two statements, and a timeout between them would fail the whole block.
  const insert = (tx) => tx.account.createMany({ data: [{ name: ids[0], balance: 0 }] });
  await block(async (handle) => {
    const slow = (tx) => ignore(() => insert(tx)).then(() => add(handle, 1));
    await assert.rejects(handle.$transaction(slow, { timeout: 50, maxWait: PATIENT_MS }), { code: "P2028" });
  });
  await stored(1);
}, { only: /prisma/ });

const extendCreate = (create) => (client) => client.$extends({ query: { account: { create: create.bind(client) } } });

each("an extension runs in the block", async ({ block, add, stored }) => {
  await assert.rejects(block(async (handle) => Promise.reject(await add(handle, 0))), { balance: 7n });
  await stored();
}, { only: /prisma/, extend: extendCreate(({ args, query }) => query({ data: { ...args.data, balance: 7 } })) });

function inOwnTransaction({ args, query }) {
  return this.$transaction([this.$executeRaw`SELECT 1`, query(args)]);
}

each("an extension's own client works in the block", async ({ block, root, add, transaction, stored }) => {
  const inner = (tx) => Promise.all([add(tx, 1), tx.$transaction([add(tx, 2)])]);
  const work = (handle) => Promise.all([add(handle, 0), transaction(handle, inner)]);
  await assert.rejects(block((handle) => work(handle).then(raise)), own);
  await stored();
  await block(work);
  await add(root, 3);
  await stored(0, 1, 2, 3);
}, { only: /prisma/, extend: extendCreate(inOwnTransaction) });

function inOwnCallback({ args }) {
  return this.$transaction((tx) => tx.account.create(args));
}

each("an extension's own transaction is a part of the operation's", async ({ block, add, transaction, stored }) => {
  await block(async (handle) => {
    await assert.rejects(transaction(handle, (tx) => add(tx, 0).then(raise)), own);
    await Promise.all([transaction(handle, (tx) => Promise.all([add(tx, 1), add(tx, 2)])), add(handle, 3)]);
  });
  await stored(1, 2, 3);
}, { only: /prisma/, extend: extendCreate(inOwnCallback) });

each("an extension that the block adds works in an inner transaction", async ({ block, add, transaction, stored }) => {
  const extension = (handle) => extendCreate(inOwnTransaction)(handle);
  await block((handle) => transaction(extension(handle), (tx) => add(tx, 0)));
  await block((handle) => transaction(handle, (tx) => tx.$transaction([add(tx, 1)])));
  await stored(0, 1);
}, { only: /prisma ledger/ });

let extended;
each("an extension's client never joins a later block", async ({ block, add, find, stored }) => {
  let resume, late;
  const resumed = new Promise((resolve) => (resume = resolve));
  await block((handle) => find(handle, "bob").then(() => void (late = resumed.then(() => add(extended, 0)))));
  await block(async (handle) => {
    resume();
    await assert.rejects(late, /its own client/);
    await add(handle, 1);
  });
  await stored(1);
}, { only: /prisma ledger/, extend: (client) => (extended = client) });

each("a list that is older than the block runs in it", async ({ block, root, add, stored }) => {
  const [good, bad] = [[add(root, 0), add(root, 1)], [add(root, 2), add(root, 2)]];
  await assert.rejects(block((handle) => handle.$transaction(good).then(raise)), own);
  await block((handle) => assert.rejects(handle.$transaction(bad), { code: "P2002" }));
  await stored();
  const list = [add(root, 0), add(root, 1)];
  await block((handle) => handle.$transaction(list));
  await stored(0, 1);
}, { only: /prisma/ });

each("a list cannot mix a block with another client", async ({ block, root, builder, add, stored }) => {
  const plain = (await builder(true))(poolOf.get(root));
  const mixed = (handle) => [add(handle, 0), add(plain, 1)];
  await assert.rejects(block((handle) => ignore(() => handle.$transaction(mixed(handle)))), /another client/);
  await assert.rejects(block((handle) => ignore(() => plain.$transaction(mixed(handle)))), /another client/);
  await stored();
}, { only: /prisma ledger/, poolSize: 2 });

each("a client is extended before the block or inside it", async ({ name, root, block, add, find, ids, stored }) => {
  const paying = (balance) => extendCreate(({ args, query }) => query({ data: { ...args.data, balance } }));
  const passed = (client, work) => db.atomic({ [name]: client }, (all) => work(all[name]));
  await assert.rejects(passed(paying(1)(root), (handle) => add(handle, 0).then(raise)), own);
  await assert.rejects(block((handle) => add(paying(1)(handle), 0).then(raise)), own);
  await stored();
  await passed(root.$extends(paying(1)).$extends({}), (handle) => add(handle, 0));
  await passed(root.$extends(extendCreate(inOwnTransaction)), (handle) => add(handle, 1));
  await block((handle) => Promise.all([add(paying(2)(handle), 2), add(handle, 3)]));
  assert.deepEqual(await Promise.all(ids.map(async (id) => (await find(root, id)).balance)), [1n, 0n, 2n, 0n]);
  await assert.rejects(passed(root.$extends(() => root.$extends({})), raise), /the client that it receives/);
}, { only: /prisma/ });

each("a derived instance keeps its plugins in a block", async ({ name, root, add, stored }) => {
  await db.atomic({ [name]: root.withSchema("nowhere").withoutPlugins() }, (all) => add(all[name], 0));
  await assert.rejects(db.atomic({ [name]: root.withSchema("nowhere") }, (all) => add(all[name], 1)), /nowhere|denied/);
  await stored(0);
}, { only: /kysely/ });

each("an instance with other table types works in a block", async ({ name, root, add, transaction, stored }) => {
  const methods = ["withTables", "$extendTables", "$omitTables", "$pickTables"].filter((method) => method in root);
  const heard = [];
  for (const [n, method] of methods.entries()) {
    await db.atomic({ [name]: root[method]() }, async (all, txn) => {
      const failing = () => (txn.afterCommit(() => heard.push(method)), raise());
      await assert.rejects(transaction(all[name][method](), failing), own);
      await add(all[name], n);
    });
  }
  assert.deepEqual(heard, []);
  await stored(...methods.keys());
}, { only: /kysely/ });

each("a block reads from the primary, and not from a replica", async ({ name, root, builder, add, find, ids }) => {
  const { withReplicas } = await import(`drizzle-orm/${name === "ledger" ? "pg" : "mysql"}-core`);
  const build = await builder(name === "ledger", {});
  const replicas = [{ select: () => assert.fail("the block has read from the replica") }];
  const inside = attach(poolOf.get(root), (pool) => withReplicas(build(pool), replicas));
  for (const [n, source] of [inside, withReplicas(root, replicas)].entries()) {
    assert.ok(await db.atomic({ [name]: source }, (all) => add(all[name], n).then(() => find(all[name], ids[n]))));
  }
}, { only: /drizzle/ });

each("a query that is older than the block does not commit alone", async ({ block, root, lazy, ids, stored }) => {
  const query = lazy(root, ids[0]);
  await assert.rejects(block(async () => void (await query)), says(/outside the block/));
  await stored();
}, { poolSize: 2 });

each("a connection that is older than the block reads, but cannot write", async (t) => {
  await t.reserve(t.root, async (older) => {
    assert.ok(await t.block(() => t.find(older, "bob").then(Boolean)));
    await assert.rejects(t.block(() => ignore(() => t.add(older, 0))), /older than the block/);
    await assert.rejects(db.atomic({ [t.name]: older }, raise), TypeError);
    await t.add(older, 1);
  });
  await t.stored(1);
}, { poolSize: 2 });

each("an instance that the block has not named reads, but cannot write", async (t) => {
  const other = await openLibrary(t.kind, t.name === "ledger", { ...settings(t.name), options: {} });
  const writes = [
    () => t.add(other, 0),
    () => t.transaction(other, (tx) => t.add(tx, 0)),
    () => t.sql(other, `/* audit */ INSERT INTO account VALUES ('${t.ids[0]}', 0)`),
  ];
  for (const write of writes) await assert.rejects(t.block(() => ignore(write)), /has not named/);
  await t.block(async (_, txn) => {
    assert.ok(await t.transaction(other, (tx) => t.find(tx, "bob")));
    await t.rows(other, "SELECT name FROM account WHERE name = 'delete from' FOR UPDATE");
    txn.afterCommit(() => t.add(other, 1));
  });
  await poolOf.get(other).end();
  await t.stored(1);
});

each("a query in outside() runs separately", async ({ block, root, lazy, ids, stored }) => {
  await assert.rejects(block(() => outside(() => lazy(root, ids[0])).then(raise)), own);
  await stored(0);
}, { poolSize: 2 });

each("a library that was not attached is refused", async ({ name, root, builder, add, stored }) => {
  const plain = (await builder(true))(poolOf.get(root));
  await assert.rejects(db.atomic({ [name]: poolOf.get(root) }, () => ignore(() => add(plain, 0))), /attach\(\)/);
  await stored();
}, { only: /ledger/, poolSize: 2 });

each("a rollback drops the operations of its transaction, and fails the block for concurrent ones", async (t) => {
  const key = (n) => `dc1/step/${t.ids[n]}`;
  const failing = (handle, work) => assert.rejects(t.transaction(handle, (tx) => t.add(tx, 1).then(work).then(raise)), own);
  await t.block(async (handle, txn) => {
    await t.transaction(handle, (tx) => t.add(tx, 0).then(() => txn.put(key(0), "")));
    await failing(handle, () => txn.put(key(1), ""));
  });
  await assert.rejects(t.block((handle, txn) => failing(handle, () => inOtherRequest(() => txn.put(key(2), "")))), /concurrent/);
  assert.deepEqual(await Promise.all([0, 1, 2].map((n) => db.get(key(n)).then(Boolean))), [true, false, false]);
  await t.stored(0);
});

const variableOf = (name) =>
  name === "ledger"
    ? { set: (value) => `SET app.tenant = '${value}'`, get: "SELECT current_setting('app.tenant') AS value" }
    : { set: (value) => `SET @tenant = '${value}'`, get: "SELECT CAST(@tenant AS char(9)) AS value" };

each("a reserved connection keeps its settings until its release", async ({ name, block, reserve, sql, rows }) => {
  const { set, get } = variableOf(name);
  const use = (value) => async (connection) => {
    await sql(connection, set(value));
    await sleep(value === "a" ? 400 : 0); // An idle connection without settings would give up its turn.
    return (await rows(connection, get))[0].value;
  };
  const tenants = ["a", "b", "c"];
  assert.deepEqual(await block((handle) => Promise.all(tenants.map((each) => reserve(handle, use(each))))), tenants);
});

each("a reserved connection has its own last insert id", async ({ block, reserve, rows }) => {
  const use = (n) => (connection) =>
    rows(connection, `SELECT LAST_INSERT_ID(${n})`).then(() => rows(connection, "SELECT LAST_INSERT_ID() AS id"));
  const found = await block((handle) => Promise.all([1, 2, 3].map((n) => reserve(handle, use(n)))));
  assert.deepEqual(found.map(([{ id }]) => Number(id)), [1, 2, 3]);
  const interrupted = (handle) => async (connection) => {
    await rows(connection, "SELECT LAST_INSERT_ID(1)");
    await rows(handle, "SELECT LAST_INSERT_ID(2)");
    await rows(connection, "SELECT LAST_INSERT_ID()");
  };
  await assert.rejects(block((handle) => reserve(handle, interrupted(handle))), says(/session of its own/));
}, { only: /(kysely|drizzle) (shop|depot)/ });

each("the user of a reserved connection can wait for other work", async (t) => {
  const locking = t.name === "ledger" ? "SELECT pg_advisory_lock(1)" : "SELECT GET_LOCK('a', 9)";
  const lock = (connection) => t.rows(connection, locking);
  const work = (handle) => async (connection) => {
    await lock(connection);
    await t.transaction(connection, (tx) => t.add(tx, 0));
    await t.add(handle, 1);
    await t.add(connection, 2);
  };
  await t.block((handle) => t.reserve(handle, work(handle)));
  const twice = (handle) => t.reserve(handle, (first) => lock(first).then(() => t.reserve(handle, lock)));
  await assert.rejects(t.block(twice), says(/session of its own/));
  await t.stored(0, 1, 2);
}, { only: /kysely|drizzle/ });

each("a reserved connection runs the driver's own transactions", async ({ name, block, reserve, add, stored }) => {
  const call = ({ $client }, sql, method) => (name === "ledger" ? $client.query(sql) : $client[method]());
  const work = async (connection) => {
    await call(connection, "BEGIN", "beginTransaction").then(() => add(connection, 0));
    await call(connection, "ROLLBACK", "rollback");
    await call(connection, "BEGIN", "beginTransaction").then(() => add(connection, 1));
    await call(connection, "COMMIT", "commit");
  };
  await assert.rejects(block((handle) => reserve(handle, work).then(raise)), own);
  await stored();
  await block((handle) => reserve(handle, work));
  await stored(1);
}, { only: /drizzle/ });

each("streams wait for their turn", async ({ block, add, stream, stored }) => {
  async function count(handle) {
    let rows = 0;
    for await (const row of stream(handle)) rows += Number("name" in row);
    return rows;
  }
  const [, first, second] = await block((handle) => Promise.all([add(handle, 0), count(handle), count(handle)]));
  assert.ok(first >= 2 && second >= first);
  await stored(0);
}, { only: /kysely|drizzle (shop|depot)/ });

each("retry code recognizes a serialization failure", async ({ block, create, transaction, ids, isRetried }) => {
  const remove = await plantConflicts();
  for (const client of [db, newClient(true)]) {
    await assert.rejects(block((handle) => create(handle, `${ids[0]}!`), {}, client), isRetried);
    const inner = (handle) => transaction(handle, (tx) => create(tx, `${ids[0]}!`));
    await assert.rejects(block(inner, {}, client), isRetried);
    await assert.rejects(block((handle) => create(handle, `${ids[0]}?`), {}, client), isRetried);
    await assert.rejects(block((handle, txn) => create(handle, `${txn.id}?`), {}, client), isRetried);
  }
  await remove();
}, { only: /ledger/ });

each("retry code recognizes a deadlock, also after a retry inside the block", async (t) => {
  // A second deadlock would keep a retry loop spinning.
  const retry = (insert) => () =>
    insert().catch((error) => Promise.reject(t.isRetried(error) ? new Error("the retry has seen a deadlock") : error));
  const attempts = [(insert) => insert(), (insert) => insert().catch(retry(insert)), (insert) => ignore(insert)];
  // PostgreSQL undoes only the savepoint, so the inner retry succeeds there.
  for (const attempt of t.name === "ledger" ? attempts.slice(0, 1) : attempts) {
    const [ids, arrivals] = [[randomUUID(), randomUUID()], []];
    const meet = () => new Promise((resolve) => arrivals.push(resolve) === 2 && arrivals.forEach((go) => go()));
    const cross = (first, second) => async (handle) => {
      await t.create(handle, first).then(meet);
      await attempt(() => t.transaction(handle, (tx) => t.create(tx, second)));
    };
    const outcomes = await Promise.allSettled([t.block(cross(ids[0], ids[1])), t.block(cross(ids[1], ids[0]))]);
    const [victim, ...others] = outcomes.flatMap(({ reason }) => reason ?? []);
    assert.deepEqual(others, []);
    assert.ok(t.isRetried(victim), victim);
  }
}, { poolSize: 2 });

each("a cancelled block does not wait for its statement", async ({ name, block, root, add, sql, stored }) => {
  const [holder, controller] = [await lockBob(name), new AbortController()];
  async function work(handle) {
    await add(handle, 0);
    setTimeout(() => controller.abort(own), 50);
    await sql(handle, "UPDATE account SET balance = balance WHERE name = 'bob'");
  }
  await assert.rejects(block(work, { signal: controller.signal }), own);
  await add(root, 0); // This would wait for the block's lock.
  await holder.end();
  await stored(0);
});

each("a cancelled block does not wait for its cursor", async ({ block, root, add, stream }) => {
  const controller = new AbortController();
  async function work(handle) {
    await add(handle, 0);
    await stream(handle).next();
    await new Promise(() => controller.abort(own));
  }
  await assert.rejects(block(work, { signal: controller.signal }), own);
  await add(root, 0);
}, { only: /kysely/ });

each("an ambient instance follows the block that calls it", async (t) => {
  const injected = ambient(t.derive(t.root));
  const work = (n) => () => t.add(injected, n).then(() => t.transaction(injected, (tx) => t.add(tx, n + 1)));
  await assert.rejects(t.block(() => work(0)().then(raise)), own);
  let resume, late;
  const resumed = new Promise((resolve) => (resume = resolve));
  await assert.rejects(t.block(() => ((late = resumed.then(work(0))), raise())), own);
  resume();
  await assert.rejects(late, says(/has ended/));
  await t.stored();
  await db.atomic({ [t.name]: injected }, work(0));
  await work(2)();
  await t.stored(0, 1, 2, 3);
  assert.ok(await t.snapshot(() => t.find(injected, "bob")));
});

each("a second copy of the package accepts and protects the instance", async ({ name, root, add, stored }) => {
  const client = new (await anotherCopy()).Client(process.env.GATEWAY, { timeoutMs: PATIENT_MS });
  await client.atomic({ [name]: root }, (all) => add(all[name], 0));
  await assert.rejects(client.atomic({ [name]: root }, () => ignore(() => add(root, 1))), /outside the block/);
  await stored(0);
}, { poolSize: 2 });
