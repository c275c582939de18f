// Finds out whether a branch has written, and asks the server only if its connection has not shown that.
import * as rules from "./rules.js";

/** @typedef {import("./drivers.js").Session} Session */

export class PostgresqlWrites {
  #seen = false;
  #note = (/** @type {{text: string}} */ { text }) => void (this.#seen ||= rules.CHANGED_ROWS.test(text));

  /** @param {Session} session */
  constructor(session) {
    this.session = session;
  }

  async begun() {
    this.session.connection.connection?.on("commandComplete", this.#note);
  }

  async hasWritten() {
    return this.#seen || (await this.session.query(rules.HAS_ONLY_READ)).rowCount !== 1;
  }

  close() {
    this.session.connection.connection?.off("commandComplete", this.#note);
  }
}

/** The server counts writes only for the whole session, so a first count must precede the branch's statements. */
export class XaWrites {
  #seen = false;
  /** The number of commands that the driver has shown, including those that begin the branch. */
  #observed = 0;
  #isEmpty = false;
  /** @type {Promise<string | undefined> | undefined} */ #before;
  close = () => {};

  /**
   * Call this before XA START. All commands of mysql2 pass through addCommand(), and run in that order.
   * @param {Session} session
   */
  constructor(session) {
    this.session = session;
    if (session.announce) {
      session.announce = (sql) => (this.#needsCount(sql) ? (this.#before = this.#tryCount()) : this.#before);
      return;
    }
    const { connection } = session;
    const add = connection.addCommand;
    if (typeof add !== "function" || Object.hasOwn(connection, "addCommand")) return;
    const observe = (connection.addCommand = (/** @type {{sql?: string, query?: string}} */ command) => {
      const number = ++this.#observed;
      if (this.#needsCount(command.sql ?? command.query ?? "")) {
        const count = this.#tryCount();
        if (this.#observed > number) this.#before = count; // A wrapper of query() could delay it.
      }
      return add.call(connection, command);
    });
    this.close = () => void (connection.addCommand === observe && delete connection.addCommand);
  }

  /**
   * Notes a statement, and returns whether the first count must precede it.
   * @param {string} sql
   */
  #needsCount(sql) {
    const isFirst = this.#isEmpty;
    this.#isEmpty = false;
    this.#seen ||= rules.WRITING_STATEMENT.test(sql);
    return isFirst && !this.#seen && !this.#before;
  }

  #tryCount() {
    return this.#count().catch(() => undefined);
  }

  async #count() {
    return JSON.stringify(await this.session.query(rules.COUNT_WRITES));
  }

  /** @param {unknown} [counts] The rows of the first count, if it has come with the beginning. */
  async begun(counts) {
    if (counts) this.#before = Promise.resolve(JSON.stringify(counts));
    this.#isEmpty = this.#observed > 0 || this.session.announce !== undefined;
    if (!this.#isEmpty) await (this.#before ??= this.#count());
  }

  async hasWritten() {
    this.close();
    if (this.#seen || this.#isEmpty) return this.#seen;
    const before = await this.#before;
    return !before || before === "[]" || before !== (await this.#count());
  }
}
