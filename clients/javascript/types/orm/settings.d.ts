/** @typedef {Map<string, string | symbol>} Made The signature of the statement that has last made each setting. */
export class LocalSettings {
    /** @param {import("../guard.js").Guard} guard @param {string} database @param {import("../drivers.js").Session} session */
    constructor(guard: import("../guard.js").Guard, database: string, session: import("../drivers.js").Session);
    guard: import("../guard.js").Guard;
    database: string;
    session: import("../drivers.js").Session;
    /**
     * Runs an inner call that is not inside another.
     * @template T @param {object} scope @param {() => T | Promise<T>} call @returns {Promise<T>}
     */
    during<T>(scope: object, call: () => T | Promise<T>): Promise<T>;
    /**
     * Returns a promise if the statement must wait for it.
     * @param {string} sql @param {unknown} values @returns {Promise<unknown> | undefined}
     */
    before(sql: string, values: unknown): Promise<unknown> | undefined;
    #private;
}
/**
 * The signature of the statement that has last made each setting.
 */
export type Made = Map<string, string | symbol>;
