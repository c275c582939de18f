/**
 * Call this for each statement that is not on the connection of a snapshot. It throws if the statement must not run.
 * @param {object} identity That of the source's driver. @param {unknown} sql
 */
export function checkRead(identity: object, sql: unknown): void;
