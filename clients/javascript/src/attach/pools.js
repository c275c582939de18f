// Gives leases the interfaces of the pools and connections of pg, mysql2 and mariadb.
import { invalid } from "../errors.js";

/** @typedef {Pick<import("./lease.js").Lease, "turns" | "hasBegun" | "run" | "stream" | "release">} Lease */

/** The methods of a pool that reach the server. */
const ENTRIES = ["query", "execute", "connect", "getConnection", "batch", "importFile"];

export function wrongPool() {
  return invalid("the function given to attach() must create a new instance on the pool that it receives");
}

/**
 * Libraries recognize a pool by its class and by the methods that it has, so a view changes neither.
 * @param {any} pool @param {Record<string | symbol, unknown>} members @returns {any}
 */
function viewOf(pool, members) {
  return new Proxy(pool, {
    get(_, name) {
      const member = pool[name];
      if (member !== undefined && Object.hasOwn(members, name)) return members[name];
      return typeof member === "function" && name !== "constructor" ? member.bind(pool) : member;
    },
  });
}

/**
 * Returns a view that calls `check` before each use of the server.
 * @param {any} pool @param {() => void} check @returns {any}
 */
export function checkedPool(pool, check) {
  const entries = ENTRIES.map((name) => [
    name,
    (/** @type {unknown[]} */ ...args) => {
      check();
      return pool[name](...args);
    },
  ]);
  return viewOf(pool, { ...Object.fromEntries(entries), promise: () => checkedPool(pool.promise(), check) });
}

/**
 * Passes the outcome to a callback among the arguments, or else returns it.
 * @param {any[]} args @param {(args: any[]) => Promise<any>} work @param {boolean} [spreads]
 */
function answer(args, work, spreads = false) {
  const callback = args.at(-1);
  if (typeof callback !== "function") return work(args);
  return void work(args.slice(0, -1)).then((result) => callback(null, ...(spreads ? result : [result])), callback);
}

/** @param {Lease} lease @param {boolean} hasCallbacks Whether to imitate mysql2's callback API. @param {() => void} release */
function connectionOf(lease, hasCallbacks, release) {
  const real = lease.turns.session.connection;
  const isMysql2 = typeof real.promise === "function";
  /** @param {string} method @param {any[]} args */
  const perform = (method, args) =>
    isMysql2
      ? new Promise((resolve, reject) => {
          real[method](args[0], args[1], (/** @type {unknown[]} */ ...outcome) =>
            outcome[0] ? reject(outcome[0]) : resolve(outcome.slice(1)),
          );
        })
      : real[method](...args);
  const wrap = (/** @type {object} */ result) => (isMysql2 ? [result] : result);
  /** @param {string} method @param {any[]} args */
  function call(method, ...args) {
    if (!args[0]?.submit && (!hasCallbacks || typeof args.at(-1) === "function")) {
      return answer(args, (rest) => lease.run(rest, () => perform(method, rest), wrap), isMysql2);
    }
    const ready = lease.stream(args);
    if (!ready) return real[method](...args);
    ready.then(() => real[method](...args)).catch((error) => args[0].handleError(error));
    return args[0];
  }
  // The block itself listens for the loss of the connection.
  const listen = () => connection;
  /** @type {any} */
  const connection = { query: call.bind(null, "query"), execute: call.bind(null, "execute"), release, end: release };
  if (isMysql2 && !hasCallbacks) connection.connection = connectionOf(lease, true, release);
  return Object.assign(connection, { on: listen, off: listen, removeListener: listen });
}

/**
 * Returns a view whose connections are leases.
 * @param {any} pool @param {() => Lease} newLease @param {Record<string, unknown>} [replaced] @returns {any}
 */
export function leasingPool(pool, newLease, replaced) {
  const isMysql2 = typeof pool.promise === "function";
  /** @type {Set<unknown>} A library may run its set-up for each connection that it has not seen. */
  const idle = new Set();
  async function acquire() {
    for (const connection of idle) if (idle.delete(connection)) return connection;
    const lease = newLease();
    /** @type {any} */
    const connection = connectionOf(lease, isMysql2, () => {
      lease.release();
      if (!lease.hasBegun) idle.add(connection);
    });
    return connection;
  }
  /** @param {string} method @param {any[]} args */
  function once(method, ...args) {
    const work = async (/** @type {any[]} */ rest) => {
      if (rest[0]?.submit) throw invalid("a cursor needs a connection from the pool");
      const lease = newLease();
      return connectionOf(lease, false, () => {})[method](...rest).finally(() => lease.release());
    };
    return answer(args, work, isMysql2);
  }
  const connect = (/** @type {unknown[]} */ ...args) => answer(args, acquire);
  const refuse = () => {
    throw invalid("inside a block, a pool can only run statements and lend connections");
  };
  return viewOf(pool, {
    ...Object.fromEntries([...ENTRIES, "end"].map((name) => [name, refuse])),
    query: once.bind(null, "query"),
    execute: once.bind(null, "execute"),
    connect,
    getConnection: connect,
    releaseConnection: (/** @type {any} */ connection) => connection.release(),
    promise: () => leasingPool(pool.promise(), newLease),
    pool: pool.pool && leasingPool(pool.pool, newLease),
    ...replaced,
  });
}
