// Finds out whether a branch has written, and asks the server only if its connection has not shown that.
import * as rules from "./rules.js";
import { tapOf } from "./tap.js";

/** @typedef {import("./drivers.js").Session} Session */

export class PostgresqlWrites {
  #seen = false;
  /** Whether a statement that has bypassed the tap has ended the transaction. */
  hasEnded = false;
  #hear = (/** @type {{text: string}} */ { text }) => {
    this.#seen ||= rules.CHANGED_ROWS.test(text);
    this.hasEnded ||= /^(COMMIT|BEGIN|START|PREPARE TRANSACTION)/.test(text);
  };

  /** @param {Session} session */
  constructor(session) {
    this.session = session;
  }

  begun() {
    this.session.connection.connection?.on("commandComplete", this.#hear);
  }

  note() {}

  async hasWritten() {
    return this.#seen || (await this.session.query(rules.HAS_ONLY_READ)).rowCount !== 1;
  }

  close() {
    this.session.connection.connection?.off("commandComplete", this.#hear);
  }
}

/** The server counts writes only for the whole session, so a first count must precede the branch's statements. */
export class XaWrites {
  #seen = false;
  #isEmpty = true;
  /** @type {Promise<string | undefined> | undefined} */ #before;
  hasEnded = false; // The server itself rejects every statement that would end an XA transaction.

  /** @param {Session} session @param {boolean} counts Without a count, any statement counts as a write. */
  constructor(session, counts) {
    this.session = session;
    this.counts = counts;
  }

  /** @param {unknown} [counts] The rows of the first count, if it has come with the beginning. */
  begun(counts) {
    if (counts) this.#before = Promise.resolve(JSON.stringify(counts));
  }

  /** @param {string} sql The driver runs it after any statement that this method sends. */
  note(sql) {
    this.#seen ||= rules.WRITING_STATEMENT.test(sql);
    if (this.#isEmpty && !this.#seen && !this.#before && this.counts) {
      const { connection } = this.session;
      const [commands, count] = [tapOf(connection).commands, this.#count().catch(() => undefined)];
      // A wrapper of query() could delay the count.
      if (!connection.addCommand || tapOf(connection).commands > commands) this.#before = count;
    }
    this.#isEmpty = false;
  }

  async #count() {
    return JSON.stringify(await this.session.query(rules.COUNT_WRITES));
  }

  async hasWritten() {
    if (this.#seen || this.#isEmpty) return this.#seen;
    const before = await this.#before;
    return !before || before === "[]" || before !== (await this.#count());
  }

  close() {}
}
