// Holds a block's state, and keeps the block from ending its transaction or using a connection after its end.
import { controlInMysql, controlInPostgresql } from "./control.js";
import { invalid } from "./errors.js";
import * as rules from "./rules.js";
import { refuseCall } from "./tap.js";

/** @typedef {keyof typeof rules.BLOCK_STATES} State */

const STATEMENT_METHODS = ["query", "execute", "prepare"];
const FORBIDDEN_METHODS = ["beginTransaction", "commit", "rollback", "changeUser", "reset", "release"];

export class Guard {
  /** @type {State[]} The states so far. The last one is the present state. */ #states = ["open"];
  /** @type {Error | undefined} The first forbidden call. It fails the transaction even if the block catches it. */
  violation;
  /** @type {Error | undefined} The deadlock or the time limit that has stopped the block. Later statements get it. */
  doom;
  /** Whether the block's function has returned, so that only the hooks before the commit are left. */
  hasReturned = false;
  /** The number of inner transactions and connections that are still at work. */
  unfinished = 0;
  /** @type {Promise<unknown>[]} Each settles when a statement that waits for its connection has left. */ unsent = [];
  /** @type {Set<object>} It has an entry for each statement that is queued or running, except cursors and streams. */
  unanswered = new Set();

  get state() {
    return this.#states[this.#states.length - 1];
  }

  /** Whether the block accepts statements and operations. */
  get open() {
    return this.state === "open" && !this.doom;
  }

  /** @param {State} state */
  hasReached(state) {
    return this.#states.includes(state);
  }

  /** @param {State} next */
  moveTo(next) {
    /** @type {string[]} */ const allowed = rules.BLOCK_STATES[this.state];
    if (!allowed.includes(next)) throw new Error(`internal error: a block that is ${this.state} cannot become ${next}`);
    this.#states.push(next);
  }

  /** @param {string} action */
  forbid(action) {
    const message = `${action} is not allowed inside an atomic block; return from the block to commit, or throw to roll back`;
    return this.refuse(message);
  }

  /** When Promise.all() rejects, its other tasks continue. Their statements would commit by themselves. */
  forbidLate() {
    if (this.doom) return this.doom;
    return this.refuse(
      "the block has ended; await all of its statements, operations and inner transactions before it returns, and " +
        "run later work outside of it",
    );
  }

  /** Counts a statement as unanswered until the result is called. */
  expect() {
    const answer = () => void this.unanswered.delete(answer);
    this.unanswered.add(answer);
    return answer;
  }

  /** Nobody would see the error of such a statement, and the code that waits for it would miss the commit. */
  requireAnswers() {
    if (this.unanswered.size === 0) return;
    this.refuse(
      "the block has ended while one of its statements was still running; await all of its statements, and the " +
        "functions that send them, before it returns",
    );
    throw this.violation;
  }

  /**
   * Returns an error that also fails the transaction.
   * @param {string} message
   */
  refuse(message) {
    const error = invalid(message);
    this.violation ??= error;
    return error;
  }

  /**
   * Throws unless the block may make this call. Returns the command that controls the transaction, if that is allowed.
   * @param {object} connection @param {string | undefined} sql @param {string} method
   */
  admit(connection, sql, method, allowsControl = false) {
    if (!this.open) throw this.forbidLate();
    if (FORBIDDEN_METHODS.includes(method)) throw this.forbid(`${method}()`);
    if (sql === undefined) throw this.refuse("a block must see the SQL of each query; pass a string, or an object with text or sql");
    const control = "escapeIdentifier" in connection ? controlInPostgresql(sql) : controlInMysql(sql);
    if (control && !allowsControl) throw this.forbid(control);
    return control;
  }

  /**
   * Returns a proxy for a connection or a prepared statement, which stops working at the end of the block.
   * @param {any} connection @param {boolean} [returnsPromises] @returns {any}
   */
  wrap(connection, returnsPromises = true) {
    return new Proxy(connection, {
      get: (target, name) => {
        const member = target[name];
        if (typeof name !== "string" || typeof member !== "function") return member;
        if (!STATEMENT_METHODS.includes(name) && !FORBIDDEN_METHODS.includes(name)) return member;
        return (/** @type {any[]} */ ...args) => {
          const error = this.open ? FORBIDDEN_METHODS.includes(name) && this.forbid(`${name}()`) : this.forbidLate();
          if (error) return refuseCall(error, args, returnsPromises && name !== "release");
          const result = member.apply(target, args);
          return name === "prepare" && returnsPromises ? result.then((/** @type {any} */ each) => this.wrap(each)) : result;
        };
      },
    });
  }
}
