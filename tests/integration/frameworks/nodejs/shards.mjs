// Tests blocks whose pools join at their first statements.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { test } from "node:test";

import mysql from "mysql2";
import pg from "pg";

import { NAMES, PATIENT_MS, close, db, open, settings, sql } from "./harness.mjs";

const LIMIT = { timeout: PATIENT_MS };
const own = new Error("the application's own error");
const insert = (id) => `INSERT INTO trial VALUES ('${id}')`;
const places = async (sources, id) => {
  const found = await Promise.all(NAMES.map((name) => sql(sources[name], `SELECT id FROM trial WHERE id = '${id}'`)));
  return NAMES.filter((_, at) => found[at].length === 1);
};

async function withPools(size, body) {
  const poolFor = (name) =>
    name === "ledger" ? new pg.Pool({ ...settings(name), max: size }) : mysql.createPool({ ...settings(name), connectionLimit: size }).promise();
  const sources = Object.fromEntries(NAMES.map((name) => [name, poolFor(name)]));
  await body(sources).finally(() => close(sources));
}

test("a block does not connect to the 37 shards that it leaves unused", LIMIT, async () => {
  const [sources, id] = [await open("pools"), randomUUID()];
  const stream = () => assert.fail("an unused shard was dialled");
  const unused = Array.from({ length: 37 }, (_, n) => [`unused${n}`, new pg.Pool({ stream })]);
  await db.atomic({ ...Object.fromEntries(unused), ...sources }, async ({ ledger, shop }) => {
    await ledger.query(`INSERT INTO trial VALUES (${ledger.escapeLiteral(id)})`);
    await shop.query(`INSERT INTO trial VALUES (${shop.escape(id)})`);
  });
  assert.deepEqual(await places(sources, id), ["ledger", "shop"]);
  await close(sources);
});

test("concurrent first statements commit in their order, or roll back", LIMIT, () =>
  withPools(1, async (sources) => {
    for (const fails of [false, true]) {
      const id = randomUUID();
      const block = (connections) => {
        const statements = [insert(`${id}-old`), `UPDATE trial SET id = '${id}' WHERE id = '${id}-old'`];
        const sent = Promise.allSettled(NAMES.flatMap((name) => statements.map((each) => connections[name].query(each))));
        if (fails) throw own;
        return sent;
      };
      await (fails ? assert.rejects(db.atomic(sources, block), own) : db.atomic(sources, block));
      assert.deepEqual(await places(sources, id), fails ? [] : NAMES);
    }
  }));

test("callbacks, listeners and streams work before the first statement", LIMIT, () =>
  withPools(1, async (sources) => {
    const [id, notices] = [randomUUID(), []];
    const block = async ({ ledger, shop, depot }) => {
      assert.ok(ledger instanceof pg.Client);
      ledger.on("notice", ({ message }) => notices.push(message));
      await new Promise((resolve) => ledger.query("DO 'BEGIN RAISE NOTICE ''heard''; END'", resolve));
      await once(shop.connection.query(insert(id)), "end");
      // The streams of mysql2 3.0 close before they end, which toArray() takes for an error.
      const rows = [];
      await once(depot.connection.query("SELECT 1 AS n").stream().on("data", rows.push.bind(rows)), "end");
      assert.deepEqual(rows, [{ n: 1 }]);
      throw own;
    };
    await assert.rejects(db.atomic(sources, block), own);
    assert.deepEqual([notices, await places(sources, id)], [["heard"], []]);
  }));

test("a first statement keeps its arguments, and a cursor that is closed at once is not submitted", LIMIT, () =>
  withPools(1, async (sources) => {
    await db.atomic(sources, async ({ ledger, shop }) => {
      ledger.query({ submit: assert.fail, handleError: assert.fail, close() {} }).close();
      const values = [1];
      const first = shop.query("SELECT ? AS n", values);
      values[0] = 2;
      assert.deepEqual((await first)[0], [{ n: 1 }]);
    });
  }));

test("a block that uses no database commits its id, or nothing", LIMIT, () =>
  withPools(1, async (sources) => {
    const id = randomUUID();
    assert.equal(await db.atomic(sources, () => 7), 7);
    await db.atomic(sources, () => {}, { id });
    await assert.rejects(db.atomic(sources, () => {}, { id }), { reason: "ID_REUSED" });
  }));

for (const size of [1, 2]) {
  test(`blocks that enter two pools of size ${size} in opposite orders all commit`, LIMIT, () =>
    withPools(size, ({ ledger, shop }) =>
      Promise.all(
        Array.from({ length: size === 1 ? 4 : 20 }, (_, n) =>
          db[size === 1 ? "retry" : "atomic"]({ ledger, shop }, async (connections) => {
            const order = n % 2 ? ["ledger", "shop"] : ["shop", "ledger"];
            const write = (name) => connections[name].query(insert(randomUUID()));
            await (n % 4 < 2 ? Promise.all(order.map(write)) : write(order[0]).then(() => write(order[1])));
          }),
        ),
      ),
    ));
}

test("blocks that enter their pools in the same order can fill them", LIMIT, () =>
  withPools(4, async ({ ledger, shop }) => {
    const all = Promise.withResolvers();
    let entered = 0;
    const block = async (connections) => {
      await connections.ledger.query("SELECT 1");
      await connections.shop.query("SELECT 1");
      if (++entered === 4) all.resolve();
      await all.promise;
    };
    await Promise.all(Array.from({ length: 4 }, () => db.atomic({ ledger, shop }, block)));
  }));

test("a block can set a type parser and inspect its connection before the first statement", LIMIT, () =>
  withPools(1, (sources) =>
    db.atomic(sources, async ({ ledger, shop }) => {
      assert.deepEqual([shop.constructor.name, shop.config.user], ["PromisePoolConnection", "app"]);
      ledger.setTypeParser(pg.types.builtins.INT8, BigInt);
      assert.deepEqual((await ledger.query("SELECT 7::int8 AS n")).rows, [{ n: 7n }]);
    }),
  ));

test("a block with two pools does not wait for the one that it leaves unused", LIMIT, () =>
  withPools(1, async (sources) => {
    const [{ ledger, shop }, id] = [sources, randomUUID()];
    const taken = await ledger.connect();
    await db.atomic({ ledger, shop }, (connections) => connections.shop.query(insert(id))).finally(() => taken.release());
    assert.deepEqual(await places(sources, id), ["shop"]);
  }));

test("an independent block gets the small pool that the block around it leaves unused", LIMIT, () =>
  withPools(1, async (sources) => {
    const [{ ledger, shop }, id] = [sources, randomUUID()];
    await db.atomic({ ledger, shop }, async (outer) => {
      await outer.ledger.query(insert(id));
      await db.atomic({ ledger, shop }, (inner) => inner.shop.query(insert(id)), { join: false });
    });
    assert.deepEqual(await places(sources, id), ["ledger", "shop"]);
  }));

test("a cycle through pools ends after a short wait, and retry() then takes those pools first", LIMIT, () =>
  withPools(1, async (sources) => {
    const [ids, both] = [[randomUUID(), randomUUID()], Promise.withResolvers()];
    let runs = 0;
    const cross = (id, first, second) =>
      db.retry({ [first]: sources[first] }, async (connections, join) => {
        await connections[first].query(insert(id));
        if (++runs === 2) both.resolve();
        await both.promise;
        await db.atomic(sources, (all) => all[second].query(insert(id)), { join });
      });
    await Promise.all([cross(ids[0], "ledger", "shop"), cross(ids[1], "shop", "ledger")]);
    assert.ok(runs > 2 && runs <= 4);
    for (const id of ids) assert.deepEqual(await places(sources, id), ["ledger", "shop"]);
  }));

test("a cycle through the pools of ORMs ends too", LIMIT, async () => {
  const [sources, ids, both] = [await open("typeorm"), [randomUUID(), randomUUID()], Promise.withResolvers()];
  let runs = 0;
  db.adopt(sources);
  const cross = (id, first, second) =>
    db.retry({ [first]: sources[first] }, async (managers, txn) => {
      await managers[first].query(insert(id));
      if (++runs === 2) both.resolve();
      await both.promise;
      await db.join(txn, sources[second], (manager) => manager.query(insert(id)));
    });
  await Promise.all([cross(ids[0], "ledger", "shop"), cross(ids[1], "shop", "ledger")]);
  await close(sources);
  await withPools(1, async (pools) => {
    for (const id of ids) assert.deepEqual(await places(pools, id), ["ledger", "shop"]);
  });
});
