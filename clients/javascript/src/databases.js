// A client's knowledge of one database, from which it names branches without the gateway and judges the distance.
import { builtin } from "./context.js";
import { Aborted, repeatable } from "./errors.js";
import { Survey } from "./survey.js";

/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {{text: string, madeAt: number}} Name `madeAt` is the performance.now() of the time in the text. */

/** A name ends with these digits. The first 12 are the Unix time in milliseconds, and 17 to 27 are random. */
export const ID_DIGITS = 32;
const SKEW_MS_MAX = 5000;
/** A gateway that does not answer takes at most this share of the application's time. */
const WAITING_SHARE = 0.01;
const FASTEST_AGE_MS_MAX = 60_000;

/** @param {Name} name */
function clockOf({ text, madeAt }) {
  return parseInt(text.slice(-ID_DIGITS, 12 - ID_DIGITS), 16) + Math.floor(performance.now() - madeAt);
}

/**
 * A name is assent-CLUSTER-NODE-ID. The node may differ, because a new owner accepts its predecessor's names.
 * @param {string} name
 */
function clusterOf(name) {
  return name.replace(/-[^-]*-[^-]*$/, "");
}

export class Database {
  survey = new Survey();
  /** @type {Branch[]} Earlier blocks have left these names. */ spares = [];
  /** @type {WeakMap<Branch, {withinMs: number, expiry: number}>} */ #terms = new WeakMap();
  /** @type {Map<number, Name>} The gateway's last name for each timeout. */ #last = new Map();
  #nextTry = 0;
  /** A gateway of release 0.4.0 gives no threshold, and no database is then distant. */
  #overlapMs = Infinity;
  #fastest = { ms: 0, expiry: 0 };

  /** @param {string} name @param {import("./transport.js").Transport} transport */
  constructor(name, transport) {
    this.name = name;
    this.transport = transport;
  }

  /** Whether a round trip costs more than the work that avoids it. */
  get isDistant() {
    return this.#fastest.ms >= this.#overlapMs;
  }

  /** @param {number} ms The duration of one of the package's own requests to the server. */
  noteRequest(ms) {
    const now = performance.now();
    if (ms <= this.#fastest.ms || now > this.#fastest.expiry) this.#fastest = { ms, expiry: now + FASTEST_AGE_MS_MAX };
  }

  /** @param {number} withinMs @returns {Promise<Branch>} */
  async request(withinMs, once = false) {
    const path = `/v1/branches/${encodeURIComponent(this.name)}?within=${withinMs}ms`;
    const answer = await (once
      ? this.transport.callOnce("POST", path, withinMs)
      : this.transport.call("POST", path, undefined, undefined, { possible: false, withinMs }));
    return this.receive(withinMs, answer);
  }

  /** @param {number} withinMs @param {Branch & {keep_ms?: number, overlap_ms?: number}} answer @returns {Branch} */
  receive(withinMs, answer) {
    this.#overlapMs = answer.overlap_ms ?? Infinity;
    this.#terms.set(answer, { withinMs, expiry: performance.now() + (answer.keep_ms ?? 0) });
    this.#last.set(withinMs, { text: answer.branch, madeAt: performance.now() });
    return answer;
  }

  /**
   * Asks the gateway only if no earlier block has left a name.
   * @param {number} withinMs @returns {Promise<Branch>}
   */
  async take(withinMs) {
    const now = performance.now();
    this.spares = this.spares.filter((spare) => now < (this.#terms.get(spare)?.expiry ?? 0));
    const index = this.spares.findIndex((spare) => this.#terms.get(spare)?.withinMs === withinMs);
    if (index >= 0) return this.spares.splice(index, 1)[0];
    const slot = [JSON.stringify({ database: this.name })];
    return this.transport.entrance.pass(undefined, slot, "", () => this.request(withinMs));
  }

  /**
   * If no gateway has ever answered, the result is a name that participants ignore.
   * @param {number} withinMs @returns {Promise<Name>}
   */
  async derive(withinMs) {
    const start = performance.now();
    if (!this.#last.has(withinMs) && start >= this.#nextTry) {
      await this.request(withinMs, true).catch(() => {
        this.#nextTry = start + Math.max(1000, (performance.now() - start) / WAITING_SHARE);
      });
    }
    const random = (await builtin("crypto")).randomUUID();
    const last = this.#last.get(withinMs);
    if (last === undefined) return { text: `local-${random}`, madeAt: start };
    const id = last.text.slice(-ID_DIGITS);
    const digits = clockOf(last).toString(16).padStart(12, "0") + id.slice(12, 17) + random.slice(-11) + id.slice(28);
    return { text: last.text.slice(0, -ID_DIGITS) + digits, madeAt: performance.now() };
  }

  /**
   * Returns the statements of a branch that the gateway has just named, with a derived name in them.
   * @param {Branch} fresh @param {Name} own @returns {Branch}
   */
  rename(fresh, own) {
    const sameCluster = clusterOf(own.text) === clusterOf(fresh.branch);
    const skewMs = Math.abs(clockOf(own) - clockOf({ text: fresh.branch, madeAt: performance.now() }));
    if (sameCluster && skewMs <= SKEW_MS_MAX)
      return JSON.parse(JSON.stringify(fresh).replaceAll(fresh.branch, own.text));
    const why = sameCluster ? "a clock has jumped" : "no gateway of this cluster had answered when it began";
    const message = `${this.name}: the transaction cannot commit in two phases, because ${why}; run it again`;
    const error = new Aborted({ reason: "SQL_FAILED", message });
    repeatable.add(error);
    throw error;
  }
}
