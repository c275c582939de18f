// Serves the service that helper_cases.py describes on each database: with node:http on a port, and Express on the next.
//
//     node rooms.mjs PORT
import { Refusal, Service, readSecrets } from "assent-client/service";
import express from "express";
import mysql from "mysql2";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout } from "node:timers/promises";
import pg from "pg";

const { WORK } = process.env;
const login = { user: "app", password: "sesame", database: "bank" };
// The pools are small, so that a connection which is not released makes a test fail.
const pools = {
  ledger: new pg.Pool({ ...login, host: `${WORK}/ledger`, max: 5 }),
  shop: mysql.createPool({ ...login, socketPath: `${WORK}/shop/socket`, connectionLimit: 5 }),
  depot: mysql.createPool({ ...login, socketPath: `${WORK}/depot/socket`, connectionLimit: 5 }).promise(),
  missing: new pg.Pool({ ...login, host: `${WORK}/missing` }),
};
const ranOnce = new Set();

const moving = (source, target) => async (tx, { step, id, service, created, payload }) => {
  await tx.query(`UPDATE stock SET ${source} = ${source} - 1, ${target} = ${target} + 1`);
  if (payload.hold) {
    writeFileSync(payload.hold, "");
    while (existsSync(payload.hold)) await setTimeout(5);
  }
  if (payload.ignore) {
    // A connection that ends while the function is running must not end the process.
    const ended = payload.ignore.includes("terminate") && new Promise((resolve) => tx.once("end", resolve));
    await tx.query(payload.ignore).catch(() => ended);
  }
  if (payload.once && !ranOnce.has(id + step)) {
    ranOnce.add(id + step);
    await tx.query(payload.once);
  }
  if (payload.refuse) throw new Refusal(payload.refuse);
  if (payload.fail) throw new Error(payload.fail);
  if (payload.panic) throw payload.panic;
  return payload.echo ? [id, service, created, payload] : payload.result;
};

const options = {
  secrets: readSecrets(`${WORK}/secrets`),
  prepare: moving("available", "reserved"),
  commit: moving("reserved", "sold"),
  abort: moving("reserved", "available"),
};
const json = (get) => async (_, response) => response.end(JSON.stringify(await get()));
const routes = { "/": json(() => "ready") };
const app = express();

for (const [name, pool] of Object.entries(pools)) {
  const service = new Service(pool, options);
  routes[`/${name}/assent`] = service.handler;
  routes[`/${name}/hourly`] = new Service(pool, { ...options, retentionMs: 3600 * 1000 }).handler;
  routes[`/${name}/create`] = json(() => service.createTable());
  routes[`/${name}/purge`] = json(() => service.purge());
  routes[`/${name}/state`] = json(async () => {
    const result = await (pool.promise?.() ?? pool).query("SELECT available, reserved, sold FROM stock");
    return Object.values((result.rows ?? result[0])[0]);
  });
}
for (const [path, handler] of Object.entries(routes)) app.all(path, handler);
app.post("/raw", express.raw({ type: "application/json" }), routes["/shop/assent"]);
app.post("/parsed", express.json(), routes["/shop/assent"]);

const port = Number(process.argv[2]);
await once(app.listen(port + 1, "127.0.0.1"), "listening"); // The test waits only for the first port.
createServer((request, response) => routes[request.url](request, response)).listen(port, "127.0.0.1");
