/**
 * Makes a library's call that runs a callback in a savepoint.
 * @param {Guard | undefined} guard @param {(...args: any[]) => any} call @param {any[]} args
 * @param {(handle: any) => void} [follow] Receives the callback's argument first. @returns {any}
 */
export function callInner(guard: Guard | undefined, call: (...args: any[]) => any, args: any[], follow?: ((handle: any) => void) | undefined): any;
/** @param {Guard} guard @param {any} handle A transaction of Drizzle or Knex. */
export function followTransactions(guard: Guard, handle: any): void;
/**
 * Follows the transactions of every instance of this class that uses a block's connection. The application can create
 * such an instance itself, on a connection that it has reserved.
 * @param {any} instance One of Drizzle.
 */
export function followDrizzle(instance: any): void;
/** @template T @param {Guard} guard @param {T & Record<string, any>} target An instance or a builder. @returns {T} */
export function followKysely<T>(guard: Guard, target: T & Record<string, any>): T;
/** @typedef {import("./guard.js").Guard} Guard */
/** @typedef {{guard: Guard, outer?: Inner, hasFailed: boolean}} Inner */
export const KYSELY_DERIVATIONS: string[];
/** @type {WeakMap<object, Guard>} The block of each pool or connection that a library has received. */
export const guardOfClient: WeakMap<object, Guard>;
export type Guard = import("./guard.js").Guard;
export type Inner = {
    guard: Guard;
    outer?: Inner;
    hasFailed: boolean;
};
