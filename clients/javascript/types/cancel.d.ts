/**
 * Sends PostgreSQL's cancel request, and resolves when the server has acted on it.
 * @param {any} client
 */
export function cancelInPostgresql(client: any): Promise<any>;
/**
 * The pool may have no free connection, so this opens one.
 * @param {any} connection One of mysql2 with callbacks.
 */
export function cancelInMysql(connection: any): Promise<any>;
/**
 * Closes the connection if that is the only way to free it, as it is with an open cursor.
 * @param {import("./drivers.js").Session} session
 */
export function interrupt({ isBusy, cancel, sever }: import("./drivers.js").Session): Promise<void>;
