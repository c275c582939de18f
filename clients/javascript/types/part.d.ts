export class Part {
    /**
     * @param {import("./unit.js").Unit} unit @param {string} name @param {import("./dialects.js").Dialect} dialect
     * @param {import("./drivers.js").Session} session @param {boolean} hasCompany Whether other parts may follow.
     * @param {import("./tap.js").User} [link] It has the connection, and passes its statements on.
     */
    constructor(unit: import("./unit.js").Unit, name: string, dialect: import("./dialects.js").Dialect, session: import("./drivers.js").Session, hasCompany: boolean, link?: import("./tap.js").User | undefined);
    /** @type {string | undefined} The isolation level, if the package or an ORM has set it. */ level: string | undefined;
    /** Whether the server has proved that the branch is not prepared, and never will be. */
    isRejected: boolean;
    isAbandoned: boolean;
    /** Whether a prepare is running. */
    isPreparing: boolean;
    /** @type {Branch} */ branch: Branch;
    /** @type {Mixed | undefined} The outcome unless the transaction commits. */ mixed: Mixed | undefined;
    /** @type {unknown} The driver's error that kept this part from committing. */ nativeError: unknown;
    unit: import("./unit.js").Unit;
    database: import("./databases.js").Database;
    dialect: import("./dialects.js").Dialect;
    session: import("./drivers.js").Session;
    withinMs: number;
    hasCompany: boolean;
    hear: ((sql: string, error: any, rows: number) => void) | undefined;
    /**
     * Receives each of the block's statements before it is sent. It returns and throws what Guard.admit() does.
     * @param {string | undefined} sql @param {string} method
     */
    admit(sql: string | undefined, method: string, allowsControl?: boolean): string | undefined;
    /** After a driver's timeout, the statement counts as running until the server has answered a later one. */
    expect(): (error: any) => void;
    /** @param {string} [isolationLevel] @param {string} [first] The first statement, if it is known. */
    begin(isolationLevel?: string | undefined, first?: string | undefined): Promise<void>;
    hasWritten(): Promise<boolean>;
    /** Ends the work of a branch that will not be prepared. Its locks remain. */
    end(): Promise<void | undefined>;
    /** Commits in one phase, after end(). */
    commit(): Promise<void>;
    /**
     * Gets the statements for prepare(), and throws if that would free a lock.
     * @param {AbortSignal} [signal] It ends the wait for the gateway.
     */
    plan(signal?: AbortSignal | undefined): Promise<void>;
    /**
     * Whether the commit request may leave during the prepare. A prepare that is certain to fail, or waits behind a
     * statement, would only keep the participant waiting.
     */
    get canOverlap(): boolean;
    /** @param {string} id @param {boolean} [overlaps] */
    prepare(id: string, overlaps?: boolean | undefined): Promise<void>;
    /** Whether the connection has broken, or must be closed. */
    get isLost(): boolean;
    /** Returns this part's entry in a report, if it has one. The server may give a lost session's number to another. */
    describe(): {
        database: string;
        session: any;
        mark: number | undefined;
        branch: string | undefined;
    } | undefined;
    /**
     * Ends the running statement from outside the block.
     * @param {object} [properties] If the block is still at work, the statement's error gets these, and the part rolls
     *   back. A prepare keeps its error, because a cancellation does not prove that it has failed.
     */
    stop(properties?: object | undefined): Promise<void>;
    /** Gives up the connection of a prepare that does not answer. The participant finishes the branch. */
    abandon(): void;
    /** If the rollback fails, the connection is closed, and the participant rolls a prepared branch back. */
    rollBack(): Promise<void>;
    /** Rolls back a branch that cannot commit. No participant would end one that is in the wrong database. */
    withdraw(): Promise<void>;
    /** @param {{error: unknown}} [failure] */
    close(failure?: {
        error: unknown;
    } | undefined): void;
    #private;
}
export type Branch = import("./values.js").Branch;
import { Mixed } from "./errors.js";
