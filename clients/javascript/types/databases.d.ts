/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {{text: string, madeAt: number}} Name `madeAt` is the performance.now() of the time in the text. */
/** A name ends with these digits. The first 12 are the Unix time in milliseconds, and 17 to 27 are random. */
export const ID_DIGITS: 32;
export class Database {
    /** @param {string} name @param {import("./transport.js").Transport} transport */
    constructor(name: string, transport: import("./transport.js").Transport);
    survey: Survey;
    /** @type {Branch[]} Earlier blocks have left these names. */ spares: Branch[];
    name: string;
    transport: import("./transport.js").Transport;
    /** Whether a round trip costs more than the work that avoids it. */
    get isDistant(): boolean;
    /** @param {number} ms The duration of one of the package's own requests to the server. */
    noteRequest(ms: number): void;
    /** @param {number} withinMs @returns {Promise<Branch>} */
    request(withinMs: number, once?: boolean): Promise<Branch>;
    /** @param {number} withinMs @param {Branch & {keep_ms?: number, overlap_ms?: number}} answer @returns {Branch} */
    receive(withinMs: number, answer: Branch & {
        keep_ms?: number;
        overlap_ms?: number;
    }): Branch;
    /**
     * Asks the gateway only if no earlier block has left a name.
     * @param {number} withinMs @returns {Promise<Branch>}
     */
    take(withinMs: number): Promise<Branch>;
    /**
     * If no gateway has ever answered, the result is a name that participants ignore.
     * @param {number} withinMs @returns {Promise<Name>}
     */
    derive(withinMs: number): Promise<Name>;
    /**
     * Returns the statements of a branch that the gateway has just named, with a derived name in them.
     * @param {Branch} fresh @param {Name} own @returns {Branch}
     */
    rename(fresh: Branch, own: Name): Branch;
    #private;
}
export type Branch = import("./values.js").Branch;
/**
 * `madeAt` is the performance.now() of the time in the text.
 */
export type Name = {
    text: string;
    madeAt: number;
};
import { Survey } from "./survey.js";
