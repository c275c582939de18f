/** @param {any} argument The first one of a driver's query method. @returns {string | undefined} */
export function sqlOf(argument: any): string | undefined;
/**
 * Replaces the quotations and comments in PostgreSQL's statements.
 * @param {string} sql @param {(mark: string, text: string, before: string) => string} replace
 * @param {boolean} [hasEscapes] Whether standard_conforming_strings is off.
 */
export function codeOf(sql: string, replace: (mark: string, text: string, before: string) => string, hasEscapes?: boolean | undefined): string;
/** @param {string} sql @returns {string | undefined} */
export function controlInPostgresql(sql: string): string | undefined;
/**
 * The server rejects such a command in any position, so this only improves the usual error.
 * @param {string} sql @returns {string | undefined}
 */
export function controlInMysql(sql: string): string | undefined;
/** @param {string} sql */
export function firstWordOf(sql: string): string;
/**
 * A write inside a function that a query calls goes unnoticed.
 * @param {string} sql
 */
export function mayWrite(sql: string): boolean;
/**
 * Whether the statement may change what later statements of its session mean.
 * @param {string} sql
 */
export function changesSession(sql: string): boolean;
/**
 * Whether the result depends on the session's previous statements.
 * @param {string} sql
 */
export function readsSession(sql: string): boolean;
/** @param {string} sql */
export function takesAdvisoryLock(sql: string): boolean;
