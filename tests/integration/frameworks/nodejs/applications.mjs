// Tests of what existing applications do, beyond the conformance suite: ORMs, migrations and callbacks.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { after, test } from "node:test";

import { Client, outside } from "assent-client";
import { sandbox } from "assent-client/testing";
import { Sequelize } from "sequelize";

import { NAMES, PATIENT_MS, afterCommit, close, db, intercept, nested, newClient, open, sql } from "./harness.mjs";

const TYPEORMS = ["typeorm", "typeorm03"];
const ORMS = [...TYPEORMS, "sequelize"];
const failure = new Error("injected");
const observers = await open("pools");
after(() => close(observers));
for (const name of NAMES) await sql(observers[name], "CREATE TABLE IF NOT EXISTS note (id varchar(255) PRIMARY KEY)");

function save(handle, id) {
  if (handle.sequelize) return handle.sequelize.models.note.create({ id }, { transaction: handle });
  return handle.save ? handle.save("note", { id }) : sql(handle, `INSERT INTO note VALUES ('${id}')`);
}

const saveAll = (handles, id) => Promise.all(Object.values(handles).map((handle) => save(handle, id)));
const has = async (handle, id) => (await sql(handle, `SELECT id FROM note WHERE id = '${id}'`)).length > 0;
const atLevel = (source, isolationLevel, body) =>
  source.transaction(source.manager ? isolationLevel : { isolationLevel }, body);

async function assertIn(id, names) {
  for (const name of NAMES) assert.equal(await outside(() => has(observers[name], id)), names.includes(name), name);
}

function testWith(kinds, name, body, changes) {
  for (const kind of kinds) {
    test(`${kind}: ${name}`, { timeout: PATIENT_MS }, async () => {
      const [sources, client] = [await open(kind, changes), newClient(true)];
      if (ORMS.includes(kind)) client.adopt(sources);
      await body(sources, randomUUID(), client).finally(() => close(sources));
    });
  }
}

testWith(
  ORMS,
  "inner transactions and a key commit with the outer one, and hooks run afterwards",
  async (sources, id, client) => {
    let hooks = 0;
    await sources.depot.transaction(async (depot) => {
      for (const each of [id, `${id}-2`]) await client.join(depot, sources.shop, (shop) => save(shop, each));
      await client.join(depot, sources.ledger, async (ledger) => {
        await saveAll({ ledger, depot }, id);
        for (const handle of [ledger, depot]) afterCommit(handle, () => assertIn(id, NAMES).then(() => hooks++));
        client.txnOf(ledger).put(`dc1/note/${id}`, "");
      });
      await assertIn(id, []);
    });
    assert.equal(hooks, 2);
    assert.ok(await db.get(`dc1/note/${id}`));
    await assertIn(`${id}-2`, ["shop"]);
  },
);

testWith(ORMS, "no hook runs after an abort", async (sources, id, client) => {
  let hooks = 0;
  const block = async (handles) => {
    await saveAll(handles, id);
    for (const handle of Object.values(handles)) afterCommit(handle, () => hooks++);
    client.txnOf(handles.shop).check("dc1/absent", { exists: true });
  };
  await assert.rejects(nested(sources, block), { name: "Aborted", reason: "CHECK_FAILED" });
  assert.equal(hooks, 0);
  await assertIn(id, []);
});

testWith(ORMS, "an inner transaction that fails or is not awaited rolls everything back", async (sources, id) => {
  for (const [outer, inner] of [
    [sources.ledger, sources.shop],
    [sources.shop, sources.ledger],
  ]) {
    const failing = (own) => db.join(own, inner, (handle) => save(handle, id).then(() => Promise.reject(failure)));
    const around = (body) => outer.transaction((handle) => save(handle, id).then(() => body(handle)));
    await assert.rejects(
      around((own) => failing(own).catch(() => {})),
      { name: "Aborted", cause: failure },
    );
    let late;
    const forget = (own) => void (late = assert.rejects(db.join(own, inner, (handle) => save(handle, id))));
    await assert.rejects(around(forget), /await all/);
    await late;
    let resume;
    const outlive = (own) => {
      late = new Promise((resolve) => (resume = resolve)).then(() => db.join(own, inner, (handle) => save(handle, id)));
      throw failure;
    };
    await assert.rejects(around(outlive), failure);
    resume();
    await assert.rejects(late, /has ended/);
  }
  await assertIn(id, []);
  await nested(sources, (handles) => saveAll(handles, id));
});

testWith(ORMS, "the ORM's savepoints work", async (sources, id) => {
  await nested(sources, async (handles) => {
    for (const transaction of Object.values(handles)) {
      const savepoint = (body) =>
        transaction.sequelize?.transaction({ transaction }, body) ?? transaction.transaction(body);
      await assert.rejects(
        savepoint((inner) => save(inner, `${id}-2`).then(() => Promise.reject(failure))),
        failure,
      );
      await savepoint((inner) => save(inner, id));
    }
  });
  await assertIn(id, NAMES);
  await assertIn(`${id}-2`, []);
});

testWith(ORMS, "isolation levels apply, and cannot change", async (sources) => {
  for (const [name, other] of [
    ["ledger", "shop"],
    ["shop", "depot"],
    ["depot", "ledger"],
  ]) {
    const level = name === "ledger" ? "SERIALIZABLE" : "READ COMMITTED";
    const check = async (handle) => {
      const id = randomUUID();
      await has(handle, id);
      await outside(() => save(observers[name], id));
      assert.equal(await has(handle, id), name !== "ledger");
    };
    await atLevel(sources[name], level, check);
    await sources[other].transaction((outer) => db.join(outer, sources[name], check, { isolationLevel: level }));
    await db.atomic(sources, (handles) => check(handles[name]), { isolationLevel: level.toLowerCase() });
    await assert.rejects(
      db.atomic(sources, (_, txn) => db.join(txn, sources[name], check, { isolationLevel: level })),
      /isolation level/,
    );
  }
});

testWith([...ORMS, "pools"], "an error at the commit has its native type", async ({ shop, ledger }, id, client) => {
  const name = ledger.manager ? "QueryFailedError" : ledger.models ? "SequelizeUniqueConstraintError" : "error";
  const block = (handles) =>
    saveAll(handles, id).then(() => sql(handles.ledger, "INSERT INTO trial_deferred VALUES (1), (1)"));
  for (const sources of [{ ledger }, { shop, ledger }]) {
    await assert.rejects(client.atomic(sources, block), { name });
    if (ledger.transaction) await assert.rejects(nested(sources, block), { name });
  }
  await assertIn(id, []);
});

testWith(
  [...ORMS, "pools", "knex"],
  "one PostgreSQL database costs no extra round trip",
  async ({ ledger }, id, client) => {
    const run = () =>
      (ledger.manager || ledger.models ? nested : client.atomic.bind(client))({ ledger }, (all) =>
        sql(all.ledger, "SELECT 1"),
      );
    await run();
    const steps = [];
    intercept((step, perform) => steps.push(step) && perform());
    await run().finally(() => intercept());
    assert.deepEqual(steps, ["BEGIN", "SELECT 1", "COMMIT"]);
  },
);

testWith(
  ORMS,
  "a transaction inside another of the same instance is independent in outside()",
  async ({ shop }, id) => {
    const outer = shop.transaction(() =>
      outside(() => shop.transaction((inner) => save(inner, id))).then(() => Promise.reject(failure)),
    );
    await assert.rejects(outer, failure);
    await assertIn(id, ["shop"]);
  },
  () => ({ poolSize: 2 }),
);

testWith(
  ORMS,
  "a migration can run DDL, and without a callback COMMIT, unless that would split a transaction",
  async (sources, id, client) => {
    const ddl = (handle) => Promise.all(["a", "b"].map((name) => sql(handle, `DROP TABLE IF EXISTS migrated_${name}`)));
    for (const name of ["shop", "depot"]) {
      const body = (handle) => save(handle, id).then(() => ddl(handle));
      await assert.rejects(
        sources[name].transaction((handle) => client.txnOf(handle).put("dc1/k", "") && body(handle)),
      );
      assert.equal(await has(observers[name], id), false);
      await sources[name].transaction(body);
    }
    const joinLater = (handle) => ddl(handle).then(() => client.join(handle, sources.ledger, () => {}));
    await assert.rejects(sources.shop.transaction(joinLater), /has ended/);
    const { ledger } = sources;
    for (const commit of ["COMMIT", "COMMIT; BEGIN"])
      await assert.rejects(ledger.transaction((handle) => save(handle, id).then(() => sql(handle, commit))), /not allowed/);
    const runner = ledger.createQueryRunner?.();
    const handle = runner ? await runner.startTransaction().then(() => runner.manager) : await ledger.transaction();
    await sql(handle, `BEGIN; INSERT INTO note VALUES ('${id}'); COMMIT`);
    await (runner ? runner.commitTransaction().then(() => runner.release()) : handle.commit());
    await assertIn(id, NAMES);
  },
);

testWith(
  ORMS,
  "synchronizing and dropping the schema leaves the sandbox's journal alone",
  async ({ ledger, shop }, id) => {
    // The ORMs see only the schema public.
    await sql(ledger.manager ?? ledger, `DROP SCHEMA IF EXISTS assent_internal CASCADE;
      CREATE TABLE IF NOT EXISTS assent_journal (entry text COLLATE "C" PRIMARY KEY, name text NOT NULL)`);
    const cluster = await sandbox({
      ledger: `postgresql://app:sesame@/scratch?host=${process.env.WORK}/ledger`,
      shop: `mariadb://app:sesame@/scratch?socket=${process.env.WORK}/shop/socket`,
    });
    try {
      new Client(cluster.url, { onePhase: true, timeoutMs: PATIENT_MS }).adopt({ ledger, shop });
      for (let round = 0; round < 2; round++) {
        for (const source of [ledger, shop]) {
          await (source.manager
            ? source.synchronize(true)
            : source
                .getQueryInterface()
                .dropAllTables()
                .then(() => source.sync()));
          assert.equal(await source.transaction((handle) => has(handle, id)), false);
          const journals =
            "SELECT 1 FROM information_schema.tables WHERE table_name LIKE '%journal' AND table_schema <> 'bank'";
          assert.equal((await source.transaction((handle) => sql(handle, journals))).length, 1);
        }
        await nested({ ledger, shop }, (handles) => saveAll(handles, id));
      }
    } finally {
      await cluster.close();
    }
  },
  (name) => name !== "depot" && { database: "scratch" },
);

test("a sandbox that cannot start says why", () =>
  assert.rejects(sandbox({ ledger: "nonsense" }), /did not start: .+/));

testWith(TYPEORMS, "a subscriber can add a key to the transaction of save()", async ({ shop }, id, client) => {
  shop.subscribers.push({ afterInsert: ({ manager }) => void client.txnOf(manager).put(`dc1/note/${id}`, "") });
  await save(shop.manager, id);
  await assertIn(id, ["shop"]);
  assert.ok(await db.get(`dc1/note/${id}`));
  assert.throws(() => client.txnOf(shop.manager), { name: "Refused" });
});

test("a library cannot run its own transaction on the block's client, but can run statements", async () => {
  const [sources, id] = [await open("typeorm"), randomUUID()];
  const runner = sources.ledger.createQueryRunner();
  try {
    const ledger = await runner.connect();
    await assert.rejects(
      db.atomic({ ledger }, () => save(runner.manager, id).catch(() => {})),
      { name: "Refused" },
    );
    await assertIn(id, []);
    await db.atomic({ ledger }, () => runner.manager.insert("note", { id }));
    await assertIn(id, ["ledger"]);
  } finally {
    await close(sources);
  }
});

testWith(["sequelize"], "findOrCreate() keeps its error, although it commits after it", async ({ ledger }) => {
  await assert.rejects(ledger.models.note.findOrCreate({ where: { id: "x".repeat(300) } }), {
    name: "SequelizeDatabaseError",
  });
});

testWith(["sequelize"], "a CLS namespace supplies the transaction", async ({ ledger, shop }, id) => {
  const storage = new AsyncLocalStorage();
  Sequelize.useCLS({
    bind() {},
    run: (body) => storage.run(new Map(storage.getStore()), body),
    get: (key) => storage.getStore()?.get(key),
    set: (key, value) => storage.getStore().set(key, value),
  });
  const body = (outer) =>
    db.join(outer, shop, () => shop.models.note.create({ id })).then(() => ledger.models.note.create({ id }));
  await ledger.transaction((outer) => body(outer).then(() => assertIn(id, []))).finally(() => delete Sequelize._cls);
  await assertIn(id, ["ledger", "shop"]);
});

testWith(["pools"], "a callback of a connection that a block opened is not inside that block", async (sources, id) => {
  await db.atomic(sources, () => {}); // The package now knows the pools, which have no connections yet.
  let first, proceed;
  await new Promise((opened) => {
    first = db.atomic({ shop: sources.shop }, async ({ shop }) => {
      await sources.ledger.query("SELECT 1");
      await new Promise((resolve) => opened((proceed = resolve)));
      await save(shop, id);
    });
  });
  const second = () => db.atomic({ depot: sources.depot }, (handles) => saveAll(handles, id));
  await new Promise((resolve) => sources.ledger.query("SELECT 1", () => resolve(second()))).finally(proceed);
  await first;
  await assertIn(id, ["shop", "depot"]);
});

testWith(
  ["pools"],
  "a branch that began before any gateway answered cannot commit in two phases",
  async (sources, id, client) => {
    intercept((step, perform) => (step.startsWith("POST ") ? Promise.reject(failure) : perform()));
    const run = () => client.atomic(sources, (handles) => saveAll(handles, id).finally(() => intercept()));
    await assert.rejects(run(), { name: "Aborted", message: /no gateway/ });
    await run();
    await assertIn(id, NAMES);
  },
);

testWith(["pools"], "only a block that has read its id has an outcome", async ({ ledger }, id, client) => {
  assert.ok(await db.outcome(await client.atomic({ ledger }, (handles, txn) => txn.id)));
  assert.equal((await client.atomic({ ledger }, (handles, txn) => txn)).id, undefined);
});

testWith(["pools"], "generators and unsuitable arguments of adopt() are refused", async (sources, id, client) => {
  await assert.rejects(
    db.atomic(sources, async function* () {}),
    /generator/,
  );
  assert.throws(() => client.adopt(sources), /must be a TypeORM/);
});
