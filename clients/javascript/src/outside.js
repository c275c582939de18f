// Refuses the work that would run past the connections of the enclosing block or snapshot.
import { current, currentScope, currentSnapshots, outlivesFailure, runIn } from "./context.js";
import { firstWordOf, mayWrite } from "./control.js";
import { invalid } from "./errors.js";

const NOT_READING = /^(INSERT|UPDATE|DELETE|REPLACE|BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|RELEASE|SET)$/i;

/** @type {Set<object>} The transactions of rolledBack() that are open in this process. */
export const openTests = new Set();

/**
 * Runs the work as if no block or snapshot enclosed it. Its writes commit separately, and once for each attempt.
 * @template T @param {() => T | PromiseLike<T>} work @returns {Promise<T>}
 */
export function outside(work) {
  return runIn({ isOutside: true }, async () => work()); // A lazy query starts when this function awaits it.
}

/**
 * Throws if a block encloses the code, and fails that block. It also throws if the code is left over from a failed one.
 * @param {string} work @param {string} remedy
 */
export function requireOutside(work, remedy) {
  const guard = currentScope()?.unit.guard;
  if (guard) throw guard.refuse(`${work} would run outside the block; ${remedy}, or call it in outside() if you intend that`);
  requireNoFailure(work);
}

/**
 * When Promise.all() rejects, its other tasks continue.
 * @param {string} work
 */
function requireNoFailure(work) {
  if (outlivesFailure())
    throw invalid(`${work} comes from a block that has failed, and would commit alone; call it in outside() if you intend that`);
}

export function requireNoTest() {
  if (openTests.size === 0 || current()?.beginsTest) return;
  throw invalid(
    "this block would really commit while the transaction of rolledBack() is open; call it from that test without " +
      "outside() or join: false, or use a test that commits",
  );
}

/**
 * Throws if the statement is a read that would miss the snapshot of its database.
 * @param {object} source The identity of a pool, a connection or an ORM. @param {string} sql
 */
export function checkRead(source, sql) {
  const database = currentSnapshots().find(({ databases }) => databases.has(source))?.databases.get(source);
  if (database === undefined || NOT_READING.test(firstWordOf(sql))) return;
  throw invalid(`this read of ${database} would not see the snapshot; use the object that the block receives, or outside()`);
}

/**
 * Call this before a source is used past every block's connection. It throws if that must not happen.
 * @param {object} source As for checkRead(). @param {string} [sql] It is missing if the caller takes a connection.
 * @param {boolean} [isReserved] Whether the caller already has a connection.
 */
export function checkUse(source, sql, isReserved = false) {
  if (current() === undefined) return;
  const name = currentScope()?.unit.names.get(source);
  const own = "use the object that the block receives (for a library, see attach() and ambient())";
  if (name !== undefined && !isReserved) requireOutside(`this query of ${name}`, own);
  if (sql !== undefined && currentScope() && mayWrite(sql)) {
    if (name !== undefined) requireOutside(`this write to ${name}, on a connection that is older than the block,`, own);
    requireOutside("this write to a database that the block has not named", "pass its pool or instance to the block");
  }
  if (sql !== undefined && outlivesFailure() && mayWrite(sql)) requireNoFailure("this write");
  if (!isReserved && currentSnapshots().some(({ attached }) => attached.has(source)))
    throw invalid("this query would run outside the block; use the object that the snapshot receives, or outside()");
  if (sql !== undefined) checkRead(source, sql);
}
