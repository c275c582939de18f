/** @typedef {import("./drivers.js").Session} Session */
export class PostgresqlWrites {
    /** @param {Session} session */
    constructor(session: Session);
    session: import("./drivers.js").Session;
    begun(): Promise<void>;
    hasWritten(): Promise<boolean>;
    close(): void;
    #private;
}
/** The server counts writes only for the whole session, so a first count must precede the branch's statements. */
export class XaWrites {
    /**
     * Call this before XA START. All commands of mysql2 pass through addCommand(), and run in that order.
     * @param {Session} session
     */
    constructor(session: Session);
    close: () => void;
    session: import("./drivers.js").Session;
    /** @param {unknown} [counts] The rows of the first count, if it has come with the beginning. */
    begun(counts?: unknown): Promise<void>;
    hasWritten(): Promise<boolean>;
    #private;
}
export type Session = import("./drivers.js").Session;
