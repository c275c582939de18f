// Reads several databases and the keys at one instant.
import { driversOf } from "./atomic.js";
import { currentScope, currentSnapshots, runIn } from "./context.js";
import { postgresql } from "./dialects.js";
import { sessionOn } from "./drivers.js";
import { Refused, invalid, requireKnown } from "./errors.js";
import { Guard } from "./guard.js";
import { hookFailed } from "./orm/link.js";
import { withCls } from "./orm/sequelize.js";
import { tapOf } from "./tap.js";
import { attempts, withQuery } from "./transport.js";

/** @typedef {import("./drivers.js").Session} Session */
/** @typedef {import("./values.js").Entry} Entry */
/**
 * @typedef {object} Snapshot Reads keys at the instant that the block's connections show.
 * @property {string} timestamp
 * @property {(key: import("./values.js").Data) => Promise<Entry | null>} get
 * @property {(keys: import("./values.js").Keys & {descending?: boolean}) => AsyncGenerator<Entry, void, undefined>} scan
 */

/**
 * The ORM believes that its own transaction is open, and the snapshot takes its place on the connection.
 * @param {import("./orm/index.js").Orm} orm @param {string} database @returns {Promise<Session>}
 */
async function ormSession(orm, database) {
  /** @type {any} */ const link = { unit: { ending: true }, isSnapshot: true };
  link.attach = (/** @type {unknown} */ connection) => (link.session = sessionOn(connection, orm.dialect));
  const transaction = orm.create(link, {});
  const release = async () => {
    await transaction.rollBack().catch(() => {});
    await transaction.release?.();
  };
  try {
    await transaction.begin();
    if (!link.session) throw hookFailed(database);
    await link.session.query("ROLLBACK");
  } catch (error) {
    await release();
    throw error;
  }
  return { ...link.session, expose: async () => transaction, release, discard: release };
}

class Reader {
  #open = false;
  /** Without a listener, the event of a lost connection would end the process. */
  #ignoreLoss = () => {};

  /** @param {import("./atomic.js").Source} driver @param {Session} session @param {Guard} guard */
  constructor(driver, session, guard) {
    const tap = tapOf(session.connection);
    if (tap.user) throw invalid(`the connection for ${driver.database} is in use by another block; pass a pool instead`);
    tap.user = { admit: (sql, method) => driver.orm || guard.admit(session.connection, sql, method) };
    session.connection.on("error", this.#ignoreLoss);
    this.database = driver.database;
    this.dialect = driver.orm ? driver.orm.dialect : driver.dialect;
    this.isOrm = Boolean(driver.orm);
    this.session = session;
  }

  #wrongServer() {
    const where = "a replica, or to another database than the one that its participant uses";
    return new Refused({ reason: "WRONG_SERVER", message: `the connection for ${this.database} leads to ${where}` });
  }

  /** @param {string[]} begin */
  async capture(begin) {
    if (begin[0].startsWith("BEGIN") !== (this.dialect === postgresql)) throw this.#wrongServer();
    this.#open = true;
    try {
      const isIdle = this.session.isIdle?.();
      await this.dialect.begin(this.session.query, { branch: "", begin, prepare: [] }, { isIdle });
    } catch (error) {
      this.#open = !(error instanceof Refused); // The caller's own open transaction is left alone.
      throw error;
    }
  }

  /** @param {string} check @param {Guard} guard @param {number} patienceMs */
  async expose(check, guard, patienceMs) {
    const result = await this.session.query(check);
    if ((result.rows ?? result).length === 0) throw this.#wrongServer();
    await this.session.query("SAVEPOINT assent_snapshot");
    return this.session.expose(guard, { isSnapshot: true, patienceMs });
  }

  async verify() {
    await this.session.query("ROLLBACK TO assent_snapshot").catch((cause) => {
      const message = `the snapshot in ${this.database} ended inside the block, so discard what the block read`;
      throw new Refused({ reason: "TRANSACTION_ENDED", message }, { cause });
    });
  }

  async close() {
    const { session } = this;
    const usable = !this.#open || this.isOrm || (await session.query("ROLLBACK").catch(() => false));
    tapOf(session.connection).user = undefined;
    session.settle?.();
    await (usable ? session.release?.() : session.discard());
    if (usable) session.connection.off("error", this.#ignoreLoss);
  }
}

/**
 * Returns a valid point, at which every reader has its snapshot.
 * @param {import("./transport.js").Transport} transport @param {Reader[]} readers @param {number} [limitMs]
 */
async function capture(transport, readers, limitMs) {
  const databases = readers.map(({ database }) => database).join();
  const path = withQuery("/v1/points", { databases, limit: limitMs === undefined ? undefined : `${limitMs}ms` });
  let answer;
  for (const tries = attempts(transport.timeoutMs); !(await tries.next()).done; ) {
    const point = await transport.call("POST", path);
    const captures = readers.map((reader) => reader.capture(point.databases[reader.database].begin));
    await Promise.allSettled(captures);
    answer = await transport.call("DELETE", `/v1/points/${point.point}`).catch((error) => error);
    await Promise.all(captures);
    if (answer.valid === true) return point;
    for (const { session } of readers) await session.query("ROLLBACK");
  }
  throw answer instanceof Error ? answer : invalid("the response to the end of the point is not a gateway's");
}

/**
 * Implements Client.snapshot().
 * @template T
 * @param {import("./client.js").Client} client @param {import("./transport.js").Transport} transport
 * @param {object} sources @param {(connections: any, snapshot: Snapshot) => T | Promise<T>} block
 * @param {{limitMs?: number}} options @returns {Promise<T>}
 */
export async function snapshot(client, transport, sources, block, options) {
  requireKnown(options, "limitMs");
  if (typeof block !== "function" || /GeneratorFunction/.test(Object.prototype.toString.call(block))) {
    throw new TypeError("the second argument of snapshot() must be a function, and not a generator");
  }
  if (currentScope()) throw invalid("snapshot() is not allowed inside a transaction");
  /** @type {Reader[]} */ const readers = [];
  /** @type {Record<string, unknown>} */ const connections = {};
  const guard = new Guard();
  /** @type {Map<object, string>} */ const watched = new Map();
  /** @type {Set<object>} */ const attached = new Set();
  try {
    for (const driver of driversOf(sources)) {
      const session = await runIn(undefined, () => (driver.orm ? ormSession(driver.orm, driver.database) : driver.open()));
      readers.push(new Reader(driver, session, guard));
      if (driver.library === "attached") attached.add(driver.identity);
      else if (driver.orm || driver.library) watched.set(driver.identity, driver.database);
    }
    const { timestamp, databases } = await capture(transport, readers, options.limitMs);
    for (const reader of readers) {
      const { check } = databases[reader.database];
      connections[reader.database] = (await runIn(undefined, () => reader.expose(check, guard, transport.timeoutMs))).handle;
    }
    /** @type {Snapshot} */
    const point = {
      timestamp,
      get: (key) => client.get(key, { timestamp }),
      scan: (keys) => client.scan({ ...keys, timestamp }),
    };
    const snapshots = [...currentSnapshots(), { guard, databases: watched, attached }];
    const result = await runIn({ snapshots }, () => withCls(connections, async () => block(connections, point)));
    guard.moveTo("ending");
    for (const reader of readers) await reader.verify();
    return result;
  } finally {
    if (guard.open) guard.moveTo("failed");
    await Promise.all(readers.map((reader) => reader.close()));
  }
}
