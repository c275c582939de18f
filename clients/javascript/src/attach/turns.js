// Shares a block's connection among the statements, transactions and reserved connections of a library. They take
// turns, because the rollback of a savepoint undoes everything after it, and because neither settings nor locks
// separate the users of one session.
import { clearTimeout, setTimeout } from "../clock.js";
import { noteConflict } from "../conflicts.js";
import { ER_LOCK_DEADLOCK, postgresql } from "../dialects.js";
import { Aborted } from "../errors.js";
import { callInner } from "../inner.js";
import { LocalSettings } from "../orm/settings.js";
import { tapOf } from "../tap.js";

/**
 * @typedef {object} Terms
 * @property {number} patienceMs The longest wait for a transaction, stream or reserved connection that is idle.
 * @property {string} [level] The block's isolation level.
 * @property {boolean} [isSnapshot]
 * @property {boolean} [isDistant]
 */

/** A holder that can give up its turn does so when it has been idle for this long while another waits. */
const YIELD_MS = 250;

export class Turns {
  /** @type {{resolve: (value?: unknown) => void, reject: (error: Error) => void}[]} */ #waiting = [];
  #isTaken = false;
  /** @type {{giveUp?: () => void} | undefined} The holder is idle, and may be waiting for a statement in the queue. */
  #idle;
  /** @type {ReturnType<typeof setTimeout> | undefined} */ #timer;
  /** @type {Error | undefined} The server has rolled back the whole transaction. */ #ended;
  #settings;
  /** @type {object | undefined} The owner of the latest turn. */ lastOwner;
  /** @type {object | undefined} The reserved connection that has taken an advisory lock. */ lockOwner;
  /** The number of statements that the server has not answered. */
  running = 0;

  /**
   * @param {string} database @param {import("../dialects.js").Dialect} dialect
   * @param {import("../drivers.js").Session} session @param {import("../guard.js").Guard} guard @param {Terms} terms
   */
  constructor(database, dialect, session, guard, terms) {
    this.database = database;
    this.isPostgresql = dialect === postgresql;
    this.session = session;
    this.guard = guard;
    this.terms = terms;
    if (this.isPostgresql) this.#settings = new LocalSettings(guard, database, session);
  }

  /** @param {() => Error} why */
  #dismiss(why) {
    for (const { reject } of this.#waiting.splice(0)) reject(why());
  }

  #watch() {
    if (!this.#idle || this.#waiting.length === 0 || this.#timer) return;
    const { giveUp } = this.#idle;
    const message =
      `a statement in ${this.database} waits for an open transaction, stream or reserved connection of the same ` +
      "block; send it through that one, or afterwards";
    const expire = () => {
      this.#timer = undefined;
      this.#dismiss(() => this.guard.refuse(message));
    };
    this.#timer = giveUp ? setTimeout(giveUp, YIELD_MS) : setTimeout(expire, this.terms.patienceMs);
  }

  /**
   * Call pass() afterwards.
   * @param {object} [owner]
   */
  async take(owner) {
    if (!this.guard.open) throw this.guard.forbidLate();
    if (this.#isTaken) {
      await new Promise((resolve, reject) => {
        this.#waiting.push({ resolve, reject });
        this.#watch();
      });
    }
    this.#isTaken = true;
    this.lastOwner = owner;
  }

  /**
   * Keeps the turn while the application's code runs.
   * @param {() => void} [giveUp] It must call pass().
   */
  pause(giveUp) {
    this.#idle = { giveUp };
    this.#watch();
  }

  resume() {
    clearTimeout(this.#timer);
    this.#timer = this.#idle = undefined;
  }

  pass() {
    this.resume();
    const next = this.#waiting.shift();
    if (next) next.resolve();
    else this.#isTaken = false;
  }

  close() {
    this.resume();
    this.#dismiss(() => this.guard.forbidLate());
  }

  /** @template T @param {() => Promise<T>} work @returns {Promise<T>} */
  async inTurn(work) {
    this.guard.unfinished++;
    try {
      await this.take();
      return await work().finally(() => this.pass());
    } finally {
      this.guard.unfinished--;
    }
  }

  /** @param {string} sql It bypasses the connection's tap. */
  #admit(sql) {
    tapOf(this.session.connection).user?.admit(sql, "query");
  }

  /**
   * Sends a statement for the holder of the turn.
   * @param {string} sql @param {unknown} [values] @param {() => unknown} [perform] @returns {Promise<any>}
   */
  async send(sql, values, perform = () => (this.#admit(sql), this.session.query(sql))) {
    if (!this.guard.open) throw this.guard.forbidLate();
    if (this.#ended) throw this.#ended;
    const ready = this.#settings?.before(sql, values);
    if (ready) await ready;
    if (!this.guard.open) throw this.guard.forbidLate();
    this.running++;
    try {
      return await perform();
    } catch (/** @type {any} */ error) {
      if (this.guard.doom && error.message !== this.guard.doom.message) throw this.guard.doom;
      // A retry inside the block cannot succeed, so it must not see another deadlock. The block's caller does.
      if (error.errno === ER_LOCK_DEADLOCK) this.#ended = noteConflict(this.#abort(error), error, this.session);
      throw error;
    } finally {
      this.running--;
    }
  }

  /**
   * Sends a statement, if possible without waiting for its answer. Its failure then fails the block.
   * @param {string} sql
   */
  #post(sql) {
    return this.send(sql, undefined, () => {
      this.#admit(sql);
      const posted = this.session.post?.(sql)?.catch((cause) => this.#abort(cause));
      return posted ? undefined : this.session.query(sql);
    });
  }

  /** @param {string | undefined} level One that an inner transaction asks for, in any library's spelling. */
  requireLevel(level) {
    const wanted = level?.replace(/(?<=[a-z])(?=[A-Z])/, " ").toLowerCase();
    if (wanted === undefined || wanted === this.terms.level || this.terms.isSnapshot) return;
    throw this.guard.refuse(
      `an inner transaction in ${this.database} has its own isolation level; pass isolationLevel: "${wanted}" to atomic()`,
    );
  }

  /**
   * Runs a transaction for the holder of the turn. Its local settings end with it.
   * @template T @param {() => Promise<T>} work
   * @param {boolean} [isImplicit] Whether it encloses a single operation, whose savepoint should cost no round trip.
   * @returns {Promise<T>}
   */
  inTransaction(work, isImplicit = false) {
    const posts = isImplicit && this.terms.isDistant;
    const send = (/** @type {string} */ sql) => (posts && !sql.startsWith("ROLLBACK") ? this.#post(sql) : this.send(sql));
    const run = () => this.inSavepoint("assent_inner", send, () => this.#settings?.during({}, work) ?? work());
    return isImplicit ? callInner(this.guard, run, [work]) : run();
  }

  /**
   * @template T
   * @param {string} name @param {(sql: string) => Promise<unknown>} send @param {() => Promise<T>} work
   * @returns {Promise<T>}
   */
  async inSavepoint(name, send, work) {
    await send(`SAVEPOINT ${name}`);
    try {
      const result = await work();
      await send(`RELEASE SAVEPOINT ${name}`);
      return result;
    } catch (error) {
      await send(`ROLLBACK TO SAVEPOINT ${name}`)
        .then(() => send(`RELEASE SAVEPOINT ${name}`))
        .catch((cause) => this.#abort(cause));
      throw error;
    }
  }

  /** @param {any} cause */
  #abort(cause) {
    const message = `a part of the block in ${this.database} could not be rolled back alone; repeat the whole block`;
    const error = new Aborted({ reason: "ROLLED_BACK", message, sqlstate: cause.sqlState }, { cause });
    this.guard.violation ??= error;
    return error;
  }
}
