// The JavaScript helper's interface, and the client's call() through a cluster whose service `rooms` is rooms.mjs.
import { Client, Reply } from "assent-client";
import { Service, readSecrets } from "assent-client/service";
import mysql from "mysql2/promise";
import assert from "node:assert/strict";
import { createHmac, randomUUID } from "node:crypto";
import { after, test } from "node:test";
import pg from "pg";

const { DEADLINE, SECOND, GATEWAY, WORK } = process.env;
const db = new Client(GATEWAY, { timeoutMs: 3000 * DEADLINE });
const secrets = readSecrets(`${WORK}/secrets`);
const options = { secrets, prepare() {}, commit() {}, abort() {} };
const shop = mysql.createPool({ user: "app", password: "sesame", database: "bank", socketPath: `${WORK}/shop/socket` });
after(() => shop.end());

async function postAbort(path) {
  const now = Math.floor(Date.now() / 1000);
  const body = JSON.stringify({ step: "abort", id: randomUUID(), service: "rooms", created: now, payload: null });
  const digest = createHmac("sha256", Buffer.from(secrets[0].slice(6), "base64")).update(`a.${now}.${body}`);
  const headers = {
    "content-type": "application/json",
    "webhook-id": "a",
    "webhook-timestamp": now,
    "webhook-signature": `v1,${digest.digest("base64")}`,
  };
  const response = await fetch(SECOND + path, { method: "POST", headers, body });
  return `${response.status} ${await response.text()}`;
}

test("the example of the Standard Webhooks libraries is authentic for five minutes", async (t) => {
  const service = new Service(shop, { ...options, secrets: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw" });
  const headers = {
    "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek",
    "webhook-timestamp": "1614265330",
    "webhook-signature": "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
  };
  let seconds;
  t.mock.method(Date, "now", () => 1000 * (1614265330 + seconds));
  const statuses = [];
  for (seconds of [-301, -300, 300, 301]) {
    statuses.push((await service.handle("POST", headers, Buffer.from('{"test": 2432232314}'))).status);
  }
  assert.deepEqual(statuses, [401, 400, 400, 401]); // The example's body is not a call.
});

test("wrong arguments are rejected", () => {
  assert.throws(() => new Service(new pg.Client(), options), /needs a pool/);
  assert.throws(() => readSecrets(`${WORK}/wide-secrets`), /iconv/);
  assert.throws(() => new Service(shop, { ...options, secrets: undefined }), /at least one/);
  assert.throws(() => new Service(shop, { ...options, secrets: "whsec_c2hvcnQ=" }), /24 to 64 bytes/);
  assert.throws(() => new Service(shop, { ...options, abort: undefined }), /abort must be a function/);
  assert.throws(() => new Service(shop, { ...options, retentionMs: 0 }), /positive/);
  assert.throws(() => new Service(shop, { ...options, retention: 5 }), /unknown option retention/);
});

test("the handler works after express.raw(), and explains why it cannot after express.json()", async () => {
  assert.equal(await postAbort("/raw"), "200 ");
  assert.match(await postAbort("/parsed"), /^500 a body parser has consumed the request/);
});

// The following transactions sell four rooms.

test("a commit returns the reply", async () => {
  const payload = { result: { note: 0.25 } };
  const txn = db.txn().put("dc1/trip", "booked").call("rooms", payload);
  payload.result.note = 100;
  const [nothing, reply] = (await txn.commit()).results;
  assert.ok(reply instanceof Reply);
  assert.deepEqual([nothing, reply.service, reply.json().note], [null, "rooms", 0.25]);
});

test("a reply may be empty", async () => {
  const [reply] = (await db.txn().call("rooms", {}).commit()).results;
  assert.deepEqual([reply.result.length, reply.json()], [0, null]);
});

test("a call commits or aborts with the connections of atomic()", async () => {
  const book = (payload) =>
    db.atomic({ shop }, async ({ shop }, txn) => {
      await shop.query("UPDATE account SET balance = balance - 30 WHERE name = 'alice'");
      return txn.call("rooms", payload);
    });
  const { committed } = await book({ result: "A1" });
  assert.deepEqual(committed.results.map((reply) => reply.json()), ["A1"]);
  const refusal = { name: "Aborted", reason: "SERVICE_REFUSED", message: /rooms: no rooms in Zürich$/ };
  await assert.rejects(book({ refuse: "no rooms in Zürich" }), refusal);
});

test("a failed check or service aborts", async () => {
  const book = (exists) => db.txn().call("rooms", {}).check("dc1/absent", { exists }).commit();
  await book(false);
  await assert.rejects(book(true), { reason: "CHECK_FAILED" });
  await assert.rejects(db.txn().call("rooms", null).commit(), { reason: "SERVICE_FAILED" });
});

test("a client honors Retry-After, and keeps digits", async () => {
  const txn = new Client(process.env.LIMITER, { timeoutMs: 90_000 }).txn().call("rooms", -123456789012345678901234567890n);
  await assert.rejects(txn.commit(), /waited with -123456789012345678901234567890/);
});

test("a client repeats a refused transaction only after a burst", async () => {
  const [patient, hasty] = [90_000, 300].map((timeoutMs) => new Client(process.env.LIMITER, { timeoutMs }));
  const commit = (payload, client = patient) => client.txn().call("rooms", payload).commit();
  const { message } = await commit("sustained").catch((error) => error);
  await assert.rejects(commit("sustained"), { name: "Refused", retryAfter: 1, message }); // It is not sent.
  await assert.rejects(commit("burst"), /waited/);
  await assert.rejects(commit("doubt", hasty), { name: "Unknown" });
});

test("a payload must be JSON", () => {
  const txn = db.txn();
  for (const payload of [undefined, { value: NaN }, { value: Infinity }]) {
    assert.throws(() => txn.call("rooms", payload), TypeError);
  }
  assert.ok(txn.empty);
});
