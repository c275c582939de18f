/**
 * Bytes as UTF-8; throws a TypeError if they are not.
 * @param {Uint8Array} bytes
 */
export function text(bytes: Uint8Array): string;
/** @param {Data} data */
export function hex(data: Data): string;
/** @param {unknown} value @returns {unknown} */
export function encode(value: unknown): unknown;
/**
 * Returns the value as JSON. A bigint keeps all its digits. Throws a TypeError for undefined, NaN or an infinity.
 * @param {unknown} value
 */
export function strictJson(value: unknown): string;
/** @param {any} json */
export function entryOf(json: any): Entry | null;
/** @param {SqlValue | number} value @returns {unknown} */
export function sqlParameter(value: SqlValue | number): unknown;
/**
 * @param {any} json
 * @param {Set<number>} [typed] the statements whose values are converted by their columns' types
 * @returns {Commit}
 */
export function commitOf({ status, results, ...commit }: any, typed?: Set<number> | undefined): Commit;
/** @param {any} json @returns {Change | Event} */
export function changeOf({ txid, key, value, topic, type, payload }: any): Change | Event;
/** A key that exists. */
export class Entry {
    /** @param {{key: string | {hex: string}, value: string | {hex: string}, version?: string}} json */
    constructor(json: {
        key: string | {
            hex: string;
        };
        value: string | {
            hex: string;
        };
        version?: string;
    });
    key: Uint8Array;
    value: Uint8Array;
    /** The result of an add has none. */
    version: string | undefined;
    /** The value as UTF-8. */
    get text(): string;
}
/** A service's response to the prepare call. */
export class Reply {
    /** @param {{service: string, result: string | {hex: string}}} json */
    constructor(json: {
        service: string;
        result: string | {
            hex: string;
        };
    });
    service: string;
    /** The response's body, which may be empty. */
    result: Uint8Array;
    /**
     * Decodes the result, or returns null if it is empty. Throws if it is not JSON.
     * @returns {any}
     */
    json(): any;
}
/**
 * A key or a value. Text is stored as UTF-8.
 */
export type Data = string | Uint8Array;
/**
 * A prefix, or from start up to but not including end.
 */
export type Keys = {
    prefix?: Data;
    start?: Data;
    end?: Data;
};
export type Range = {
    entries: Entry[];
    truncated: boolean;
};
/**
 * An exact fraction is {number: "19.99"}. Any other object is JSON, and an array is a PostgreSQL array.
 */
export type SqlValue = Data | bigint | boolean | Date | {
    number: string;
} | unknown[] | Record<string, unknown> | null;
export type Rows = {
    count: number;
    columns: string[];
    types?: (string | null)[];
    rows: SqlValue[][];
};
export type Template = {
    name: string;
    prefix: string;
    time_ms: number;
    earliest_ms: number;
    latest_ms: number;
    prepare: string[];
    overlapped?: string[];
    compound?: boolean;
    rest_ms?: number;
    distant?: boolean;
    keeps_locks?: boolean;
};
export type Branch = {
    branch: string;
    begin: string[];
    prepare: string[];
    prepare_with_id?: string[];
    impaired?: boolean;
    template?: Template;
};
/**
 * Null for writes, checks and absent keys.
 */
export type Result = Entry | Range | Rows | Reply | {
    lost: string;
} | null;
export type Commit = {
    id: string;
    txid: string;
    timestamp: string;
    session: string;
    results: Result[];
    databases?: "committed" | "unconfirmed" | "mixed";
    warning?: string;
};
/**
 * A deleted key has null.
 */
export type Change = {
    txid: string;
    key: Uint8Array;
    value: Uint8Array | null;
};
export type Event = {
    txid: string;
    topic: Uint8Array;
    key: Uint8Array;
    type: Uint8Array;
    payload: Uint8Array;
};
/**
 * What was committed at one timestamp.
 */
export type Update = {
    timestamp: string;
    changes: (Change | Event)[];
};
