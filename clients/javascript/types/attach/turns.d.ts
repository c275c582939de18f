/**
 * @typedef {object} Terms
 * @property {number} patienceMs The longest wait for one transaction or stream.
 * @property {string} [level] The block's isolation level.
 * @property {boolean} [isSnapshot]
 */
export class Turns {
    /**
     * @param {string} database @param {import("../dialects.js").Dialect} dialect
     * @param {import("../drivers.js").Session} session @param {import("../guard.js").Guard} guard @param {Terms} terms
     */
    constructor(database: string, dialect: import("../dialects.js").Dialect, session: import("../drivers.js").Session, guard: import("../guard.js").Guard, terms: Terms);
    database: string;
    isPostgresql: boolean;
    session: import("../drivers.js").Session;
    guard: import("../guard.js").Guard;
    terms: Terms;
    /** Takes the turn for a stream, which cannot wait. Call pass() afterwards. */
    seize(): void;
    pass(): void;
    close(): void;
    /** @template T @param {() => Promise<T>} work @returns {Promise<T>} */
    inTurn<T>(work: () => Promise<T>): Promise<T>;
    /**
     * Throws if the statement must not run. Returns a promise if it must wait for that.
     * @param {string} sql @param {unknown} [values]
     */
    admit(sql: string, values?: unknown): Promise<unknown> | undefined;
    /**
     * Sends a statement for the holder of the turn.
     * @param {string} sql @param {unknown} [values] @param {() => Promise<unknown>} [perform]
     */
    send(sql: string, values?: unknown, perform?: (() => Promise<unknown>) | undefined): Promise<unknown>;
    /** @param {string | undefined} level One that an inner transaction asks for, in any library's spelling. */
    requireLevel(level: string | undefined): void;
    /** @template T @param {() => Promise<T>} work It sends its statements with send(). @returns {Promise<T>} */
    inSavepoint<T_1>(work: () => Promise<T_1>): Promise<T_1>;
    /**
     * Sets a savepoint, and keeps the turn until the resulting function is called.
     * @returns {Promise<(commits: boolean) => Promise<unknown>>}
     */
    begin(): Promise<(commits: boolean) => Promise<unknown>>;
    /** @param {unknown} cause */
    abort(cause: unknown): void;
    #private;
}
export type Terms = {
    /**
     * The longest wait for one transaction or stream.
     */
    patienceMs: number;
    /**
     * The block's isolation level.
     */
    level?: string | undefined;
    isSnapshot?: boolean | undefined;
};
