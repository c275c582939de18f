// Tests of which transaction or snapshot a piece of code belongs to.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, mock, test } from "node:test";

import { Client, outside } from "assent-client";

import { NAMES, PATIENT_MS, close, open, sql, withNamespace } from "./harness.mjs";

const ORMS = ["typeorm", "typeorm03", "sequelize"];
const failure = new Error("injected");
const observers = await open("pools");
after(() => close(observers));
for (const name of NAMES) await sql(observers[name], "CREATE TABLE IF NOT EXISTS note (id varchar(255) PRIMARY KEY)");

const save = (handle, id) => sql(handle, `INSERT INTO note VALUES ('${id}')`);
const find = (id) => `SELECT id FROM note WHERE id = '${id}'`;
const inTimer = (work) => new Promise((resolve) => setTimeout(() => resolve(work())));

async function placesOf(id) {
  const places = [];
  for (const name of NAMES) if ((await outside(() => sql(observers[name], find(id)))).length > 0) places.push(name);
  return places;
}

function testWith(kinds, name, body) {
  for (const kind of kinds) {
    test(`${kind}: ${name}`, { timeout: PATIENT_MS }, async () => {
      const sources = await open(kind, () => ({ poolSize: 3 }));
      const db = new Client(process.env.GATEWAY, { timeoutMs: PATIENT_MS });
      if (ORMS.includes(kind)) db.adopt(sources);
      await body(sources, randomUUID(), db).finally(() => close(sources));
    });
  }
}

testWith(ORMS, "the databases commit in the reverse order of their first writes", async (sources, id, db) => {
  const { ledger, shop, depot } = sources;
  const nodeOf = (branch) => branch.split("-")[2];
  const fetch = mock.method(globalThis, "fetch");
  const work = async (outer) => {
    await db.join(outer, shop, (handle) => db.join(handle, depot, (inner) => save(inner, id)).then(() => save(handle, id)));
    await save(outer, id);
  };
  await ledger.transaction(work).finally(() => fetch.mock.restore());
  const { body } = fetch.mock.calls.map((call) => call.arguments[1]).find(({ method }) => method === "PUT");
  const wanted = await Promise.all(NAMES.toReversed().map(async (name) => (await db.newBranch(name)).branch));
  assert.deepEqual(JSON.parse(body).ops.map(({ name }) => nodeOf(name)), wanted.map(nodeOf));
});

testWith(["sequelize"], "an inner transaction is also refused in a timer, a tick or a microtask", async ({ ledger, shop }, id) => {
  for (const schedule of [setTimeout, setImmediate, process.nextTick, queueMicrotask]) {
    const inner = () => new Promise((resolve) => schedule(() => resolve(shop.transaction((handle) => save(handle, id)))));
    await assert.rejects(ledger.transaction(() => inner().catch(() => {})), /join\(\).*outside\(\)/);
  }
  assert.deepEqual(await placesOf(id), []);
});

testWith(ORMS, "join() also works in a timer", async ({ ledger, shop, depot }, id, db) => {
  const work = (outer) =>
    inTimer(() =>
      db.join(outer, shop, async (inner) => {
        await save(inner, id);
        for (const source of [depot, ledger]) await db.join(inner, source, (handle) => save(handle, id));
        assert.deepEqual(await placesOf(id), []);
      }),
    );
  await assert.rejects(
    ledger.transaction((outer) => work(outer).then(() => Promise.reject(failure))),
    failure,
  );
  await assert.rejects(
    db.atomic({ ledger }, (_, txn) => work(txn).then(() => Promise.reject(failure))),
    failure,
  );
  for (const source of [ledger, shop]) {
    const failing = (outer) => db.join(outer, source, (handle) => save(handle, id).then(() => Promise.reject(failure)));
    await assert.rejects(
      ledger.transaction((outer) => failing(outer).catch(() => {})),
      { name: "Aborted", cause: failure },
    );
  }
  const ended = await ledger.transaction((outer) => work(outer).then(() => outer));
  assert.deepEqual(await placesOf(id), NAMES);
  await assert.rejects(work(ended), /has ended/);
  await assert.rejects(work({}), /join\(\) needs/);
});

testWith(ORMS, "a savepoint that cannot undo a join fails the transaction", async ({ ledger, shop }, id, db) => {
  const run = (other, body) =>
    ledger.transaction(async (transaction) => {
      const work = (inner) => db.join(inner, other, (handle) => save(handle, id)).then(body);
      await (ledger.manager ? transaction.transaction(work) : ledger.transaction({ transaction }, work)).catch(() => {});
    });
  await assert.rejects(run(shop, () => Promise.reject(failure)), { name: "Aborted", message: /savepoint cannot undo/ });
  await run(ledger, () => Promise.reject(failure));
  const block = async (connections, txn) => {
    await connections.depot.query("SAVEPOINT mine");
    await db.join(txn, shop, (handle) => save(handle, id));
    await connections.depot.query("ROLLBACK TO mine");
  };
  await assert.rejects(db.atomic({ depot: observers.depot }, block), /savepoint cannot undo/);
  assert.deepEqual(await placesOf(id), []);
  await run(shop, () => {});
  assert.deepEqual(await placesOf(id), ["shop"]);
});

testWith(ORMS, "join() works with a transaction that has no callback", async ({ ledger, shop }, id, db) => {
  for (const [commits, keeps] of [[false, true], [false, false], [true, false]]) {
    const runner = ledger.createQueryRunner?.();
    const outer = runner ? await runner.startTransaction().then(() => runner.manager) : await ledger.transaction();
    await save(outer, id);
    await db.join(outer, shop, (inner) => (keeps ? sql(inner, "INSERT INTO trial_myisam VALUES (1)") : save(inner, id)));
    const verb = commits ? "commit" : "rollback";
    const end = runner ? runner[`${verb}Transaction`]() : outer[verb]();
    await (keeps ? assert.rejects(end, { name: "Mixed" }) : end);
    await runner?.release();
    assert.deepEqual(await placesOf(id), commits ? ["ledger", "shop"] : []);
  }
});

testWith(ORMS, "an inner transaction commits alone only in outside()", async ({ ledger, shop }, id, db) => {
  const work = () => shop.transaction((inner) => save(inner, id));
  const unmanaged = () => shop.createQueryRunner?.().startTransaction() ?? shop.transaction();
  for (const inner of [work, unmanaged]) {
    await assert.rejects(ledger.transaction(() => inner().catch(() => {})), /outside\(\)/);
    await assert.rejects(db.atomic({ ledger, shop }, () => inner().catch(() => {})), /outside\(\)/);
  }
  await assert.rejects(ledger.transaction(() => outside(work).then(() => Promise.reject(failure))), failure);
  assert.deepEqual(await placesOf(id), ["shop"]);
});

testWith([...ORMS, "knex"], "a snapshot refuses other reads", async ({ ledger, shop, depot }, id, db) => {
  const read = (source) => (source.raw ? source.raw(find(id)) : source.query(`/* */ (${find(id)})`));
  let late, end;
  await db.snapshot({ ledger, shop }, async (connections) => {
    for (const [name, source] of Object.entries({ ledger, shop })) {
      await source.transaction((handle) => save(handle, id));
      assert.deepEqual(await sql(connections[name], find(id)), []);
      await assert.rejects(read(source), /would not see the snapshot/);
      await assert.rejects(inTimer(() => read(source).then()), /would not see the snapshot/);
      await assert.rejects(source.transaction((handle) => sql(handle, find(id))), /would not see the snapshot/);
      assert.equal((await db.atomic({ [name]: source }, (own) => sql(own[name], find(id)))).length, 1);
    }
    await read(depot);
    late = new Promise((resolve) => (end = resolve)).then(() => read(shop));
  });
  end();
  await late;
});

testWith(["sequelize"], "CLS supplies each instance's transaction of a block", ({ ledger, shop }, id, db) =>
  withNamespace(async () => {
    const strangers = await open("sequelize");
    const work = async (name) => {
      await ledger.models.note.create({ id: name });
      await shop.models.note.findOrCreate({ where: { id: name } });
      await strangers.depot.models.note.findOrCreate({ where: { id: name } });
      await outside(() => shop.models.note.create({ id: `${name}-audit` }));
    };
    try {
      await assert.rejects(db.atomic({ ledger, shop }, () => work(id).then(() => Promise.reject(failure))), failure);
      await db.atomic({ ledger, shop }, () => work(`${id}-2`));
    } finally {
      await close(strangers);
    }
    assert.deepEqual([await placesOf(id), await placesOf(`${id}-2`)], [["depot"], NAMES]);
    assert.deepEqual(await placesOf(`${id}-audit`), ["shop"]);
    await db.snapshot({ ledger, shop }, async () => {
      await save(observers.ledger, id);
      await save(observers.shop, id);
      assert.deepEqual([await ledger.models.note.findByPk(id), await shop.models.note.findByPk(id)], [null, null]);
    });
  }),
);

testWith(["sequelize"], "CLS supplies no transaction to an inner hook after the commit", ({ ledger, shop }, id, db) =>
  withNamespace(async () => {
    const inner = (transaction) => transaction.afterCommit(() => shop.models.note.create({ id }));
    await ledger.transaction((outer) => db.join(outer, shop, inner));
    assert.deepEqual(await placesOf(id), ["shop"]);
  }),
);

const SETTINGS =
  "SELECT current_setting('search_path') AS path, current_user AS role, current_setting('TimeZone') AS zone, " +
  "coalesce(current_setting('my.tenant', true), '') AS tenant";
const FIRST_TRANSACTIONS = [
  [[`SET LOCAL search_path = north; /* ; */ set local "my".Tenant TO 'a;b'`]],
  [[`SET LOCAL SCHEMA 'north'; SET LOCAL TIME ZONE 'Asia/Tokyo'; SET LOCAL ROLE "trial's tenant"`]],
  [["SELECT pg_catalog.set_config('my.tenant', concat('a', ','), true), 'set_config(x, y, true)'"]],
  [["SELECT set_config($2::text, $1, $3)", ["north", "search_path", true]]],
  [["DO $$ BEGIN SET LOCAL my.tenant = 'north'; END $$"]],
  [["SET my.tenant = 'kept'"], ["SET LOCAL my.tenant = 'a'"], ["SET LOCAL my.tenant = 'b'"]],
  [["SET LOCAL my.tenant = 'a'"], ["SELECT set_config('my.tenant', 'kept', false)"]],
  [["SET LOCAL my.tenant = 'a'"], ["SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"]],
];

testWith(ORMS, "a local setting ends with its inner transaction", async ({ ledger, shop }, id, db) => {
  const send = (transaction, text, bind) =>
    transaction.sequelize ? ledger.query(text, { transaction, bind }) : transaction.query(text, bind);
  const observe = async (inner, statements) => [
    await inner(async (handle) => {
      for (const statement of statements) await send(handle, ...statement);
      return db.join(handle, ledger, (same) => sql(same, SETTINGS));
    }),
    await inner((handle) => Promise.all([sql(handle, SETTINGS), sql(handle, SETTINGS), sql(handle, "RESET my.tenant")])),
  ];
  const alone = (work) => ledger.transaction(work);
  for (const statements of FIRST_TRANSACTIONS) {
    const separate = await observe(alone, statements);
    assert.deepEqual(await shop.transaction((outer) => observe((work) => db.join(outer, ledger, work), statements)), separate);
  }
  await db.atomic({ ledger, shop }, async (connections, txn) => {
    await sql(connections.ledger, "SET LOCAL my.tenant = 'block'");
    await db.join(txn, ledger, (handle) => sql(handle, "SET LOCAL my.tenant = 'inner'"));
    assert.equal((await sql(connections.ledger, SETTINGS))[0].tenant, "block");
  });
});

testWith(ORMS, "a local setting that would reach another inner transaction is refused", async ({ ledger, shop }, id, db) => {
  const inner = (outer, statement) => db.join(outer, ledger, (handle) => sql(handle, statement).then(() => save(handle, id)));
  const unknown = (outer) => inner(outer, "SELECT set_config('my.' || 'tenant', 'north', true)");
  const later = (outer) => db.join(outer, ledger, (handle) => sql(handle, "SELECT 1")).catch(() => {});
  await assert.rejects(shop.transaction((outer) => unknown(outer).then(() => later(outer))), /cannot restore/);
  const together = (outer) => Promise.all([inner(outer, "SET LOCAL my.tenant = 'a'"), later(outer)]);
  await assert.rejects(shop.transaction(together), /one after/);
  assert.deepEqual(await placesOf(id), []);
  await shop.transaction(unknown);
  assert.deepEqual(await placesOf(id), ["ledger"]);
});

testWith(ORMS, "concurrent inner transactions can make the same local settings", async ({ ledger, shop }, _, db) => {
  const tenantOf = async (handle) => (await sql(handle, SETTINGS))[0].tenant;
  const inner = (outer) => (value) =>
    db.join(outer, ledger, async (handle) => {
      await sql(handle, "SET LOCAL lock_timeout = '9s'");
      await sql(handle, `SELECT set_config('my.tenant', ${value}, true)`);
      return tenantOf(handle);
    });
  const run = (...values) =>
    shop.transaction(async (outer) => [...(await Promise.all(values.map(inner(outer)))), await db.join(outer, ledger, tenantOf)]);
  assert.deepEqual(await run("'a'", "'a'"), ["a", "a", ""]);
  await assert.rejects(run("'a'", "'A'"), /one after/);
  await assert.rejects(run("random()::text", "random()::text"), /one after/);
});

testWith(["sequelize"], "findOrCreate can be prepared in PostgreSQL, also after a conflict", async ({ ledger, shop }, id, db) => {
  const results = await ledger.transaction(async (transaction) => {
    await db.join(transaction, shop, (inner) => save(inner, id));
    const ids = [id, id, `${id} '$1 $$ ("\\`];
    const found = await Promise.all(ids.map((id) => ledger.models.note.findOrCreate({ where: { id }, transaction })));
    assert.deepEqual(found.map(([note]) => note.id), ids);
    return found.map(([, isNew]) => isNew);
  });
  assert.deepEqual([results, await placesOf(id)], [[true, false, true], ["ledger", "shop"]]);
});

testWith(ORMS, "a transaction is refused if the adapter's hook has no effect", async ({ ledger, shop }, id, db) => {
  const { createQueryRunner } = shop;
  if (createQueryRunner) {
    shop.createQueryRunner = Object.getPrototypeOf(shop).createQueryRunner;
  } else {
    shop.getQueryInterface().queryGenerator.startTransactionQuery = () => "SET autocommit = 0";
  }
  const inner = () => shop.transaction((handle) => save(handle, id));
  await assert.rejects(inner(), /could not take over/);
  if (!createQueryRunner) await assert.rejects(db.atomic({ ledger, shop }, inner), /could not take over/);
  assert.deepEqual(await placesOf(id), []);
});

// This test comes last, because the library patches TypeORM's prototypes.
testWith(["typeorm03"], "a method of typeorm-transactional can add a database, and is refused inside a block", async (sources, id, db) => {
  const [{ ledger, shop }, { default: library }] = [sources, await import("typeorm-transactional")];
  library.initializeTransactionalContext({ storageDriver: library.StorageDriver.ASYNC_LOCAL_STORAGE });
  library.addTransactionalDataSource(shop);
  const events = [];
  let completed;
  const transfer = (end) =>
    library.runInTransaction(async () => {
      library.runOnTransactionCommit(() => events.push("commit"));
      library.runOnTransactionRollback(() => events.push("rollback"));
      completed = new Promise(library.runOnTransactionComplete);
      await library.runInTransaction(() => save(shop.manager, id));
      await db.join(shop.manager, ledger, (manager) => save(manager, id)).then(end);
    });
  await assert.rejects(ledger.transaction(() => transfer()), /outside\(\)/);
  await assert.rejects(transfer(() => Promise.reject(failure)), failure);
  assert.deepEqual([Boolean(await completed), events.splice(0), await placesOf(id)], [true, ["rollback"], []]);
  await transfer();
  assert.deepEqual([await completed, events, await placesOf(id)], [undefined, ["commit"], ["ledger", "shop"]]);
});
