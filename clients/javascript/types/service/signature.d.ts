/**
 * Returns the secrets in a file, which has one on each line. Throws if it cannot be read, or is not in UTF-8.
 * @param {string | URL} path @returns {string[]}
 */
export function readSecrets(path: string | URL): string[];
/**
 * Ignores comments and quotes. In JavaScript, white space includes the byte order mark.
 * @param {string} lines @returns {string[]}
 */
export function splitSecrets(lines: string): string[];
/**
 * Throws a TypeError if the secret is malformed. The message does not contain the secret.
 * @param {string} secret @returns {Uint8Array}
 */
export function keyOf(secret: string): Uint8Array;
/**
 * @param {Uint8Array[]} keys @param {Headers} headers @param {Uint8Array} body
 * @param {number} now The time in Unix seconds.
 */
export function isAuthentic(keys: Uint8Array[], headers: Headers, body: Uint8Array, now: number): boolean;
/**
 * The names are in lower case.
 */
export type Headers = Record<string, string | string[] | undefined>;
