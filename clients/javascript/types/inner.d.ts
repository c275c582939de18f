/**
 * Makes a library's call that runs a callback in a savepoint.
 * @param {Guard | undefined} guard @param {(...args: any[]) => any} call @param {any[]} args
 * @param {(handle: any) => void} [follow] Receives the callback's argument first. @returns {any}
 */
export function callInner(guard: Guard | undefined, call: (...args: any[]) => any, args: any[], follow?: ((handle: any) => void) | undefined): any;
/** @param {Guard} guard @param {any} handle An instance or a transaction of Drizzle, or a transaction of Knex. */
export function followTransactions(guard: Guard, handle: any): void;
/** @template T @param {Guard} guard @param {T & Record<string, any>} target An instance or a builder. @returns {T} */
export function followKysely<T>(guard: Guard, target: T & Record<string, any>): T;
/** @typedef {import("./guard.js").Guard} Guard */
/** @typedef {{guard: Guard, outer?: Inner, hasFailed: boolean}} Inner */
export const KYSELY_DERIVATIONS: string[];
export type Guard = import("./guard.js").Guard;
export type Inner = {
    guard: Guard;
    outer?: Inner;
    hasFailed: boolean;
};
