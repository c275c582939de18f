/** @typedef {import("./drivers.js").Session} Session */
export class PostgresqlWrites {
    /** @param {Session} session */
    constructor(session: Session);
    /** Whether a statement that has bypassed the tap has ended the transaction. */
    hasEnded: boolean;
    session: import("./drivers.js").Session;
    begun(): void;
    note(): void;
    hasWritten(): Promise<boolean>;
    close(): void;
    #private;
}
/** The server counts writes only for the whole session, so a first count must precede the branch's statements. */
export class XaWrites {
    /** @param {Session} session @param {boolean} counts Without a count, any statement counts as a write. */
    constructor(session: Session, counts: boolean);
    hasEnded: boolean;
    session: import("./drivers.js").Session;
    counts: boolean;
    /** @param {unknown} [counts] The rows of the first count, if it has come with the beginning. */
    begun(counts?: unknown): void;
    /** @param {string} sql The driver runs it after any statement that this method sends. */
    note(sql: string): void;
    hasWritten(): Promise<boolean>;
    close(): void;
    #private;
}
export type Session = import("./drivers.js").Session;
