/**
 * Returns a function that removes the tap. If `divert` returns a promise, that takes the place of the statement.
 * @param {any} connection A client of pg, or a connection of mysql2 with callbacks.
 * @param {(sql: string) => Promise<unknown> | undefined} divert
 * @param {object} [hooks]
 * @param {(error: any) => Promise<void> | undefined} [hooks.recover] If its promise resolves, a failed statement is
 *   repeated.
 * @param {(sql: string, values: unknown) => Promise<unknown> | undefined} [hooks.before] A statement of pg waits for
 *   its promise.
 */
export function tap(connection: any, divert: (sql: string) => Promise<unknown> | undefined, hooks?: {
    recover?: ((error: any) => Promise<void> | undefined) | undefined;
    before?: ((sql: string, values: unknown) => Promise<unknown> | undefined) | undefined;
} | undefined): () => void;
