// Detects work that a block sends past its own connections. The asynchronous context can be another request's, so it
// only causes a refusal or a warning here.
import { currentSnapshots, currentUnit, hasContext } from "../context.js";
import { warn } from "../errors.js";

/**
 * Call this before a use of the application's own instance.
 * @callback Check
 * @param {() => boolean} writes @param {boolean} [isReserved] Whether the caller already has a connection.
 * @returns {void}
 */

/** @type {WeakSet<object>} The pools that have caused a warning. */ const warned = new WeakSet();
/** @type {WeakMap<object, WeakMap<object, string>>} For each pool, its name under the guard of each block. */
const watched = new WeakMap();

/** @param {object} pool @param {string} message */
function warnOnce(pool, message) {
  if (!warned.has(pool)) warn("ASSENT_OUTSIDE_BLOCK", message);
  warned.add(pool);
}

/**
 * A strict client promises that such work runs separately, so its blocks get a warning instead of an error.
 * @param {object} pool @param {WeakMap<object, {database: string}>} blocks Those that use the instance, by guard.
 * @returns {Check}
 */
export function checkOf(pool, blocks) {
  /** @param {object} guard */
  const outside = (guard) =>
    `this query of ${blocks.get(guard)?.database} would run outside the block; use the object that the block receives`;
  return (writes, isReserved = false) => {
    if (!hasContext()) return;
    const unit = currentUnit();
    const isNamed = unit !== undefined && blocks.has(unit.guard);
    let message;
    if (isNamed && !isReserved) message = `${outside(unit.guard)}, or inject the result of ambient()`;
    else if (unit && !unit.owner && unit.guard.open && writes()) {
      message = isNamed
        ? `${outside(unit.guard)}, and not a connection or transaction that is older than the block`
        : "this write would commit outside the block, which has not named its database; pass the instance to " +
          "atomic(), or write in txn.afterCommit()";
    }
    if (unit && message && !unit.shared.strict) throw unit.guard.refuse(message);
    const snapshot = isReserved ? undefined : currentSnapshots()?.find(({ guard }) => blocks.has(guard));
    if (snapshot) throw snapshot.guard.refuse(outside(snapshot.guard));
    if (message) warnOnce(pool, `${message}. It runs separately, because the client is strict`);
  };
}

/**
 * Warns if a block uses the pool from which it has its connection. An application may intend that, but it can also
 * mean that a library was not given to attach(), and that the block protects nothing.
 * @param {any} pool @param {string} database @param {object} guard The block's.
 */
export function watchPool(pool, database, guard) {
  const known = watched.get(pool);
  const names = (known ?? new WeakMap()).set(guard, database);
  if (known) return;
  watched.set(pool, names);
  for (const entry of ["query", "execute", "connect", "getConnection", "acquire"]) {
    if (typeof pool[entry] !== "function") continue;
    const own = Object.hasOwn(pool, entry) ? pool[entry] : undefined;
    const value = function (/** @type {unknown[]} */ ...args) {
      const unit = currentUnit();
      const name = unit?.guard.open && names.get(unit.guard);
      if (name) {
        const advice = "use the object that the block receives, and create Prisma, Drizzle or Kysely with attach()";
        warnOnce(pool, `a block has used the pool of ${name} itself, and that work commits separately; ${advice}`);
      }
      return (own ?? Object.getPrototypeOf(pool)[entry]).apply(pool, args);
    };
    Reflect.defineProperty(pool, entry, { value, configurable: true, writable: true });
  }
}
