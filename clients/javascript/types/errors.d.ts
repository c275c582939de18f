/** @param {string} code @param {string} message @param {unknown} [cause] */
export function warn(code: string, message: string, cause?: unknown): void;
/** @param {string} code @param {string} message @param {unknown} [cause] */
export function warnOnce(code: string, message: string, cause?: unknown): void;
/** @param {string} message */
export function invalid(message: string): Refused;
/**
 * Throws a TypeError if there is an option that is not among the names.
 * @param {object} options @param {string[]} names
 */
export function requireKnown(options: object, ...names: string[]): void;
/**
 * Rethrows an error that occurred before any gateway received the commit request, when the outcome is not in doubt.
 * @param {unknown} error @returns {never}
 */
export function withoutEffect(error: unknown): never;
/**
 * @typedef {{reason: string, message: string, id?: string, txid?: string, sqlstate?: string, retry_after?: number,
 *   repeatable?: boolean, outcome?: string, committed_in?: string[]}} Failure
 */
export class AssentError extends Error {
    /** @param {Failure} failure @param {{cause?: unknown}} [options] */
    constructor(failure: Failure, options?: {
        cause?: unknown;
    } | undefined);
    /** A name for programs, such as CHECK_FAILED. */
    reason: string;
    id: string | undefined;
    txid: string | undefined;
    sqlstate: string | undefined;
    /** The pause in seconds after a refusal under overload. */
    retryAfter: number | undefined;
}
/** The transaction did not commit, and never will under this id. */
export class Aborted extends AssentError {
}
/** The call did nothing. It must be changed, unless `retryAfter` says when you can repeat it. */
export class Refused extends AssentError {
}
/** No answer in time. A transaction may have committed: commit it again under `id`, or cancel that. */
export class Unknown extends AssentError {
}
/** Only some parts of the transaction committed. Do not repeat it: the tables need repair. */
export class Mixed extends AssentError {
}
/** @type {WeakMap<object, object>} A library's error passes `instanceof` for the error that it has replaced. */
export const standIns: WeakMap<object, object>;
/** @type {WeakMap<object, Failure>} The gateway's or the package's own description of each error. */
export const failures: WeakMap<object, Failure>;
export type Failure = {
    reason: string;
    message: string;
    id?: string;
    txid?: string;
    sqlstate?: string;
    retry_after?: number;
    repeatable?: boolean;
    outcome?: string;
    committed_in?: string[];
};
