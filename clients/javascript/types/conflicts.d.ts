/**
 * Returns `error`, which fails the block because of a driver's error.
 * @template {object} E @param {E} error @param {any} cause @param {import("./drivers.js").Session} session
 */
export function noteConflict<E extends object>(error: E, cause: any, session: import("./drivers.js").Session): E;
/**
 * Returns the error to throw for a failed block. A library's error keeps the properties of the one that it replaces.
 * @param {any} error
 */
export function recognizable(error: any): Promise<any>;
