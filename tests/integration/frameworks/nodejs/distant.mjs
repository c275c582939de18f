// Tests the requests that the package saves in a distant database. KINDS lists the drivers or libraries.
import assert from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { PATIENT_MS, close, newClient, open, settings, sql } from "./harness.mjs";
import { LIBRARIES } from "./libraries.mjs";

const observers = await open("pools");
after(() => close(observers));

/** It replaces the gateway's judgement. */
let isDistant;
/** The number of commit requests since the warm-up. */
let commits;
const realFetch = globalThis.fetch;
globalThis.fetch = async (url, init) => {
  commits += Number(init.method === "PUT");
  const response = await realFetch(url, init);
  const adapt = (key, value) => (key === "distant" ? isDistant : value);
  return new Response(JSON.stringify(await response.json(), adapt), response);
};

/** Relays connections to a database. It notes and can alter the requests, and can hold back the responses. */
async function relayTo(name) {
  const { host, socketPath = `${host}/.s.PGSQL.5432` } = settings(name);
  const relay = { requests: [], alter: (text) => text, isHolding: () => false, held: [] };
  relay.release = () => relay.isHolding() || relay.held.splice(0).forEach((send) => send());
  relay.saw = (text) => relay.requests.some((request) => request.includes(text));
  const listener = createServer({ noDelay: true }, (client) => {
    const server = connect(socketPath);
    client.on("data", (data) => {
      relay.requests.push(data.toString("latin1"));
      server.write(relay.alter(relay.requests.at(-1)), "latin1");
      relay.release();
    });
    server.on("data", (data) => (relay.held.push(() => client.write(data)), relay.release()));
    for (const [one, other] of [[client, server], [server, client]]) one.on("error", () => {}).on("close", () => other.end());
  });
  await once(listener.listen(0, "127.0.0.1").unref(), "listening");
  return Object.assign(relay, { address: { host: "127.0.0.1", port: listener.address().port, socketPath: undefined } });
}

const add = (handle, name) => sql(handle, `INSERT INTO account VALUES ('${name}', 0)`);
const transfer = (id) => ({ ledger, shop }) => add(ledger, id).then(() => add(shop, id));

async function assertStored(id, ...expected) {
  for (const name of ["ledger", "shop"]) {
    const rows = await sql(observers[name], `SELECT 1 FROM account WHERE name = '${id}'`);
    assert.equal(rows.length, Number(expected.includes(name)), name);
  }
}

function each(title, body, { only = /./, distant = true } = {}) {
  const kinds = process.env.KINDS.split(" ").filter((kind) => only.test(kind));
  for (const kind of kinds) {
    test(`${kind}: ${title}`, { timeout: PATIENT_MS }, async (t) => {
      isDistant = distant;
      const relays = { ledger: await relayTo("ledger"), shop: await relayTo("shop") };
      const sources = await open(kind, (name) => relays[name]?.address);
      const db = newClient();
      const block = (work, options, how = "atomic") => db[how]({ ledger: sources.ledger, shop: sources.shop }, work, options);
      t.after(() => {
        for (const relay of Object.values(relays)) Object.assign(relay, { isHolding: () => false }).release();
        return close(sources);
      });
      await block(transfer(randomUUID()));
      [commits, relays.ledger.requests, relays.shop.requests] = [0, [], []];
      await body({ t, relays, sources, block, id: randomUUID() });
    });
  }
}

each("the first statement in PostgreSQL does not wait for BEGIN", async ({ relays: { ledger }, block, id }) => {
  ledger.isHolding = () => !ledger.saw(id);
  await block(transfer(id));
  await assertStored(id, "ledger", "shop");
});

/** Makes BEGIN fail only after the statements that follow it have been sent. */
async function failBegin({ relays: { ledger }, block, id }, insert) {
  ledger.alter = (text) => text.replace("BEGIN", "BEGUN");
  ledger.isHolding = () => !ledger.saw(id);
  const work = async (all) => {
    await Promise.allSettled([insert(all.ledger), insert(all.ledger)]);
    await add(all.shop, id);
  };
  await assert.rejects(block(work), (error) => !["Mixed", "Unknown"].includes(error.name));
  ledger.alter = (text) => text;
  await block(transfer(randomUUID()));
  await assertStored(id);
}

each("no statement runs if BEGIN fails", (tools) => failBegin(tools, (ledger) => add(ledger, tools.id)));

each("no statement with parameters runs if BEGIN fails", (tools) =>
  failBegin(tools, (ledger) =>
    ledger.account
      ? LIBRARIES.prisma.create(ledger, tools.id)
      : ledger.query("INSERT INTO account VALUES ($1, 0)", [tools.id]),
  ), { only: /pools|prisma/ });

each("a failed first statement keeps its error, and aborts the block", async ({ block, id }) => {
  for (const query of ["SELECT FROM FROM", { name: "bad", text: "SELECT FROM FROM" }]) {
    const work = async ({ ledger, shop }) => {
      await assert.rejects(ledger.query(query), { code: "42601", position: "13" });
      await assert.rejects(ledger.query(query), { code: "42601" });
      await assert.rejects(add(ledger, id), { code: "25P02" });
      await add(shop, id);
    };
    await assert.rejects(block(work), (error) => error.name === "Aborted" || error.code === "42601");
  }
  assert.equal(commits, 0);
  await assertStored(id);
}, { only: /pools/ });

each("the databases begin at the same time", async ({ relays: { ledger, shop }, block, id }) => {
  // The ORM sets the isolation level, and waits for the answer of PostgreSQL.
  ledger.isHolding = () => !shop.saw("XA START");
  shop.alter = (text) => (ledger.release(), text);
  await block(transfer(id), { isolationLevel: "serializable" });
}, { only: /typeorm|sequelize/ });

each("MariaDB sets the isolation level and counts the writes as it begins", async ({ relays, block, id }) => {
  const work = async ({ ledger, shop }) => {
    await sql(shop, "SELECT count(*) FROM account");
    assert.equal(relays.shop.requests.filter((request) => /XA|SET|SHOW/.test(request)).length, 1);
    await assert.rejects(sql(observers.shop, "SELECT * FROM account FOR UPDATE NOWAIT"), /lock/i);
    await add(ledger, id);
  };
  await block(work, { isolationLevel: "serializable" });
  assert.equal(commits, 0);
  await block(({ ledger, shop }) => sql(shop, `/**/ INSERT INTO account VALUES ('${id}', 0)`).then(() => add(ledger, `${id}.`)));
  assert.equal(commits, 1);
}, { only: /pools|knex|prisma|drizzle|kysely/ });

each("the isolation level of a branch does not outlast it in MariaDB", async ({ block, id }) => {
  await block(transfer(id), { isolationLevel: "serializable" });
  await block(async ({ shop }) => {
    await sql(shop, "SELECT count(*) FROM account");
    await assert.doesNotReject(sql(observers.shop, "SELECT * FROM account FOR UPDATE NOWAIT"));
  });
}, { only: /pools/ });

each("a statement that the block did not await stops the commit request", async ({ block, id }) => {
  const forgotten = (ledger) => sql(ledger, "SELECT 1").then(() => add(ledger, id));
  const work = ({ ledger, shop }) => add(shop, id).then(() => void forgotten(ledger).catch(() => {}));
  await assert.rejects(block(work), /has ended/);
  await assertStored(id);
}, { only: /pools|knex/ });

each("nothing overlaps unless the gateway calls the database distant", async ({ relays: { ledger }, block, id }) => {
  ledger.isHolding = () => ledger.saw("PREPARE");
  const committed = block(transfer(id));
  do await sleep(100);
  while (ledger.held.length === 0);
  assert.equal(commits, 0);
  Object.assign(ledger, { isHolding: () => false }).release();
  await committed;
}, { only: /pools/, distant: false });

/** Returns a block's options. Only the package's wait is short, so that the branch cannot expire on a slow machine. */
function withShortWait(t) {
  const withinMs = 599_000;
  const init = (_id, type, _trigger, timer) => {
    if (type === "Timeout" && timer._idleTimeout === withinMs) setTimeout(() => timer._onTimeout?.(), 200);
  };
  const hook = createHook({ init }).enable();
  t.after(() => hook.disable());
  return { withinMs };
}

for (const name of ["ledger", "shop"]) {
  each(`a block commits although ${name} never answers its prepare`, async ({ t, relays, block, id }) => {
    relays[name].isHolding = () => relays[name].saw("PREPARE");
    await block(transfer(id), withShortWait(t));
    await assertStored(id, "ledger", "shop");
    Object.assign(relays[name], { isHolding: () => false, held: [] });
    await block(transfer(randomUUID()));
  });

  each(`a block aborts if ${name} never receives its prepare`, async ({ t, relays, block, id }) => {
    relays[name].alter = (text) => (relays[name].saw("PREPARE") ? "" : text);
    await assert.rejects(block(transfer(id), withShortWait(t)), { name: "Aborted" });
    await assertStored(id);
    relays[name].alter = (text) => text;
    await block(transfer(id));
  }, { only: /pools|prisma/ });
}

each("after a late prepare, the next attempt prepares before its commit request", async ({ t, relays: { ledger }, block, id }) => {
  ledger.alter = (text) => (ledger.saw("PREPARE") ? "" : text);
  let runs = 0;
  const work = (all) => {
    if (++runs === 2) [commits, ledger.requests, ledger.alter, ledger.isHolding] = [0, [], (text) => text, () => ledger.saw("PREPARE")];
    return transfer(id)(all);
  };
  const committed = block(work, withShortWait(t), "retry");
  do await sleep(100);
  while (ledger.held.length === 0);
  assert.equal(commits, 0);
  Object.assign(ledger, { isHolding: () => false }).release();
  await committed;
}, { only: /pools/ });

each("the savepoint of a write costs no round trip, and still undoes a failure", async ({ relays, block, id }) => {
  const write = (handle, name) => handle.account.createMany({ data: [{ name, balance: 0 }] });
  await block(async (all) => {
    for (const [name, relay] of Object.entries(relays)) {
      relay.isHolding = () => !relay.saw(id) || relay.saw("RELEASE");
      await write(all[name], id);
      Object.assign(relay, { isHolding: () => false }).release();
      await assert.rejects(write(all[name], id), { code: "P2002" });
      await write(all[name], `${id}.`);
    }
  });
  for (const name of [id, `${id}.`]) await assertStored(name, "ledger", "shop");
}, { only: /prisma/ });
