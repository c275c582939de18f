// Sends a commit request while distant databases are still preparing. Their participants wait for the prepares.
//
// Once the request may have left, a prepared branch can be committed at any moment, even if its prepare reports an
// error. The gateway's answer is therefore the outcome, unless a server has proved that it has prepared nothing.
import { clearTimeout, setImmediate, setTimeout } from "./clock.js";
import { Mixed, Unknown } from "./errors.js";

/** @typedef {import("./part.js").Part} Part */

export class Overlap {
  /** @type {Promise<unknown> | undefined} It resolves when the commit request has ended in any way. */ answered;
  /** @type {Map<Part, unknown>} */ #errors = new Map();
  /** @type {(error: unknown) => void} */ #stopWaiting = () => {};
  #writers;

  /** @param {Part[]} writers */
  constructor(writers) {
    this.#writers = writers;
  }

  /** Whether the transaction can never commit, whatever the gateway answers. */
  get isRejected() {
    return this.#writers.some((part) => part.isRejected);
  }

  /** @param {Part} part @param {string} id @param {boolean} overlaps */
  async #prepare(part, id, overlaps) {
    try {
      await part.prepare(id, overlaps);
    } catch (error) {
      if (part.isAbandoned) return;
      this.#errors.set(part, error);
      if (part.isRejected) this.#stopWaiting(error);
    }
  }

  /**
   * Waits for prepares that can no longer change the outcome, but only for their branches' timeout.
   * @param {Promise<void>[]} prepares
   */
  #finish(prepares) {
    const wait = (/** @type {Part} */ part, /** @type {number} */ index) =>
      new Promise((resolve) => {
        const timer = setTimeout(() => resolve(part.abandon()), part.withinMs);
        prepares[index].then(() => resolve(clearTimeout(timer)));
      });
    return Promise.all(this.#writers.map(wait));
  }

  #requireNoError() {
    const failed = this.#writers.filter((part) => this.#errors.has(part));
    if (failed.length > 0) throw this.#errors.get(failed.find((part) => part.isRejected) ?? failed[0]);
  }

  /**
   * Prepares all writers and commits them. It settles only after every prepare has ended or was abandoned.
   * @param {string} id @param {() => Promise<void>} request Makes the last checks, and sends the commit request.
   */
  async commit(id, request) {
    const overlaps = this.#writers.map((part) => part.canOverlap);
    const prepares = this.#writers.map((part, index) => this.#prepare(part, id, overlaps[index]));
    try {
      await Promise.all(prepares.filter((_, index) => !overlaps[index]));
      // A statement that the block did not await may still be on its way through a library to the guard.
      await new Promise((resolve) => setImmediate(() => resolve(undefined)));
      this.#requireNoError();
      await new Promise((resolve, reject) => {
        this.#stopWaiting = reject;
        this.answered = request().then(resolve, reject);
      });
    } catch (error) {
      await this.#finish(prepares);
      if (this.isRejected || !(error instanceof Unknown || error instanceof Mixed)) this.#requireNoError();
      throw error;
    }
    await this.#finish(prepares);
  }
}
