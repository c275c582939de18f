// What calls take and give, and its form in JSON.
import { bytesOf, numberOf, typedValue } from "./sql.js";

/** @typedef {string | Uint8Array} Data A key or a value. Text is stored as UTF-8. */
/** @typedef {{prefix?: Data, start?: Data, end?: Data}} Keys A prefix, or from start up to but not including end. */
/** @typedef {{entries: Entry[], truncated: boolean}} Range */
/**
 * @typedef {Data | bigint | boolean | Date | {number: string} | unknown[] | Record<string, unknown> | null} SqlValue
 *   An exact fraction is {number: "19.99"}. Any other object is JSON, and an array is a PostgreSQL array.
 */
/** @typedef {{count: number, columns: string[], types?: (string | null)[], rows: SqlValue[][]}} Rows */
/**
 * @typedef {{name: string, prefix: string, time_ms: number, earliest_ms: number, latest_ms: number, prepare: string[],
 *   overlapped?: string[], compound?: boolean, rest_ms?: number, distant?: boolean, keeps_locks?: boolean}} Template
 */
/**
 * @typedef {{branch: string, begin: string[], prepare: string[], prepare_with_id?: string[], impaired?: boolean,
 *   template?: Template}} Branch
 */
/** @typedef {Entry | Range | Rows | Reply | {lost: string} | null} Result Null for writes, checks and absent keys. */
/**
 * @typedef {{id: string, txid: string, timestamp: string, session: string, results: Result[],
 *   databases?: "committed" | "unconfirmed" | "mixed", warning?: string}} Commit
 */
/** @typedef {{txid: string, key: Uint8Array, value: Uint8Array | null}} Change A deleted key has null. */
/** @typedef {{txid: string, topic: Uint8Array, key: Uint8Array, type: Uint8Array, payload: Uint8Array}} Event */
/** @typedef {{timestamp: string, changes: (Change | Event)[]}} Update What was committed at one timestamp. */

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Bytes as UTF-8; throws a TypeError if they are not.
 * @param {Uint8Array} bytes
 */
export function text(bytes) {
  return decoder.decode(bytes);
}

/** @param {Data} data */
export function hex(data) {
  const bytes = typeof data === "string" ? encoder.encode(data) : data;
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** @param {unknown} value @returns {unknown} */
export function encode(value) {
  if (typeof value === "number" && !Number.isSafeInteger(value)) {
    throw new RangeError(`${value} is not a safe integer; use a bigint for values beyond 53 bits`);
  }
  if (typeof value === "bigint") return String(value);
  return value instanceof Uint8Array ? { hex: hex(value) } : value;
}

/** @param {string | {hex: string}} data */
function decode(data) {
  if (typeof data === "string") return encoder.encode(data);
  return bytesOf(data.hex);
}

/** A key that exists. */
export class Entry {
  /** @param {{key: string | {hex: string}, value: string | {hex: string}, version?: string}} json */
  constructor(json) {
    this.key = decode(json.key);
    this.value = decode(json.value);
    /** The result of an add has none. */
    this.version = json.version;
  }

  /** The value as UTF-8. */
  get text() {
    return text(this.value);
  }
}

/** A service's response to the prepare call. */
export class Reply {
  /** @param {{service: string, result: string | {hex: string}}} json */
  constructor(json) {
    this.service = json.service;
    /** The response's body, which may be empty. */
    this.result = decode(json.result);
  }

  /**
   * Decodes the result, or returns null if it is empty. Throws if it is not JSON.
   * @returns {any}
   */
  json() {
    return this.result.length === 0 ? null : JSON.parse(text(this.result));
  }
}

/**
 * Returns the value as JSON. A bigint keeps all its digits. Throws a TypeError for undefined, NaN or an infinity.
 * @param {unknown} value
 */
export function strictJson(value) {
  const json = JSON.stringify(value, (_, member) => {
    if (typeof member === "bigint") return /** @type {any} */ (JSON).rawJSON(`${member}`);
    if (typeof member !== "number" || Number.isFinite(member)) return member;
    throw new TypeError(`JSON cannot express ${member}`);
  });
  if (json === undefined) throw new TypeError(`JSON cannot express a value of type ${typeof value}; use null instead`);
  return json;
}

/** @param {any} json */
export function entryOf(json) {
  return json.found ? new Entry(json) : null;
}

/** @param {SqlValue | number} value @returns {unknown} */
export function sqlParameter(value) {
  if (value === undefined) throw new TypeError("an SQL parameter is undefined; pass null to send NULL");
  if (typeof value === "bigint" || (Number.isFinite(value) && !Number.isInteger(value))) return { number: `${value}` };
  if (value instanceof Date) return { timestamp: value.toISOString() };
  if (Array.isArray(value)) return value.map(sqlParameter);
  if (/** @type {any} */ (JSON).isRawJSON(value)) return strictJson(value);
  if (value === null || Object.getPrototypeOf(value) !== Object.prototype) return encode(value);
  return ["number", "hex"].includes(Object.keys(value).join()) ? value : strictJson(value);
}

/**
 * @param {(string | {hex: string} | {number: string} | null)[]} json
 * @param {(string | null)[]} types @param {boolean} typed @returns {SqlValue[]}
 */
function rowOf(json, types, typed) {
  return json.map((value, column) => {
    const type = types[column];
    if (typeof value === "string") return type && (typed || type === "boolean") ? typedValue(value, type) : value;
    if (value === null) return value;
    return "hex" in value ? decode(value) : numberOf(value.number);
  });
}

/** @param {any} json @param {boolean} typed @returns {Result} */
function resultOf(json, typed) {
  if (json === null || "lost" in json) return json;
  if ("service" in json) return new Reply(json);
  if ("rows" in json) {
    const { types = [], rows, ...rest } = json;
    return { ...rest, ...(typed && { types }), rows: rows.map((/** @type {any} */ row) => rowOf(row, types, typed)) };
  }
  return "entries" in json ? { ...json, entries: json.entries.map(entryOf) } : entryOf(json);
}

/**
 * @param {any} json
 * @param {Set<number>} [typed] the statements whose values are converted by their columns' types
 * @returns {Commit}
 */
export function commitOf({ status, results = [], ...commit }, typed = new Set()) {
  const all = /** @type {unknown[]} */ (results);
  return { ...commit, results: all.map((result, index) => resultOf(result, typed.has(index))) };
}

/** @param {any} json @returns {Change | Event} */
export function changeOf({ txid, key, value, topic, type, payload }) {
  if (topic === undefined) return { txid, key: decode(key), value: value === undefined ? null : decode(value) };
  return { txid, topic: decode(topic), key: decode(key), type: decode(type), payload: decode(payload) };
}
