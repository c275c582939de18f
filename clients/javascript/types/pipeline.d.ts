/**
 * Whether the driver's transaction status is older than a statement that was posted.
 * @param {object} client
 */
export function hasPosted(client: object): boolean;
/**
 * In its own pipeline mode, the driver would send a second statement after the Sync of the first.
 * @param {any} client @returns {boolean}
 */
export function canPost(client: any): boolean;
/**
 * Resolves when the server has run the statements. If one fails, the client is closed, and its queries get the error.
 * @param {any} client @param {string[]} statements They must return no rows.
 * @param {boolean} isInTransaction A Sync is then safe, and starts the server's timeout for idle transactions.
 * @returns {Promise<void>}
 */
export function post(client: any, statements: string[], isInTransaction: boolean): Promise<void>;
export type Request = {
    last: string;
    count: number;
    resolve: () => void;
    reject: (error: unknown) => void;
};
