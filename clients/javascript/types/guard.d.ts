export class Guard {
    /** @type {Error | undefined} The first forbidden call. It fails the transaction even if the block catches it. */
    violation: Error | undefined;
    /** @type {Error | undefined} The deadlock or the time limit that has stopped the block. Later statements get it. */
    doom: Error | undefined;
    /** Whether the block's function has returned, so that only the hooks before the commit are left. */
    hasReturned: boolean;
    /** The number of inner transactions and connections that are still at work. */
    unfinished: number;
    /** @type {Promise<unknown>[]} Each settles when a statement that waits for its connection has left. */ unsent: Promise<unknown>[];
    /** @type {Set<object>} It has an entry for each statement that is queued or running, except cursors and streams. */
    unanswered: Set<object>;
    get state(): "ending" | "failed" | "mixed" | "preparing" | "requested" | "committed" | "unknown" | "open";
    /** Whether the block accepts statements and operations. */
    get open(): boolean;
    /** @param {State} state */
    hasReached(state: State): boolean;
    /** @param {State} next */
    moveTo(next: State): void;
    /** @param {string} action */
    forbid(action: string): import("./errors.js").Refused;
    /** When Promise.all() rejects, its other tasks continue. Their statements would commit by themselves. */
    forbidLate(): Error;
    /** Counts a statement as unanswered until the result is called. */
    expect(): () => undefined;
    /** Nobody would see the error of such a statement, and the code that waits for it would miss the commit. */
    requireAnswers(): void;
    /**
     * Returns an error that also fails the transaction.
     * @param {string} message
     */
    refuse(message: string): import("./errors.js").Refused;
    /**
     * Throws unless the block may make this call. Returns the command that controls the transaction, if that is allowed.
     * @param {object} connection @param {string | undefined} sql @param {string} method
     */
    admit(connection: object, sql: string | undefined, method: string, allowsControl?: boolean): string | undefined;
    /**
     * Returns a proxy for a connection or a prepared statement, which stops working at the end of the block.
     * @param {any} connection @param {boolean} [returnsPromises] @returns {any}
     */
    wrap(connection: any, returnsPromises?: boolean | undefined): any;
    #private;
}
export type State = keyof typeof rules.BLOCK_STATES;
import * as rules from "./rules.js";
