/**
 * Runs the work as if no block or snapshot enclosed it. Its writes commit separately, and once for each attempt.
 * @template T @param {() => T | PromiseLike<T>} work @returns {Promise<T>}
 */
export function outside<T>(work: () => T | PromiseLike<T>): Promise<T>;
/**
 * Throws if a block encloses the code, and fails that block. It also throws if the code is left over from a failed one.
 * @param {string} work @param {string} remedy
 */
export function requireOutside(work: string, remedy: string): void;
export function requireNoTest(): void;
/**
 * Throws if the statement is a read that would miss the snapshot of its database.
 * @param {object} source The identity of a pool, a connection or an ORM. @param {string} sql
 */
export function checkRead(source: object, sql: string): void;
/**
 * Call this before a source is used past every block's connection. It throws if that must not happen.
 * @param {object} source As for checkRead(). @param {string} [sql] It is missing if the caller takes a connection.
 * @param {boolean} [isReserved] Whether the caller already has a connection.
 */
export function checkUse(source: object, sql?: string | undefined, isReserved?: boolean | undefined): void;
/** @type {Set<object>} The transactions of rolledBack() that are open in this process. */
export const openTests: Set<object>;
