// Tests attach() with each library in LIBRARIES. A name such as kysely#1604 refers to a bug report of that project.
import assert from "node:assert/strict";
import { AsyncResource } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { test } from "node:test";

import { Client, attach } from "assent-client";

import { PATIENT_MS, db, settings } from "./harness.mjs";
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
        const block = (work, options, client = db) => client.atomic({ [name]: root }, (all) => work(all[name]), options);
        const snapshot = (work) => db.snapshot({ [name]: root }, (all) => work(all[name]));
        async function stored(...wanted) {
          const rows = await Promise.all(ids.map((id) => library.find(root, id)));
          assert.deepEqual(rows.flatMap((row, n) => (row ? [n] : [])), wanted);
        }
        const add = (handle, n) => library.create(handle, ids[n]);
        await body({ ...library, name, root, ids, add, block, snapshot, stored }).finally(() => poolOf.get(root).end());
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
  const [, write] = await block(work).catch(() => []);
  await stored(...(write?.status === "fulfilled" ? [1] : []));
}, { only: /prisma/ });

each("each missing row of a batch is an error (prisma#29638)", async ({ block, ids }) => {
  const read = (handle) => ids.map((name) => handle.account.findUniqueOrThrow({ where: { name } }));
  for (const { reason } of await block((handle) => Promise.allSettled(read(handle)))) assert.equal(reason.code, "P2025");
}, { only: /prisma/ });

each("a transaction that times out is undone", async ({ block, add, stored }) => {
  await block(async (handle) => {
    const slow = (tx) => ignore(() => add(tx, 0)).then(() => add(handle, 1));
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

each("an extension cannot escape through its own client", async ({ block, root, add, stored }) => {
  await assert.rejects(block((handle) => add(handle, 0)), says(/its own client/));
  await add(root, 1);
  await stored(1);
}, { only: /prisma/, extend: extendCreate(inOwnTransaction), poolSize: 2 });
