/**
 * Deletes some finished reservations that were created before a Unix time. Returns their ids in order.
 * @param {Session} session @param {number} before @param {string} afterId @returns {Promise<string[]>}
 */
export function purgeBatch(session: Session, before: number, afterId: string): Promise<string[]>;
/** Handles one call inside an open transaction. The caller commits, whatever the response is. */
export class Reservation {
    /**
     * @param {Session} session @param {Call} call @param {(tx: any, call: Call) => unknown} stepFunction
     * @param {number} retentionMs
     */
    constructor(session: Session, call: Call, stepFunction: (tx: any, call: Call) => unknown, retentionMs: number);
    prepare(): Promise<import("./calls.js").Response>;
    commit(): Promise<import("./calls.js").Response>;
    abort(): Promise<import("./calls.js").Response>;
    #private;
}
export type Call = import("./calls.js").Call;
export type Session = import("./database.js").Session;
