// A client's knowledge of one database, from which it names branches without the gateway.
import { monotonicMs } from "./clock.js";
import { builtin } from "./context.js";
import { Aborted, withoutEffect } from "./errors.js";

/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {import("./values.js").Template} Template */
/** @typedef {{text: string, offsetMs: number}} Name The cluster's clock is taken to be `offsetMs` ahead of ours. */

/** A gateway that does not answer takes at most this share of the application's time. */
const WAITING_SHARE = 0.01;

export class Database {
  /** Whether the server is known to take several statements as one. */
  hasCompounds = false;
  /** Whether a round trip costs more than the work that avoids it. The gateway decides that. */
  isDistant = false;
  /** Whether some connection has led through a pooler. */
  isPooled = false;
  /** Whether the server was asked if a connection's process id is its own. */
  hasAskedForPooler = false;
  /** @type {boolean | undefined} Some proxies close a connection that pipelines commands. The first attempt shows that. */
  passesPipelines;
  /** @type {Branch[]} Earlier blocks have left these names. */ spares = [];
  /** @type {WeakMap<Branch, {withinMs: number, receivedAt: number, expiry: number}>} */ #terms = new WeakMap();
  /** @type {Map<number, {template: Template, receivedAt: number}>} The last one for each timeout. */ #last = new Map();
  #nextTry = 0;

  /** @param {string} name @param {import("./transport.js").Transport} transport */
  constructor(name, transport) {
    this.name = name;
    this.transport = transport;
  }

  /** @param {number} withinMs @returns {Promise<Branch>} */
  async request(withinMs, once = false) {
    const path = `/v1/branches/${encodeURIComponent(this.name)}?within=${withinMs}ms`;
    const answer = await (once
      ? this.transport.callOnce("POST", path, withinMs)
      : this.transport.call("POST", path, undefined, undefined, { possible: false, withinMs }));
    return this.receive(withinMs, answer);
  }

  /**
   * @param {number} withinMs @param {Branch & {template: Template, keep_ms: number}} answer
   * @returns {Branch}
   */
  receive(withinMs, answer) {
    const receivedAt = monotonicMs();
    this.isDistant = answer.template.distant === true;
    this.hasCompounds = answer.template.compound === true;
    this.#terms.set(answer, { withinMs, receivedAt, expiry: receivedAt + answer.keep_ms });
    this.#last.set(withinMs, { template: answer.template, receivedAt });
    return answer;
  }

  /**
   * Asks the gateway only if no earlier block has left a name.
   * @param {number} withinMs @returns {Promise<Branch>}
   */
  async take(withinMs) {
    const now = monotonicMs();
    this.spares = this.spares.filter((spare) => now < (this.#terms.get(spare)?.expiry ?? 0));
    const index = this.spares.findIndex((spare) => this.#terms.get(spare)?.withinMs === withinMs);
    if (index >= 0) return this.spares.splice(index, 1)[0];
    const slot = [JSON.stringify({ database: this.name })];
    return this.transport.entrance.pass(undefined, slot, "", () => this.request(withinMs));
  }

  /**
   * If no gateway has ever answered, the result is a name that participants ignore.
   * @param {number} withinMs @param {boolean} isNeeded Whether the block is known to need such a gateway.
   * @returns {Promise<Name>}
   */
  async derive(withinMs, isNeeded) {
    const start = monotonicMs();
    if (!this.#last.has(withinMs) && isNeeded) await this.request(withinMs).catch(withoutEffect);
    if (!this.#last.has(withinMs) && start >= this.#nextTry) {
      await this.request(withinMs, true).catch(() => {
        this.#nextTry = start + Math.max(1000, (monotonicMs() - start) / WAITING_SHARE);
      });
    }
    const random = (await builtin("crypto")).randomUUID();
    const last = this.#last.get(withinMs);
    if (last === undefined) return { text: `local-${random}`, offsetMs: 0 };
    const offsetMs = last.template.time_ms - last.receivedAt;
    const time = Math.floor(monotonicMs() + offsetMs).toString(16).padStart(12, "0");
    return { text: last.template.name.replace("{time}", time).replace("{random}", random.slice(-11)), offsetMs };
  }

  /**
   * Throws unless a branch may be prepared under the derived name.
   * @param {Branch} fresh @param {Name} own
   */
  requireValid(fresh, own) {
    const { prefix, earliest_ms: earliestMs, latest_ms: latestMs } = /** @type {Template} */ (fresh.template);
    const ms = (this.#terms.get(fresh)?.receivedAt ?? 0) + own.offsetMs;
    const sameCluster = own.text.startsWith(prefix);
    if (sameCluster && earliestMs <= ms && ms <= latestMs) return;
    const why = sameCluster ? "a clock has jumped" : "no gateway of this cluster had answered when it began";
    const message = `${this.name}: the transaction cannot commit in two phases, because ${why}; run it again`;
    throw new Aborted({ reason: "SQL_FAILED", message, repeatable: true });
  }
}
