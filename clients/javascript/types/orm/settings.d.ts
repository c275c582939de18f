export class LocalSettings {
    /** @param {import("../unit.js").Unit} unit @param {string} database @param {import("../drivers.js").Session} session */
    constructor(unit: import("../unit.js").Unit, database: string, session: import("../drivers.js").Session);
    unit: import("../unit.js").Unit;
    database: string;
    session: import("../drivers.js").Session;
    /** @template T @param {() => T | Promise<T>} call An inner call that is not inside another. @returns {Promise<T>} */
    during<T>(call: () => T | Promise<T>): Promise<T>;
    /**
     * Returns a promise if the statement must wait for it.
     * @param {string} sql @param {unknown} values @returns {Promise<unknown> | undefined}
     */
    before(sql: string, values: unknown): Promise<unknown> | undefined;
    #private;
}
