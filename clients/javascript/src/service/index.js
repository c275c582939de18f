// Lets your own HTTP service take part in Assent's transactions.
import { requireKnown } from "../errors.js";
import { Reservation, purgeBatch } from "./barrier.js";
import { MAX_BODY_BYTES, parseCall, response } from "./calls.js";
import { inTransaction, sessionsOf } from "./database.js";
import { serve } from "./http.js";
import { isAuthentic, keyOf, splitSecrets } from "./signature.js";

export { Refusal } from "./calls.js";
export { readSecrets } from "./signature.js";

/** @typedef {import("./calls.js").Call} Call */
/** @typedef {import("./calls.js").Response} Response */
/**
 * A function that receives a connection inside a transaction. It must await all of its statements, and must not
 * commit, roll back or release the connection.
 * @template P
 * @typedef {(tx: import("../atomic.js").Connection<P>, call: Call) => unknown} StepFunction
 */
/**
 * @template P
 * @typedef {object} ServiceOptions
 * @property {string | string[]} secrets The secret, or several during a rotation.
 * @property {StepFunction<P>} prepare Returns a result that JSON can express, or throws a Refusal.
 * @property {StepFunction<P>} commit
 * @property {StepFunction<P>} abort
 * @property {number} [retentionMs] The age from which a prepare is refused, and purge() deletes a finished
 *   reservation. The default is 7 days.
 * @property {(error: Error) => void} [onError] Logs a call that failed. The default is console.error.
 */

const WEEK_MS = 7 * 24 * 3600 * 1000;

/**
 * A service that takes part in transactions. Any number of processes can serve its calls.
 * @template {object} P
 */
export class Service {
  #open;
  #keys;
  #functions;
  #retentionMs;
  #onError;

  /**
   * Throws a TypeError if an argument is not valid.
   * @param {P} pool A pool of pg or mysql2. The caller remains responsible for closing it.
   * @param {ServiceOptions<P>} options
   */
  constructor(pool, options) {
    requireKnown(options, "secrets", "prepare", "commit", "abort", "retentionMs", "onError");
    const { secrets = [], prepare, commit, abort, retentionMs = WEEK_MS, onError = console.error } = options;
    for (const [name, value] of Object.entries({ prepare, commit, abort, onError })) {
      if (typeof value !== "function") throw new TypeError(`${name} must be a function`);
    }
    if (!(retentionMs > 0)) throw new TypeError("retentionMs must be a positive number");
    this.#keys = (Array.isArray(secrets) ? secrets : splitSecrets(String(secrets))).map(keyOf);
    if (this.#keys.length === 0) throw new TypeError("a service needs at least one secret");
    this.#open = sessionsOf(pool);
    this.#functions = { prepare, commit, abort };
    this.#retentionMs = retentionMs;
    this.#onError = onError;
    /**
     * A request listener for node:http, and a route handler for Express. It reads the request's body itself.
     * @type {(request: object, response: object) => Promise<void>}
     */
    this.handler = (request, outgoing) => serve(this, onError, request, outgoing);
  }

  /** Creates the table assent_barrier unless it exists. Rejects with the driver's errors. */
  async createTable() {
    const create = () => inTransaction(this.#open, (session) => session.query(session.dialect.create));
    // In PostgreSQL, the statement fails if another process creates the table at the same time.
    await create().catch(create);
  }

  /**
   * Deletes the finished reservations that are older than the retention time, and returns their number.
   * It can run while the service handles calls. It rejects with the driver's errors.
   */
  async purge() {
    const before = Math.floor(Math.max(0, Date.now() - this.#retentionMs) / 1000);
    for (let count = 0, afterId = ""; ; ) {
      const ids = await inTransaction(this.#open, (session) => purgeBatch(session, before, afterId));
      if (ids.length === 0) return count;
      count += ids.length;
      afterId = ids[ids.length - 1];
    }
  }

  /**
   * Handles a request independently of any web framework.
   * If a function or the database fails, it passes the error to `onError` and resolves with status 500.
   * @param {string} method @param {import("./signature.js").Headers} headers The names must be in lower case.
   * @param {Uint8Array} body The bytes exactly as they were received. @returns {Promise<Response>}
   */
  async handle(method, headers, body) {
    if (method !== "POST") return response(405, "the method must be POST");
    if (!(body instanceof Uint8Array)) throw new TypeError("the body must be the request's bytes, in a Uint8Array");
    if (body.length > MAX_BODY_BYTES) return response(413, "the body exceeds 128 KiB");
    if (!isAuthentic(this.#keys, headers, body, Date.now() / 1000)) {
      return response(401, "the signature or the timestamp is not valid");
    }
    const call = parseCall(body);
    if (call === null) return response(400, "the body is not a valid call");
    try {
      return await inTransaction(this.#open, (session) =>
        new Reservation(session, call, this.#functions[call.step], this.#retentionMs)[call.step](),
      );
    } catch (cause) {
      this.#onError(new Error(`${call.step} of reservation ${call.id} failed`, { cause }));
      return response(500, "the call failed; see the service's log");
    }
  }
}
