// Runs a block on the application's own connections, and commits it in all of them or in none.
import { driverOf } from "./drivers.js";
import { Aborted, Mixed, Refused, Unknown } from "./errors.js";
import { Guard } from "./guard.js";
import { Transaction } from "./transaction.js";
import { hex } from "./values.js";

/** @type {WeakMap<object, Map<string, import("./dialects.js").ProbeNeed>>} */
const probeNeeds = new WeakMap();

/** @param {object} client @param {string} database */
function probeNeed(client, database) {
  const needs = probeNeeds.get(client) ?? new Map();
  if (!needs.has(database)) probeNeeds.set(client, needs.set(database, { needed: false, expiry: 0 }));
  return needs.get(database);
}

/**
 * @typedef {object} AtomicOptions
 * @property {string} [id] The idempotency key. If it already has an outcome, the block does not run.
 * @property {number} [withinMs] How long a prepared branch waits for the commit request. The default is 10,000.
 * @property {"read committed" | "repeatable read" | "serializable"} [isolationLevel] The level in every database.
 * @property {AbortSignal} [signal] Rolls the transaction back, unless the commit request has been sent.
 */
/**
 * The object that a block receives for a pool, a connection or a Knex instance.
 * @template S
 * @typedef {S extends {promise(): infer P} ? Pooled<P> : Pooled<S>} Connection
 */
/**
 * @template S
 * @typedef {S extends {getConnection(): Promise<infer C>} ? C
 *   : S extends {totalCount: number, connect: {(): Promise<infer C>, (callback: never): void}} ? C : S} Pooled
 */

const ISOLATION_LEVELS = ["read committed", "repeatable read", "serializable"];

/** @type {WeakSet<object>} The connections on which a block is running. */
const busy = new WeakSet();
/** @type {Promise<any> | undefined} */
let storage;

/** Returns the AsyncLocalStorage that holds the running block's guard. It is loaded late, as browsers have none. */
function runningBlock() {
  const name = "node:async_hooks";
  storage ??= import(/* webpackIgnore: true */ /* @vite-ignore */ name).then((hooks) => new hooks.AsyncLocalStorage());
  return storage;
}

/** @param {string} message */
function invalid(message) {
  return new Refused({ reason: "INVALID", message });
}

/**
 * Rejects as soon as the signal is aborted. The work itself continues.
 * @template T
 * @param {AbortSignal | undefined} signal @param {() => Promise<T>} work @returns {Promise<T>}
 */
function unlessAborted(signal, work) {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal?.reason);
    if (signal?.aborted) return abort();
    signal?.addEventListener("abort", abort);
    work()
      .then(resolve, reject)
      .finally(() => signal?.removeEventListener("abort", abort));
  });
}

/** A lost connection also fails the next statement. Without a listener, its event would end the process. */
function ignoreErrorEvent() {}

/** One database's part of the transaction. */
class Part {
  /** @type {"idle" | "begun" | "preparing"} */ #state = "idle";
  #usable = true;
  /** @type {Promise<void> | undefined} */ #verified;
  /** @type {Mixed | undefined} The outcome unless the transaction commits. */ mixed;

  #noteKeptWrites = () => {
    const message =
      `${this.database}: the block was rolled back, except for any writes to non-transactional tables. ` +
      "Check those tables, and convert them to InnoDB";
    this.mixed = new Mixed({ reason: "NOT_TRANSACTIONAL", message });
  };

  /**
   * @param {string} database @param {import("./dialects.js").Dialect} dialect
   * @param {import("./drivers.js").Session} session @param {import("./values.js").Branch} branch
   */
  constructor(database, dialect, session, branch) {
    if (busy.has(session.connection)) {
      throw invalid(`the connection for ${database} is in use by another atomic() block; pass a pool instead`);
    }
    busy.add(session.connection);
    session.connection.on("error", ignoreErrorEvent);
    this.database = database;
    this.dialect = dialect;
    this.session = session;
    this.branch = branch;
  }

  /** @param {string} [isolationLevel] */
  async begin(isolationLevel) {
    try {
      await this.dialect.begin(this.session.query, this.branch, isolationLevel);
      this.#state = "begun";
    } catch (error) {
      // The caller's own open transaction is left alone. A pool must not keep a connection that has one.
      this.#usable = error instanceof Refused && this.session.release === undefined;
      throw error;
    }
  }

  /** It runs once, because it ends a transaction that has failed. */
  #verify() {
    return (this.#verified ??= this.dialect.verify(this.session.query, this.branch));
  }

  /** @param {string} id @param {import("./dialects.js").ProbeNeed} need */
  async prepare(id, need) {
    const prepare = this.branch.prepare_with_id?.map((each) => each.replace(/\{id\}/g, hex(id))) ?? this.branch.prepare;
    try {
      await this.#verify();
      this.#state = "preparing";
      await this.dialect.prepare(this.session.query, { ...this.branch, prepare }, this.#noteKeptWrites, need);
    } catch (/** @type {any} */ cause) {
      if (cause instanceof Mixed) throw cause;
      const message = `${this.database} could not prepare the transaction: ${cause.message}`;
      const sqlstate = cause.sqlState ?? (cause.severity && cause.code);
      throw new Aborted({ reason: "SQL_FAILED", message, sqlstate }, { cause });
    }
  }

  /** If the rollback fails, the connection is closed, and the participant rolls a prepared branch back. */
  async rollBack() {
    if (this.#state === "idle") return;
    const ended = await this.#verify().catch((error) => error);
    if (ended instanceof Mixed) this.mixed = ended;
    await this.dialect
      .rollBack(this.session.query, this.branch, this.#state === "preparing", this.#noteKeptWrites)
      .catch(() => (this.#usable = false));
  }

  /** @param {{error: unknown}} [failure] */
  close(failure) {
    busy.delete(this.session.connection);
    this.session.settle?.(failure);
    if (!this.#usable) return this.session.discard();
    this.session.connection.off("error", ignoreErrorEvent);
    this.session.release?.();
  }
}

/**
 * Returns the drivers in the order of their names, so that blocks cannot deadlock while they wait for pools.
 * @param {object} sources
 */
function driversOf(sources) {
  const entries = Object.entries(sources ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  if (entries.length === 0 || Array.isArray(sources) || typeof sources !== "object") {
    throw new TypeError("atomic() needs an object that maps the names of databases to connections");
  }
  const drivers = entries.map(([database, source]) => ({ database, ...driverOf(database, source) }));
  if (new Set(drivers.map(({ identity }) => identity)).size < drivers.length) {
    throw invalid("the same connection or pool was given for two databases; pass a separate one for each");
  }
  return drivers;
}

/** @param {AtomicOptions} options */
function checked({ id, withinMs = 10_000, isolationLevel, signal, ...others }) {
  const [unknown] = Object.keys(others);
  if (unknown) throw new TypeError(`unknown option ${unknown}; the options are id, withinMs, isolationLevel and signal`);
  if (!Number.isInteger(withinMs) || withinMs <= 0) throw new TypeError("withinMs must be a positive integer");
  if (isolationLevel !== undefined && !ISOLATION_LEVELS.includes(isolationLevel)) {
    throw new TypeError(`isolationLevel must be one of: ${ISOLATION_LEVELS.join(", ")}`);
  }
  return { id, withinMs, isolationLevel, signal };
}

/**
 * @param {import("./index.js").Client} client @param {ReturnType<typeof driversOf>} drivers
 * @param {string | undefined} id @param {number} withinMs
 */
async function newBranches(client, drivers, id, withinMs) {
  const [earlier, ...branches] = await Promise.all([
    id === undefined ? null : client.outcome(id),
    ...drivers.map(({ database }) => client.newBranch(database, { withinMs })),
  ]);
  if (earlier) {
    const message = "a transaction has already committed under this id, so the block was not run";
    throw new Refused({ reason: "ID_REUSED", message, id, txid: earlier.txid });
  }
  for (const [index, { database, dialect }] of drivers.entries()) {
    if (!dialect.canRun(branches[index])) {
      throw invalid(`${database} is not a ${dialect.server} database; check which connection you pass for it`);
    }
  }
  return branches;
}

/**
 * Implements Client.atomic().
 * @template T
 * @param {import("./index.js").Client} client @param {import("./transport.js").Transport} transport
 * @param {string} idPrefix @param {object} sources
 * @param {(connections: any, txn: Transaction) => T | Promise<T>} block @param {AtomicOptions} options
 * @returns {Promise<T>}
 */
export async function atomic(client, transport, idPrefix, sources, block, options) {
  const { id, withinMs, isolationLevel, signal } = checked(options);
  if (typeof block !== "function") throw new TypeError("the second argument of atomic() must be a function");
  const running = await runningBlock();
  if (running.getStore()?.open) throw running.getStore().forbid("a nested atomic()");
  const drivers = driversOf(sources);

  const guard = new Guard();
  const delivery = { possible: false };
  /** @type {Pick<typeof transport, "pages" | "callId">} */
  const requests = {
    pages: (parameters) => transport.pages(parameters),
    callId: (method, id, body) => transport.callId(method, id, body, delivery),
  };
  const txn = new Transaction(requests, idPrefix);
  txn.id = id ?? txn.id;
  const commit = txn.commit.bind(txn);
  txn.commit = () => Promise.reject(guard.forbid("commit()"));

  /** @type {Part[]} */ const parts = [];
  /** @type {{error: unknown} | undefined} */ let failure;
  try {
    const branches = await unlessAborted(signal, () => newBranches(client, drivers, id, withinMs)).catch(withoutEffect);
    /** @type {Record<string, unknown>} */ const connections = {};
    for (const [index, { database, dialect, open }] of drivers.entries()) {
      const part = new Part(database, dialect, await open(), branches[index]);
      parts.push(part);
      await part.begin(isolationLevel);
      connections[database] = (await part.session.expose(guard)).handle;
    }

    const run = () => running.run(guard, async () => block(connections, txn));
    const result = await unlessAborted(signal, run).finally(() => (guard.open = false));
    if (guard.violation) throw guard.violation;

    const finalId = txn.id; // The block may have chosen it.
    if (typeof finalId !== "string") throw new TypeError("the id must be a string");
    const prepares = parts.map((part) => part.prepare(finalId, probeNeed(client, part.database)));
    for (const prepared of await Promise.allSettled(prepares)) {
      if (prepared.status === "rejected") throw prepared.reason;
    }
    // A statement that the block did not await may have been refused in the meantime.
    if (guard.violation) throw guard.violation;
    signal?.throwIfAborted();
    for (const { branch } of parts) txn.branch(branch.branch);
    const { results } = await commit(finalId).catch((error) =>
      delivery.possible ? Promise.reject(error) : withoutEffect(error),
    );
    results.splice(-parts.length); // Only the block's own operations have results in txn.committed.
    return result;
  } catch (error) {
    failure = { error };
    // If a gateway may have received the commit request, only Assent may finish the branches.
    if (!delivery.possible) await Promise.all(parts.map((part) => part.rollBack()));
    const mixed = parts.find((part) => part.mixed)?.mixed;
    if (mixed && !(error instanceof Mixed) && !(delivery.possible && error instanceof Unknown)) {
      failure.error = Object.assign(mixed, { cause: error, id: txn.id });
    }
    throw failure.error;
  } finally {
    for (const part of parts) part.close(failure);
  }
}

/**
 * Rethrows an error that occurred before any gateway received the commit request, when the outcome is not in doubt.
 * @param {unknown} error @returns {never}
 */
function withoutEffect(error) {
  if (!(error instanceof Unknown)) throw error;
  const message = `the commit request was not sent: ${error.message.slice(error.reason.length + 2)}`;
  throw new Refused({ reason: error.reason, message, id: error.id }, { cause: error });
}
