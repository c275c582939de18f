// Tests how blocks get on with the rest of their process: hooks, cancellation, a full thread pool, and bundles.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { createServer, request } from "node:http";
import { test } from "node:test";

import * as assent from "assent-client";
import * as service from "assent-client/service";

import * as harness from "./harness.mjs";

const { KINDS, NAMES, PATIENT_MS, close, db, insert, intercept, newClient, open, sql, writeEverywhere } = harness;
const own = new Error("the application's own error");
const LIMIT = { timeout: PATIENT_MS };

/** @param {string} kind @param {(sources: object) => Promise<unknown>} body */
async function withSources(kind, body) {
  const sources = await open(kind);
  await body(sources).finally(() => (intercept(), close(sources)));
}

/** @param {object} source @param {string} id */
async function has(source, id) {
  return (await sql(source, `SELECT id FROM item WHERE id = '${id}'`)).length === 1;
}

test("hooks run once and in order, after the commit and outside the block", LIMIT, () =>
  withSources("pools", async (sources) => {
    const [id, heard, warning] = [randomUUID(), [], harness.nextWarning()];
    const txn = await db.atomic(sources, async (connections, txn) => {
      txn.afterCommit(async () => heard.push(await has(sources.shop, id)));
      txn.afterCommit(() => Promise.reject(own));
      txn.afterCommit(() => db.atomic(sources, () => heard.push("another block")));
      await writeEverywhere(id)(connections, txn);
      assert.deepEqual(heard, []);
      return txn;
    });
    assert.deepEqual(heard, [true, "another block"]);
    assert.equal((await warning).cause, own);
    assert.throws(() => txn.afterCommit(() => {}), /has ended/);
  }),
);

test("a hook does not rule out a one-phase commit", LIMIT, () =>
  withSources("pools", async ({ ledger }) => {
    const heard = [];
    const client = new assent.Client(process.env.GATEWAY, { onePhase: true });
    intercept((text, perform) => (heard.push(...(text.match(/^(PUT|COMMIT)/g) ?? [])), perform()));
    await client.atomic({ ledger }, (_, txn) => txn.afterCommit(() => heard.push("hook")));
    assert.deepEqual(heard, ["COMMIT", "hook"]);
  }),
);

test("no hook runs after a rollback, an abort or an unknown outcome", LIMIT, () =>
  withSources("pools", async (sources) => {
    let calls = 0;
    const block = (work) => (connections, txn) => (txn.afterCommit(() => calls++), work(connections, txn));
    await assert.rejects(
      db.atomic(
        sources,
        block(() => Promise.reject(own)),
      ),
      own,
    );
    await assert.rejects(
      db.atomic(
        sources,
        block((_, txn) => void txn.check("dc1/none", { exists: true })),
      ),
      assent.Aborted,
    );
    intercept((text, perform) => (text === "COMMIT" ? perform().then(() => Promise.reject(own)) : perform()));
    await assert.rejects(
      newClient(true).atomic(
        { ledger: sources.ledger },
        block(() => {}),
      ),
      assent.Unknown,
    );
    assert.equal(calls, 0);
  }),
);

for (const kind of ["knex", "typeorm", "sequelize"]) {
  test(`${kind}: the rollback of a savepoint drops its hooks`, LIMIT, () =>
    withSources(kind, async (sources) => {
      const heard = [];
      const inner = (handle, work) =>
        handle.sequelize ? handle.sequelize.transaction({ transaction: handle }, work) : handle.transaction(work);
      await db.atomic(sources, ({ ledger }, txn) =>
        inner(ledger, async (outer) => {
          const failing = async () => (txn.afterCommit(() => heard.push("undone")), Promise.reject(own));
          await assert.rejects(inner(outer, failing), own);
          txn.afterCommit(() => heard.push("kept"));
        }),
      );
      assert.deepEqual(heard, ["kept"]);
    }),
  );
}

for (const kind of ["typeorm", "sequelize"]) {
  test(`${kind}: an adopted transaction runs its hooks after it has released its connection`, LIMIT, () =>
    withSources(kind, async (sources) => {
      const [client, heard] = [newClient(true), []];
      client.adopt(sources);
      const register = (handle) =>
        client.txnOf(handle).afterCommit(() => sources.ledger.query("SELECT 1").then(() => heard.push(1)));
      await assert.rejects(
        sources.ledger.transaction(async (handle) => (register(handle), Promise.reject(own))),
        own,
      );
      await sources.ledger.transaction(async (handle) => register(handle));
      assert.deepEqual(heard, [1]);
    }),
  );
}

for (const kind of [...KINDS, "typeorm", "sequelize"]) {
  for (const name of NAMES) {
    test(`${kind}: a block that is cancelled while it waits for a lock in ${name} releases its own`, LIMIT, () =>
      withSources(kind, async (sources) => {
        const [id, holder, controller] = [randomUUID(), await harness.lockBob(name), new AbortController()];
        async function block(connections) {
          for (const connection of Object.values(connections)) await insert(connection, id);
          setTimeout(() => controller.abort(own), 50);
          await sql(connections[name], "UPDATE account SET balance = balance WHERE name = 'bob'");
        }
        await assert.rejects(db.atomic(sources, block, { signal: controller.signal }), own);
        await withSources("pools", (others) => db.atomic(others, writeEverywhere(id)));
        await holder.end();
      }),
    );
  }
}

test("a block that is cancelled while it waits for a pool returns that connection later", LIMIT, () =>
  withSources("pools", async (sources) => {
    const taken = await sources.shop.getConnection();
    for (const [named, block] of [[{ shop: sources.shop }, assert.fail], [sources, writeEverywhere(randomUUID())]])
      await assert.rejects(db.atomic(named, block, { signal: AbortSignal.timeout(200) }), { name: "TimeoutError" });
    taken.release();
    await db.atomic(sources, writeEverywhere(randomUUID()));
  }),
);

test("retry code for node-postgres recognizes a serialization failure at the prepare", LIMIT, () =>
  withSources("pools", async (sources) => {
    const remove = await harness.plantConflicts();
    const block = ({ ledger }) => sql(ledger, "INSERT INTO account VALUES ('conflict?', 0)");
    await assert
      .rejects(db.atomic(sources, block), { code: "40001" })
      .finally(remove);
  }),
);

test("a commit does not wait for libuv's threads", LIMIT, () =>
  withSources("pools", async (sources) => {
    // This proxy closes each connection, so that every request looks up the host name.
    const proxy = createServer((incoming, outgoing) => {
      const forward = request(process.env.GATEWAY + incoming.url, {
        method: incoming.method,
        headers: incoming.headers,
      });
      incoming.pipe(forward).on("response", (answer) => {
        answer.pipe(outgoing.writeHead(answer.statusCode, { ...answer.headers, connection: "close" }));
      });
    });
    await new Promise((resolve) => proxy.listen(0, "localhost", resolve));
    const client = new assent.Client(`http://localhost:${proxy.address().port}`, { timeoutMs: PATIENT_MS / 2 });
    await client.atomic(sources, writeEverywhere(randomUUID()));
    // Each thread waits in read() until the pipe has data.
    const path = `${process.env.WORK}/pipe-${randomUUID()}`;
    execFileSync("mkfifo", [path]);
    const [pipe, threads] = [fs.openSync(path, "r+"), Number(process.env.UV_THREADPOOL_SIZE ?? 4)];
    for (let n = 0; n < threads; n++) fs.read(pipe, Buffer.alloc(1), () => {});
    await client.atomic(sources, writeEverywhere(randomUUID())).finally(() => {
      fs.writeSync(pipe, Buffer.alloc(threads));
      proxy.close();
    });
  }),
);

test("all copies of one version share their classes and their state", LIMIT, () =>
  withSources("pools", async (sources) => {
    const copy = await harness.anotherCopy();
    for (const [name, value] of Object.entries(assent)) assert.equal(copy[name], value, name);
    assert.equal((await harness.anotherCopy("service/index.js")).Refusal, service.Refusal);
    const other = new copy.Client(process.env.GATEWAY);
    await assert.rejects(
      db.atomic(sources, () => other.atomic(sources, assert.fail)),
      /inner block would run outside/,
    );
    const { version } = JSON.parse(fs.readFileSync("node_modules/assent-client/package.json"));
    assert.ok(Symbol.for(`assent-client ${version} index`) in globalThis, `set VERSION in src/copies.js to ${version}`);
  }),
);
