// The blocks of a test that rolls back.
import assert from "node:assert/strict";
import { test } from "node:test";

import { outside } from "assent-client";
import { rolledBack } from "assent-client/testing";

import { NAMES, PATIENT_MS, close, newClient, open, sql } from "./harness.mjs";
import { libraryOf } from "./libraries.mjs";

const failure = new Error("injected");
const UNDONE = "SELECT id FROM item WHERE id LIKE 'undone-%' ORDER BY id";
const rowsIn = async (handle) => (await (libraryOf(handle)?.rows ?? sql)(handle, UNDONE)).map(({ id }) => id);

for (const [index, kind] of process.env.KINDS.split(" ").entries()) {
  test(`${kind}: the blocks of a test commit and fail one by one, and leave nothing`, { timeout: PATIENT_MS }, async () => {
    const [sources, db] = [await open(kind), newClient(index % 2 === 0)];
    const write = (row, options, then) =>
      db.retry(sources, async (handles, txn) => {
        for (const name of NAMES) await sql(handles[name], `INSERT INTO item VALUES ('undone-${row}')`);
        txn.put(`dc1/item/undone-${row}`, "");
        return then?.(handles, txn);
      }, options);
    const inTest = async (handles) => {
      const hooks = [];
      const hooked = (row, error) => (_, txn) => (txn.afterCommit(() => hooks.push(row)), error ? Promise.reject(error) : row);
      await assert.rejects(write(0, { id: "order-1" }, hooked(0, failure)), failure);
      const [first, second] = await Promise.allSettled([1, 2].map((row) => write(row, { id: "order-1" }, hooked(row))));
      assert.deepEqual([first.value, second.reason?.reason, hooks], [1, "ID_REUSED", [1]]);
      await assert.rejects(write(3, {}, (_, txn) => void (txn.id = "order-1")), { reason: "ID_REUSED" });
      await assert.rejects(write(4, {}, ({ ledger }) => sql(ledger, "SELECT 1 / 0").catch(() => {})));
      await assert.rejects(write(5, {}, (_, join) => write(6, { id: "order-2", join }).catch(() => {})), /cannot have an id/);
      await write(7, { isolationLevel: "serializable" }, (_, join) => write(8, { join }));
      for (const alone of [() => write(9, { join: false }), () => outside(() => write(9))])
        await assert.rejects(alone(), /would really commit/);
      await assert.rejects(write(9, {}, () => write(10)), /option join/);
      for (const name of NAMES) assert.deepEqual(await rowsIn(handles[name]), ["undone-1", "undone-7", "undone-8"]);
      return "result";
    };
    try {
      assert.equal(await rolledBack(db, sources, inTest), "result");
      await assert.rejects(rolledBack(db, sources, (handles) => inTest(handles).then(() => Promise.reject(failure))), failure);
      assert.equal(await db.outcome("order-1"), null);
    } finally {
      await close(sources);
    }
  });
}
