/** @param {Query} query @returns {Batch} */
export function inTurn(query: Query): Batch;
/** @param {Query} query One of MariaDB, which returns a single result for all statements. @returns {Batch} */
export function asCompound(query: Query): Batch;
/**
 * The switch costs the server two commands, which only distance makes worthwhile.
 * @param {any} connection One of mysql2. @param {Query} query @param {import("./databases.js").Database} database
 * @returns {Batch | undefined}
 */
export function mysql2Batch(connection: any, query: Query, database: import("./databases.js").Database): Batch | undefined;
/**
 * Without the option, this driver pipelines its commands, and the server runs each one even after an error. The branch
 * therefore ends only when the statements before have succeeded. Its prepare fails unless it has ended.
 * @param {any} connection One of the driver mariadb. @param {Query} query @returns {Batch}
 */
export function mariadbBatch(connection: any, query: Query): Batch;
export type Query = import("./dialects.js").Query;
/**
 * It resolves to the result of each statement.
 */
export type Batch = (statements: string[]) => Promise<unknown[]>;
