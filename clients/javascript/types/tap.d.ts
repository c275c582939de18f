/**
 * Returns a function that removes the tap. If `divert` returns a promise, that takes the place of the statement.
 * @param {any} connection A client of pg, or a connection of mysql2 with callbacks.
 * @param {(sql: string) => Promise<unknown> | undefined} divert
 * @param {(error: any) => Promise<void> | undefined} [recover] If its promise resolves, a failed statement is repeated.
 */
export function tap(connection: any, divert: (sql: string) => Promise<unknown> | undefined, recover?: ((error: any) => Promise<void> | undefined) | undefined): () => void;
