// The installed npm package.
import assert from "node:assert/strict";
import { randomUUID as fresh } from "node:crypto";
import test from "node:test";
import { Aborted, Client, Refused, Unknown, text } from "assent-client";

const options = { timeoutMs: process.env.DEADLINE * 1000 };
const db = new Client(process.env.GATEWAY, options);
const lossy = new Client(process.env.LOSSY, options);

test("keeps bytes and integers whole", async () => {
  const prefix = `dc1/${fresh()}`;
  const key = Uint8Array.from([...Buffer.from(prefix), ...Array(256).keys()]);
  const txn = db.txn().put(key, Buffer.from(key)).add(prefix, 2n ** 63n - 1n, { returns: true }).read(key);
  const first = await txn.put(`${prefix}+ &`, "\ufeffü").commit(`ü /?${prefix}`);
  assert.deepEqual(first.results.map((result) => result && result.text), [null, "9223372036854775807", null, null]);
  assert.equal((await db.get(`${prefix}+ &`)).text, "\ufeffü");
  const entry = await db.get(key, { session: first.session });
  assert.deepEqual([entry.key, entry.value], [key, key]);
  const second = await db.txn().check(key, { version: entry.version }).delete(key).readRange({ prefix: key }).commit();
  assert.deepEqual(second.results[2], { entries: [entry], truncated: false });
  assert.deepEqual([await db.get(key), await db.get(key, { timestamp: first.timestamp })], [null, entry]);
  for (const inexact of [2 ** 53, 0.5, NaN]) assert.throws(() => db.txn().add(prefix, inexact), RangeError);
});

test("scans all pages", async () => {
  const [prefix, txn, seen] = [`dc2/${fresh()}`, db.txn(), []];
  for (let n = 0; n < 1100; n++) txn.put(`${prefix}${1000 + n}`, `${n}`);
  await txn.commit();
  for await (const entry of db.scan({ prefix, descending: true })) seen.unshift(Number(entry.text));
  assert.deepEqual(seen, [...Array(1100).keys()]);
  assert.equal((await db.run((t) => t.scan({ prefix }))).length, 1100);
  await assert.rejects(txn.scan({ prefix }), /read before writing/);
  await assert.rejects(txn.get(`${prefix}1000`), /read before writing/);
});

test("reads one snapshot and loses no update", async () => {
  const keys = [`dc1/${fresh()}`, `dc2/${fresh()}`];
  const increment = async (t) => {
    const [a, b] = await Promise.all(keys.map((key) => t.get(key)));
    assert.equal(a?.text, b?.text);
    for (const key of keys) t.put(key, `${Number(a?.text ?? 0) + 1}`);
  };
  await Promise.all(Array.from({ length: 8 }, () => db.run(increment)));
  assert.equal((await db.get(keys[1])).text, "8");
});

test("tells aborted, refused and unknown apart", async () => {
  const key = fresh();
  await assert.rejects(db.txn().check(key, { atLeast: 1 }).commit(), { name: "Aborted", reason: "CHECK_FAILED" });
  await assert.rejects(db.txn().add(key, -1, { minimum: 0 }).commit(), Refused);
  await assert.rejects(db.txn().add(key, 1).commit({ id: key }), TypeError);
  await assert.rejects(db.watch({ key: "k".repeat(4097) }), Refused);
  assert.deepEqual([await db.outcome(key), await db.cancel(key)], [null, null]);
  await assert.rejects(db.outcome(key), Aborted);
  await assert.rejects(lossy.txn().add(key, 1).commit(`revoked${key}`), Unknown);
  assert.equal((await db.cancel(`revoked${key}`)).id, `revoked${key}`);
});

test("commits once and watches all when answers are lost", async () => {
  const [key, seen, stop] = [fresh(), [], new AbortController()];
  const watch = await lossy.watch({ key, signal: stop.signal });
  for (let n = 0; n < 2; n++) await lossy.txn().add(key, 1).commit();
  await new Client([process.env.LOSSY, process.env.GATEWAY], options).txn().add(key, 1).commit(`revoked${key}`);
  for await (const { changes } of watch) if (seen.push(text(changes[0].value)) === 3) setTimeout(() => stop.abort());
  assert.deepEqual([...seen, (await db.get(key)).text], ["1", "2", "3", "3"]);
});

test("refuses what it would misread", async () => {
  for (const key of [new ArrayBuffer(1), { key: "a" }, Promise.resolve("a")]) await assert.rejects(db.get(key), TypeError);
  await assert.rejects(db.cancel(undefined), TypeError);
  await assert.rejects(db.txn().put("k", "v".repeat(65 << 20)).commit(), { name: "Refused", reason: "TOO_LARGE" });
  assert.throws(() => new Client(process.env.GATEWAY, { timeout: 5 }), /timeoutMs/);
  assert.throws(() => new Client(process.env.GATEWAY.replace("//", "//:secret@")), /token/);
});

test("a flood of commits starts gradually and shares a refusal", async (t) => {
  const refusal = { status: "refused", reason: "OVERLOADED", sustained: true, retry_after: 1 };
  const body = JSON.stringify({ ...refusal, closed: { ms: 3_600_000, op: 0 } });
  const unanswered = [];
  const fake = t.mock.method(globalThis, "fetch", async () => {
    await new Promise((answer) => unanswered.push(answer) >= 300 && unanswered.forEach((each) => each()));
    return new Response(body, { status: 503 });
  });
  const client = new Client("http://gateway.invalid", { timeoutMs: 3_600_000 });
  await Promise.all(Array.from({ length: 2000 }, () => assert.rejects(client.txn().put("k", "v").commit(), Refused)));
  assert.ok(fake.mock.callCount() < 1000);
});
