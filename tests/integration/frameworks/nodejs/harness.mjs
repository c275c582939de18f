// Connections to the test's servers, and wrappers that inject a fault at any statement or HTTP request.
import { AsyncLocalStorage } from "node:async_hooks";
import { cpSync, mkdtempSync } from "node:fs";

import { Client } from "assent-client";
import mysql from "mysql2";
import pg from "pg";

import { LIBRARIES, libraryOf, openLibrary, poolOf } from "./libraries.mjs";

export const NAMES = (process.env.DATABASES || "ledger shop depot").split(" ");
export const PATIENT_MS = 1000 * process.env.DEADLINE;
export const newClient = (onePhase, urls = process.env.GATEWAY, timeLimitMs = undefined) =>
  new Client(urls, { timeoutMs: PATIENT_MS, onePhase, timeLimitMs });
export const db = newClient(false);

export function settings(name) {
  const login = { user: "app", password: "sesame", database: "bank" };
  const directory = `${process.env.WORK}/${name}`;
  if (process.env.TLS_PORT && name !== "shop") login.ssl = { rejectUnauthorized: false };
  if (process.env.TLS_PORT && name === "ledger") return { ...login, host: "127.0.0.1", port: Number(process.env.TLS_PORT) };
  return name === "ledger" ? { ...login, host: directory } : { ...login, socketPath: `${directory}/socket` };
}

async function pgClient(given) {
  const client = new pg.Client(given);
  await client.connect();
  return client;
}

async function dataSource(module, isPostgresql, { user, ...given }) {
  const { DataSource, EntitySchema } = await import(module);
  const entities = [new EntitySchema({ name: "note", columns: { id: { type: String, primary: true } } })];
  return new DataSource({
    type: isPostgresql ? "postgres" : "mysql",
    username: user,
    poolSize: 1,
    entities,
    ...given,
  }).initialize();
}

// Each pool has one connection, so a connection that is not released, or is released in a transaction, fails a test.
const OPENERS = {
  ...Object.fromEntries(Object.keys(LIBRARIES).map((kind) => [kind, openLibrary.bind(null, kind)])),
  pools: (isPostgresql, { poolSize: max = 1, ...given }) =>
    isPostgresql ? new pg.Pool({ ...given, max }) : mysql.createPool({ ...given, connectionLimit: max }).promise(),
  clients(isPostgresql, { ...given }) {
    delete given.poolSize;
    return isPostgresql ? pgClient(given) : mysql.createConnection(given).promise();
  },
  knex: async (isPostgresql, { poolSize = 1, ...connection }) =>
    (await import("knex")).default({
      client: isPostgresql ? "pg" : "mysql2",
      connection,
      pool: { min: 0, max: poolSize },
      log: { warn() {} },
    }),
  typeorm: dataSource.bind(null, "typeorm"),
  typeorm03: dataSource.bind(null, "typeorm03"),
  async sequelize(isPostgresql, { user, socketPath, ssl, poolSize = 1, ...given }) {
    const { Sequelize } = await import("sequelize");
    const server = { dialect: isPostgresql ? "postgres" : "mysql", dialectOptions: { socketPath, ssl } };
    const source = new Sequelize({ ...given, ...server, username: user, pool: { max: poolSize }, logging: false });
    source.define(
      "note",
      { id: { type: Sequelize.STRING, primaryKey: true } },
      { tableName: "note", timestamps: false },
    );
    return source;
  },
};
export const KINDS = ["pools", "clients", "knex"];

/** `changes` returns the settings to replace for a database. */
export async function open(kind, changes = () => ({})) {
  const entry = async (name) => [name, await OPENERS[kind](name === "ledger", { ...settings(name), ...changes(name) })];
  return Object.fromEntries(await Promise.all(NAMES.map(entry)));
}

export async function close(sources) {
  await Promise.all(
    Object.values(sources)
      .map((source) => poolOf.get(source) ?? source)
      .filter((source) => !source.connection?.stream?.destroyed) // In pg 8.7, end() would never resolve.
      .map((source) => (source.end ?? source.close ?? source.destroy).call(source)),
  );
}

/** Returns the rows of a statement, with any driver. */
export async function sql(connection, statement) {
  if (libraryOf(connection)) return libraryOf(connection).sql(connection, statement);
  if (connection.getRepository) return connection.query(statement);
  if (connection.afterCommit) return (await connection.sequelize.query(statement, { transaction: connection }))[0];
  const result = await (connection.raw ? connection.raw(statement) : connection.query(statement));
  return result.rows ?? result[0];
}

/**
 * Until the result is called, PostgreSQL reports a serialization failure for an account whose name ends in "!" at its
 * insertion, and for one whose name ends in "?" at the commit or the prepare.
 */
export async function plantConflicts() {
  const client = await pgClient(settings("ledger"));
  const when = (mark) => `FOR EACH ROW WHEN (NEW.name LIKE '%${mark}') EXECUTE FUNCTION planted_conflict()`;
  await client.query(`DROP FUNCTION IF EXISTS planted_conflict CASCADE;
    CREATE FUNCTION planted_conflict() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE serialization_failure; END';
    CREATE TRIGGER at_once AFTER INSERT ON account ${when("!")};
    CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON account INITIALLY DEFERRED ${when("?")}`);
  return () => client.query("DROP FUNCTION planted_conflict CASCADE").finally(() => client.end());
}

/** Opens a plain connection with a transaction that has locked Bob's account. Ending the connection releases that. */
export async function lockBob(name) {
  const connection = await OPENERS.clients(name === "ledger", settings(name));
  await connection.query("BEGIN");
  await connection.query("SELECT * FROM account WHERE name = 'bob' FOR UPDATE");
  return connection;
}

/** Loads the package again from other files, as a second bundle does. */
export async function anotherCopy(module = "index.js") {
  const copy = mkdtempSync(`${process.env.WORK}/copy-`);
  cpSync("node_modules/assent-client", copy, { recursive: true });
  return import(`${copy}/src/${module}`);
}

/** Resolves to the first warning of Assent that the process emits. */
export function nextWarning() {
  return new Promise((resolve) => {
    const hear = (warning) => warning.name === "AssentWarning" && (process.off("warning", hear), resolve(warning));
    process.on("warning", hear);
  });
}

/** Adds a TypeORM subscriber for one event of the manager's transaction. */
export function subscribe(manager, event, hook) {
  const { subscribers } = manager.dataSource ?? manager.connection;
  subscribers.push({ [event]: ({ queryRunner }) => (queryRunner === manager.queryRunner ? hook() : undefined) });
}

export function afterCommit(handle, hook) {
  return handle.afterCommit ? handle.afterCommit(hook) : subscribe(handle, "afterTransactionCommit", hook);
}

/** Runs the block in an adopted transaction of the first database, which the others join. */
export function nested(sources, block, handles = {}) {
  const name = Object.keys(sources).find((each) => !(each in handles));
  const [outer, next] = [Object.values(handles).at(-1), (handle) => nested(sources, block, { ...handles, [name]: handle })];
  return !name ? block(handles) : outer ? db.join(outer, sources[name], next) : sources[name].transaction(next);
}

/** Runs the work with Sequelize's CLS. */
export async function withNamespace(work) {
  const { Sequelize } = await import("sequelize");
  const storage = new AsyncLocalStorage();
  Sequelize.useCLS({
    bind() {},
    run: (body) => storage.run(new Map(storage.getStore()), body),
    get: (key) => storage.getStore()?.get(key),
    set: (key, value) => storage.getStore().set(key, value),
  });
  await work().finally(() => delete Sequelize._cls);
}

export function insert(connection, id) {
  return connection.raw ? connection("item").insert({ id }) : sql(connection, `INSERT INTO item VALUES ('${id}')`);
}

/** Returns a block that writes the id to every database and to a key. */
export function writeEverywhere(id) {
  return async (connections, txn) => {
    for (const connection of Object.values(connections)) await insert(connection, id);
    txn.put(`dc1/item/${id}`, "");
    return id;
  };
}

let interceptor;

/** Calls around(text, perform, socket) in place of every statement and request. Pass nothing to stop. */
export function intercept(around) {
  interceptor = around;
}

let realFetch = globalThis.fetch;

/** Makes every block request its names, so that its steps do not depend on the machine's speed. */
export function keepNoNames() {
  const original = realFetch;
  realFetch = async (url, init) => {
    const response = await original(url, init);
    if (!["POST", "PUT"].includes(init.method)) return response;
    return new Response((await response.text()).replaceAll('"keep_ms"', '"ignored"'), response);
  };
}

// Only a slow machine sends reports of long blocks, so they do not count as steps.
globalThis.fetch = async (url, init) =>
  interceptor && !url.endsWith("/v1/blocks")
    ? interceptor(`${init.method} ${url}`, () => realFetch(url, init))
    : realFetch(url, init);

function interceptQueries(prototype, socketOf) {
  const query = prototype.query;
  prototype.query = function (...args) {
    const callback = typeof args.at(-1) === "function" ? args.at(-1) : undefined;
    if (!interceptor || args[0].onResult) return query.apply(this, args);
    const perform = () =>
      new Promise((resolve, reject) => {
        const done = (error, result) => (error ? reject(error) : resolve(result));
        query.call(this, ...(callback ? args.slice(0, -1) : args), done);
      });
    const outcome = interceptor(args[0].text ?? args[0].sql ?? args[0], perform, socketOf(this));
    return callback ? void outcome.then((result) => callback(null, result), callback) : outcome;
  };
}

interceptQueries(pg.Client.prototype, (client) => client.connection.stream);
let mysqlPrototype = mysql.Connection.prototype;
while (!Object.hasOwn(mysqlPrototype, "query")) mysqlPrototype = Object.getPrototypeOf(mysqlPrototype);
interceptQueries(mysqlPrototype, (connection) => connection.stream);
