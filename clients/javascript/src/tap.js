// Shows the package every statement on the pools and connections that it knows, whichever library sends it.
import { inThisContext, runIn } from "./context.js";
import { sqlOf } from "./control.js";
import { checkUse } from "./outside.js";

/**
 * @typedef {object} User The block or snapshot that has a connection.
 * @property {(sql: string | undefined, method: string) => unknown} admit Throws if the call must not be sent.
 * @property {(sql: string) => Promise<unknown> | undefined} [divert] Its promise takes the place of the statement.
 * @property {(sql: string, values: unknown) => Promise<unknown> | undefined} [before] A statement of pg waits for it.
 * @property {() => ((error?: unknown) => void) | undefined} [expect] Its result is called when a statement has ended.
 * @property {(sql: string, error: any, rows: number) => void} [hear] Receives the outcome from MariaDB or MySQL.
 * @property {(error: any) => Promise<void> | undefined} [recover] If it resolves, a failed statement is repeated.
 */
/**
 * @typedef {object} Tap
 * @property {User} [user]
 * @property {(...args: any[]) => any} query The connection's method without the tap.
 * @property {number} commands The number of commands that mysql2 has queued.
 */

const SENDERS = ["query", "execute", "batch", "importFile"];
const RESETS = ["changeUser", "reset"];
const UNKNOWN = "UNKNOWN"; // A query of an unknown type counts as a write.
/** Sequelize calls this method on the command that mysql2 returns. */
const NO_COMMAND = { setMaxListeners() {} };

/** @type {WeakMap<object, Tap>} */ const taps = new WeakMap();
/** @type {WeakSet<object>} */ const pools = new WeakSet();

/**
 * Returns the original method.
 * @param {any} target @param {string} name @param {(call: (...args: any[]) => any, args: any[]) => unknown} around
 */
export function wrapMethod(target, name, around) {
  const own = Object.hasOwn(target, name) ? target[name] : undefined;
  const call = (/** @type {unknown[]} */ ...args) => (own ?? Object.getPrototypeOf(target)[name]).apply(target, args);
  const value = (/** @type {unknown[]} */ ...args) => around(call, args);
  if (typeof target[name] === "function") Object.defineProperty(target, name, { value, configurable: true, writable: true });
  return call;
}

/**
 * Reports an error in the way that the call expects.
 * @param {unknown} error @param {any[]} args @param {boolean} returnsPromise
 */
export function refuseCall(error, args, returnsPromise) {
  const callback = [args.at(-1), args[0]?.callback, args[0]?.onResult].find((each) => typeof each === "function");
  if (callback) return queueMicrotask(() => callback(error)), NO_COMMAND;
  if (!returnsPromise || args[0]?.submit) throw error;
  return Promise.reject(error);
}

/** @param {any} rows */
function countOf(rows) {
  return Array.isArray(rows) ? rows.length : 1;
}

/** @param {any} result A promise of mariadb, or a command of mysql2. @param {(error: unknown, rows: number) => void} hear */
function follow(result, hear) {
  const report = result.onResult;
  let count = 0;
  if (report) result.onResult = (/** @type {any[]} */ ...all) => (hear(all[0], countOf(all[1])), report(...all));
  else if (!result.on) result.then((/** @type {unknown} */ rows) => hear(null, countOf(rows)), hear);
  else result.on("result", () => count++).on("end", () => hear(null, count)).on(result.constructor.errorMonitor, hear);
}

/** @param {(...args: any[]) => any} call @param {any[]} args @param {string} sql @param {User} [user] */
function send(call, args, sql, user) {
  const callback = args.at(-1);
  if (typeof callback !== "function") {
    const result = call(...args);
    if (user?.hear) follow(result, user.hear.bind(user, sql));
    return result;
  }
  const report = inThisContext((...outcome) => {
    user?.hear?.(sql, outcome[0], countOf(outcome[1]));
    const recovery = outcome[0] && user?.recover?.(outcome[0]);
    return recovery ? recovery.then(() => void call(...args), callback) : callback(...outcome);
  });
  return call(...args.slice(0, -1), report);
}

/**
 * Sends a statement, and lets the user know how long it runs. A cursor or a stream may be left before its end.
 * @param {(...args: any[]) => any} call @param {any[]} args @param {User} [user]
 */
function callCounted(call, args, user) {
  const answer = args[0]?.submit ? undefined : user?.expect?.();
  if (!answer) return call(...args);
  const counted = (/** @type {Function} */ report) => (/** @type {unknown[]} */ ...all) => (answer(all[0]), report(...all));
  try {
    if (typeof args.at(-1) === "function") return call(...args.slice(0, -1), counted(args.at(-1)));
    const result = call(...args);
    // The new promise reports a rejection that the application does not handle.
    if (result?.then && !result.on)
      return result.then((/** @type {unknown} */ rows) => (answer(), rows), counted((/** @type {unknown} */ error) => Promise.reject(error)));
    if (result?.onResult) result.onResult = counted(result.onResult);
    else answer();
    return result;
  } catch (error) {
    answer();
    throw error;
  }
}

/** @param {() => unknown} proceed @param {any[]} args @param {Promise<unknown>} ready */
function sendAfter(proceed, args, ready) {
  const [sent, callback] = [ready.then(proceed), typeof args.at(-1) === "function" ? args.at(-1) : undefined];
  if (!callback && !args[0]?.submit) return sent;
  sent.catch(callback ?? ((error) => args[0].emit("error", error)));
  return args[0]?.submit ? args[0] : undefined; // A cursor or a stream is its own result.
}

/**
 * The tap lasts as long as the connection.
 * @param {any} connection One of pg or mariadb, or of mysql2 with callbacks.
 * @param {object} [source] Without a user, the connection's statements are checked as those of this source.
 */
export function tapOf(connection, source) {
  const known = taps.get(connection);
  if (known) return known;
  /** @type {Tap} */ const tap = { query() {}, commands: 0 };
  taps.set(connection, tap);
  for (const name of [...SENDERS, ...RESETS, "addCommand"]) {
    const original = wrapMethod(connection, name, (call, args) => {
      // A prepared statement of mysql2 reaches the connection only as a command.
      if (name === "addCommand" && (tap.commands++, !args[0].statement)) return call(...args);
      const [{ user }, sql, last] = [tap, sqlOf(args[0]), args.at(-1)];
      const answer = sql === undefined ? undefined : user?.divert?.(sql);
      if (answer) return typeof last === "function" ? (answer.then((result) => last(null, result), last), NO_COMMAND) : answer;
      try {
        if (user) user.admit(sql, name);
        else if (source && !RESETS.includes(name)) checkUse(source, sql ?? UNKNOWN, true);
      } catch (error) {
        return refuseCall(error, args, !connection.addCommand);
      }
      const ready = user?.before?.(sql ?? "", Array.isArray(args[1]) ? args[1] : args[0]?.values);
      const proceed = () => send((...all) => callCounted(call, all, user), args, sql ?? "", user);
      if (!ready) return proceed();
      const endWait = user?.expect?.();
      if (endWait) ready.then(() => endWait(), endWait);
      return sendAfter(proceed, args, ready);
    });
    if (name === "query") tap.query = original;
  }
  return tap;
}

/** @param {any} pool One of pg, mariadb or Knex, or of mysql2 with callbacks. */
export function tapPool(pool) {
  if (pools.has(pool)) return;
  pools.add(pool);
  const lend = (/** @type {unknown} */ connection) => connection && tapOf(connection, pool);
  for (const name of [...SENDERS, "connect", "getConnection", "acquire"]) {
    wrapMethod(pool, name, (call, args) => {
      try {
        checkUse(pool, SENDERS.includes(name) ? (sqlOf(args[0]) ?? UNKNOWN) : undefined);
      } catch (error) {
        return refuseCall(error, args, !pool.promise && name !== "acquire");
      }
      if (SENDERS.includes(name)) return send(call, args, "");
      const callback = args[0] && inThisContext((...outcome) => (lend(outcome[1]), args[0](...outcome)));
      const result = runIn(undefined, () => (callback ? call(callback) : call())); // A new socket would keep the context.
      if (!callback) (result.promise ?? result).then(lend, () => {});
      return result;
    });
  }
}
