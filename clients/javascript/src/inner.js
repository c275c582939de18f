// Finds out to which inner transaction a savepoint, an operation or a hook belongs. Other code of the block may run
// while such a transaction is open, so only the asynchronous context shows that.
import { current, runIn } from "./context.js";
import { wrapMethod } from "./tap.js";

/** @typedef {import("./guard.js").Guard} Guard */
/** @typedef {{guard: Guard, outer?: Inner, hasFailed: boolean}} Inner */

export const KYSELY_DERIVATIONS = [
  "withPlugin",
  "withoutPlugins",
  "withSchema",
  "withTables",
  "$extendTables",
  "$omitTables",
  "$pickTables",
];
const KYSELY_BUILDERS = [...KYSELY_DERIVATIONS, "connection", "transaction", "setIsolationLevel", "setAccessMode"];

/**
 * Makes a library's call that runs a callback in a savepoint.
 * @param {Guard | undefined} guard @param {(...args: any[]) => any} call @param {any[]} args
 * @param {(handle: any) => void} [follow] Receives the callback's argument first. @returns {any}
 */
export function callInner(guard, call, args, follow) {
  if (!guard?.open || !args.some((each) => typeof each === "function")) return call(...args);
  /** @type {Inner} */ const inner = { guard, outer: current()?.inner, hasFailed: false };
  const inside = (/** @type {() => unknown} */ work) => runIn({ ...current(), inner }, work);
  const enclose = (/** @type {Function} */ callback) => (/** @type {unknown} */ handle) => {
    follow?.(handle);
    return inside(() => callback(handle));
  };
  const result = inside(() => call(...args.map((each) => (typeof each === "function" ? enclose(each) : each))));
  Promise.resolve(result).catch(() => (inner.hasFailed = true));
  // The new promise reports a rejection that the application does not handle. Knex returns an object of its own.
  return result instanceof Promise ? result.then() : result;
}

/** @param {Guard} guard @param {any} handle A transaction of Drizzle or Knex. */
export function followTransactions(guard, handle) {
  wrapMethod(handle.isTransaction ? handle.context : handle, "transaction", (call, args) =>
    callInner(guard, call, args, (nested) => followTransactions(guard, nested)),
  );
}

/** @type {WeakMap<object, Guard>} The block of each pool or connection that a library has received. */
export const guardOfClient = new WeakMap();
/** @type {WeakSet<object>} */ const followedClasses = new WeakSet();

/**
 * Follows the transactions of every instance of this class that uses a block's connection. The application can create
 * such an instance itself, on a connection that it has reserved.
 * @param {any} instance One of Drizzle.
 */
export function followDrizzle(instance) {
  const shared = Object.getPrototypeOf(instance);
  if (followedClasses.has(shared)) return;
  followedClasses.add(shared);
  const { transaction } = shared;
  shared.transaction = function (/** @type {any[]} */ ...args) {
    const guard = guardOfClient.get(this.$client);
    return callInner(guard, transaction.bind(this), args, (nested) => guard && followTransactions(guard, nested));
  };
}

/** @template T @param {Guard} guard @param {T & Record<string, any>} target An instance or a builder. @returns {T} */
export function followKysely(guard, target) {
  for (const name of KYSELY_BUILDERS) wrapMethod(target, name, (call, args) => followKysely(guard, call(...args)));
  wrapMethod(target, "execute", (call, [callback, ...rest]) =>
    target.setIsolationLevel
      ? callInner(guard, call, [callback, ...rest])
      : call((/** @type {object} */ reserved) => callback(followKysely(guard, reserved)), ...rest),
  );
  return target;
}
