export class Turns {
    /**
     * @param {string} database @param {import("../dialects.js").Dialect} dialect
     * @param {import("../drivers.js").Session} session @param {import("../guard.js").Guard} guard @param {Terms} terms
     */
    constructor(database: string, dialect: import("../dialects.js").Dialect, session: import("../drivers.js").Session, guard: import("../guard.js").Guard, terms: Terms);
    /** @type {object | undefined} The owner of the latest turn. */ lastOwner: object | undefined;
    /** @type {object | undefined} The reserved connection that has taken an advisory lock. */ lockOwner: object | undefined;
    /** The number of statements that the server has not answered. */
    running: number;
    database: string;
    isPostgresql: boolean;
    session: import("../drivers.js").Session;
    guard: import("../guard.js").Guard;
    terms: Terms;
    /**
     * Call pass() afterwards.
     * @param {object} [owner]
     */
    take(owner?: object | undefined): Promise<void>;
    /**
     * Keeps the turn while the application's code runs.
     * @param {() => void} [giveUp] It must call pass().
     */
    pause(giveUp?: (() => void) | undefined): void;
    resume(): void;
    pass(): void;
    close(): void;
    /** @template T @param {() => Promise<T>} work @returns {Promise<T>} */
    inTurn<T>(work: () => Promise<T>): Promise<T>;
    /**
     * Sends a statement for the holder of the turn.
     * @param {string} sql @param {unknown} [values] @param {() => unknown} [perform] @returns {Promise<any>}
     */
    send(sql: string, values?: unknown, perform?: (() => unknown) | undefined): Promise<any>;
    /** @param {string | undefined} level One that an inner transaction asks for, in any library's spelling. */
    requireLevel(level: string | undefined): void;
    /**
     * Runs a transaction for the holder of the turn. Its local settings end with it.
     * @template T @param {() => Promise<T>} work
     * @param {boolean} [isImplicit] Whether it encloses a single operation, whose savepoint should cost no round trip.
     * @returns {Promise<T>}
     */
    inTransaction<T_1>(work: () => Promise<T_1>, isImplicit?: boolean | undefined): Promise<T_1>;
    /**
     * @template T
     * @param {string} name @param {(sql: string) => Promise<unknown>} send @param {() => Promise<T>} work
     * @returns {Promise<T>}
     */
    inSavepoint<T_2>(name: string, send: (sql: string) => Promise<unknown>, work: () => Promise<T_2>): Promise<T_2>;
    #private;
}
export type Terms = {
    /**
     * The longest wait for a transaction, stream or reserved connection that is idle.
     */
    patienceMs: number;
    /**
     * The block's isolation level.
     */
    level?: string | undefined;
    isSnapshot?: boolean | undefined;
    isDistant?: boolean | undefined;
};
