/**
 * A strict client promises that such work runs separately, so its blocks get a warning instead of an error.
 * @param {object} pool @param {WeakMap<object, {database: string}>} blocks Those that use the instance, by guard.
 * @returns {Check}
 */
export function checkOf(pool: object, blocks: WeakMap<object, {
    database: string;
}>): Check;
/**
 * Warns if a block uses the pool from which it has its connection. An application may intend that, but it can also
 * mean that a library was not given to attach(), and that the block protects nothing.
 * @param {any} pool @param {string} database @param {object} guard The block's.
 */
export function watchPool(pool: any, database: string, guard: object): void;
/**
 * Call this before a use of the application's own instance.
 */
export type Check = (writes: () => boolean, isReserved?: boolean | undefined) => void;
