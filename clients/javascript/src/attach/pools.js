// Gives leases the interfaces of the pools and connections of pg, mysql2 and mariadb.
import { invalid } from "../errors.js";
import { guardOfClient } from "../inner.js";

/** @typedef {import("./lease.js").Lease} Lease */

/** The methods of a pool or a connection that send statements. */
const SENDERS = ["query", "execute", "batch", "importFile"];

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
 * Passes the outcome to a callback among the arguments, or else returns it.
 * @param {any[]} args @param {(args: any[]) => Promise<any>} work @param {boolean} [spreads]
 */
function answer(args, work, spreads = false) {
  const callback = args.at(-1);
  if (typeof callback !== "function") return work(args);
  return void work(args.slice(0, -1)).then((result) => callback(null, ...(spreads ? result : [result])), callback);
}

/** Drizzle takes a plain object for settings, and would open a pool of its own. */
class LentConnection {}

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
    // The caller gets the cursor or the command at once, and the driver gets it when the lease has the turn.
    const command = isMysql2 ? real.constructor.createQuery(args[0], args[1], undefined, real.config) : args[0];
    const fail = (/** @type {unknown} */ error) =>
      isMysql2 ? command.emit("error", error) : command.handleError(error);
    lease.stream(args, () => (isMysql2 ? real.query(command) : real.query(...args))).catch(fail);
    return command;
  }
  // The block itself listens for the loss of the connection.
  const listen = () => connection;
  /** @type {any} */
  const connection = new LentConnection();
  guardOfClient.set(connection, lease.turns.guard);
  Object.assign(connection, {
    query: call.bind(null, "query"),
    execute: call.bind(null, "execute"),
    release,
    end: release,
  });
  for (const name of ["escape", "escapeId", "escapeIdentifier", "escapeLiteral", "format"]) {
    if (name in real) connection[name] = real[name].bind(real);
  }
  if (!lease.turns.isPostgresql) {
    for (const [name, sql] of Object.entries({ beginTransaction: "begin", commit: "commit", rollback: "rollback" })) {
      connection[name] = (/** @type {unknown} */ callback) =>
        answer([callback], () => lease.run([sql], undefined, wrap).then(() => {}));
    }
  }
  if (isMysql2 && !hasCallbacks) connection.connection = connectionOf(lease, true, release);
  if (hasCallbacks) connection.promise = () => connectionOf(lease, false, release);
  return Object.assign(connection, { on: listen, once: listen, off: listen, removeListener: listen });
}

/**
 * Returns a view whose connections are leases.
 * @param {any} pool @param {() => Lease} newLease @param {Record<string, unknown>} [replaced] @returns {any}
 */
export function leasingPool(pool, newLease, replaced) {
  const isMysql2 = typeof pool.promise === "function";
  /** @type {Map<Lease, unknown>} A library may run its set-up for each connection that it has not seen. */
  const idle = new Map();
  async function acquire() {
    const [[lease, known] = [newLease()]] = idle;
    idle.delete(lease);
    lease.reserve();
    /** @type {any} */
    const connection =
      known ??
      connectionOf(lease, isMysql2, () => {
        lease.release();
        if (!lease.hasBegun) idle.set(lease, connection);
      });
    return connection;
  }
  /** @param {string} method @param {any[]} args */
  function once(method, ...args) {
    const work = async (/** @type {any[]} */ rest) => {
      if (rest[0]?.submit) throw invalid("a cursor needs a connection from the pool");
      return connectionOf(newLease(), false, () => {})[method](...rest);
    };
    return answer(args, work, isMysql2);
  }
  /** @param {any} [callback] As in pg, its third argument releases the connection. */
  const connect = (callback) =>
    callback
      ? void acquire().then((connection) => callback(null, connection, connection.release), callback)
      : acquire();
  const refuse = () => {
    throw invalid("inside a block, a pool can only run statements and lend connections");
  };
  return viewOf(pool, {
    ...Object.fromEntries([...SENDERS, "end"].map((name) => [name, refuse])),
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
