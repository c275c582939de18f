/**
 * Implements Client.snapshot().
 * @template T
 * @param {import("./client.js").Client} client @param {import("./transport.js").Transport} transport
 * @param {object} sources @param {(connections: any, snapshot: Snapshot) => T | Promise<T>} block
 * @param {{limitMs?: number}} options @returns {Promise<T>}
 */
export function snapshot<T>(client: import("./client.js").Client, transport: import("./transport.js").Transport, sources: object, block: (connections: any, snapshot: Snapshot) => T | Promise<T>, options: {
    limitMs?: number;
}): Promise<T>;
export type Session = import("./drivers.js").Session;
export type Entry = import("./values.js").Entry;
/**
 * Reads keys at the instant that the block's connections show.
 */
export type Snapshot = {
    timestamp: string;
    get: (key: import("./values.js").Data) => Promise<Entry | null>;
    scan: (keys: import("./values.js").Keys & {
        descending?: boolean;
    }) => AsyncGenerator<Entry, void, undefined>;
};
