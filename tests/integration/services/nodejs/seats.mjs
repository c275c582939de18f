// Serves the seat service that seat_cases.py describes on each database: with node:http on a port, and Express on the next.
//
//     node seats.mjs PORT
import { Refusal, Service, readSecrets } from "assent-client/service";
import express from "express";
import mysql from "mysql2";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout } from "node:timers/promises";
import pg from "pg";

const { WORK } = process.env;
const login = { user: "app", password: "sesame", database: "bank" };
// The pools are small, so that a connection which is not released makes a test fail.
const pools = {
  ledger: new pg.Pool({ ...login, host: `${WORK}/ledger`, max: 4 }),
  shop: mysql.createPool({ ...login, socketPath: `${WORK}/shop/socket`, connectionLimit: 4 }),
  depot: mysql.createPool({ ...login, socketPath: `${WORK}/depot/socket`, connectionLimit: 4 }).promise(),
};
const deadlocked = new Set();

async function injectFault(tx, call) {
  const fault = call.payload.faults?.[call.step];
  if (fault === "pause" || fault === "refuse") await setTimeout(20);
  if (fault === "refuse") throw new Refusal("no seats\r\nto Zürich");
  if (fault === "raise") throw new Error("a private detail");
  if (fault === "roll back") await tx.query("ROLLBACK");
  if (fault === "ignore an error") await tx.query("SELECT 1 / 0").catch(() => {});
  if (fault === "disconnect") {
    const ended = new Promise((resolve) => tx.once("end", resolve));
    await tx.query("SELECT pg_terminate_backend(pg_backend_pid())").catch(() => ended);
  }
  if (fault === "deadlock once" && !deadlocked.has(call.id)) {
    deadlocked.add(call.id);
    const signal = "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213";
    await tx.query(tx.execute ? signal : "DO $$ BEGIN RAISE deadlock_detected; END $$");
  }
}

async function move(tx, call, source, target) {
  const seats = Number(call.payload.seats);
  await tx.query(`UPDATE seat SET ${source} = ${source} - ${seats}, ${target} = ${target} + ${seats}`);
  await injectFault(tx, call);
}

const functions = {
  async prepare(tx, call) {
    await move(tx, call, "available", "reserved");
    const { note, result_length } = call.payload;
    return result_length === undefined ? { ticket: randomUUID(), note } : "x".repeat(result_length) || undefined;
  },
  commit: (tx, call) => move(tx, call, "reserved", "sold"),
  abort: (tx, call) => move(tx, call, "reserved", "available"),
};

const routes = {};
const app = express();

async function addRoutes(base, pool, options) {
  const service = new Service(pool, { secrets: readSecrets(`${WORK}/secrets`), ...functions, ...options });
  await service.createTable();
  let connections = 0;
  pool.on("acquire", () => connections++);
  const json = (get) => async (_, response) => response.end(JSON.stringify(await get()));
  routes[`${base}/assent`] = service.handler;
  routes[`${base}/connections`] = json(() => connections);
  routes[`${base}/purge`] = json(() => service.purge());
  routes[`${base}/state`] = json(async () => {
    const result = await (pool.promise?.() ?? pool).query("SELECT available, reserved, sold FROM seat");
    return (result.rows ?? result[0])[0];
  });
}

for (const [name, pool] of Object.entries(pools)) {
  await addRoutes(`/${name}`, pool);
  await addRoutes(`/${name}/forever`, pool, { retentionMs: 365 * 24 * 3600 * 1000 });
}
for (const [path, handler] of Object.entries(routes)) app.all(path, handler);
app.post("/raw", express.raw({ type: "application/json" }), routes["/shop/assent"]);
app.post("/parsed", express.json(), routes["/shop/assent"]);

const port = Number(process.argv[2]);
const plain = createServer((request, response) => routes[request.url](request, response));
await once(plain.listen(port, "127.0.0.1"), "listening");
await once(app.listen(port + 1, "127.0.0.1"), "listening");
console.log("listening");
