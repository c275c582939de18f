// Shares a block's connection among the statements and transactions of a library. They take turns, because the
// rollback of a savepoint undoes everything after it, and locks do not separate the users of one session.
import { postgresql } from "../dialects.js";
import { Aborted } from "../errors.js";
import { transactionControlIn } from "../guard.js";
import { LocalSettings } from "../orm/settings.js";

/**
 * @typedef {object} Terms
 * @property {number} patienceMs The longest wait for one transaction or stream.
 * @property {string} [level] The block's isolation level.
 * @property {boolean} [isSnapshot]
 */

export class Turns {
  /** @type {{resolve: (value?: unknown) => void, reject: (error: Error) => void}[]} */ #waiting = [];
  #isTaken = false;
  /** Whether the application decides when the turn ends. It may then be waiting for a statement in the queue. */
  #isHeld = false;
  /** @type {ReturnType<typeof setTimeout> | undefined} */ #timer;
  #settings;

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
    /** @type {any} */ const unit = Object.defineProperty({ guard }, "ending", { get: () => !guard.open });
    if (this.isPostgresql) this.#settings = new LocalSettings(unit, database, session);
  }

  #overlap() {
    return this.guard.refuse(
      `a statement in ${this.database} waits for an open transaction or stream of the same block; ` +
        "send it through that transaction, or afterwards",
    );
  }

  /** @param {() => Error} why */
  #dismiss(why) {
    for (const { reject } of this.#waiting.splice(0)) reject(why());
  }

  #watch() {
    if (!this.#isHeld || this.#waiting.length === 0) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#dismiss(() => this.#overlap());
    }, this.terms.patienceMs);
  }

  /** @returns {Promise<unknown> | undefined} */
  #take() {
    if (!this.guard.open) throw this.guard.forbidLate();
    if (this.#isTaken) {
      return new Promise((resolve, reject) => {
        this.#waiting.push({ resolve, reject });
        this.#watch();
      });
    }
    this.#isTaken = true;
    this.guard.unfinished++;
    return undefined;
  }

  /** Takes the turn for a stream, which cannot wait. Call pass() afterwards. */
  seize() {
    if (this.#isTaken) throw this.#overlap();
    this.#take();
    this.#isHeld = true;
  }

  pass() {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#isHeld = false;
    const next = this.#waiting.shift();
    if (next) return next.resolve();
    this.#isTaken = false;
    this.guard.unfinished--;
  }

  close() {
    clearTimeout(this.#timer);
    this.#dismiss(() => this.guard.forbidLate());
  }

  /** @template T @param {() => Promise<T>} work @returns {Promise<T>} */
  async inTurn(work) {
    await this.#take();
    try {
      return await work();
    } finally {
      this.pass();
    }
  }

  /**
   * Throws if the statement must not run. Returns a promise if it must wait for that.
   * @param {string} sql @param {unknown} [values]
   */
  admit(sql, values) {
    if (!this.guard.open) throw this.guard.forbidLate();
    const control = transactionControlIn(this.session.connection, sql);
    if (control) throw this.guard.forbid(control);
    this.guard.noteSavepoint(this.session.connection, sql);
    return this.#settings?.before(sql, values);
  }

  /**
   * Sends a statement for the holder of the turn.
   * @param {string} sql @param {unknown} [values] @param {() => Promise<unknown>} [perform]
   */
  async send(sql, values, perform = () => this.session.query(sql)) {
    const ready = this.admit(sql, values);
    if (ready) await ready;
    if (!this.guard.open) throw this.guard.forbidLate();
    return perform();
  }

  /** @param {string | undefined} level One that an inner transaction asks for, in any library's spelling. */
  requireLevel(level) {
    const wanted = level?.replace(/(?<=[a-z])(?=[A-Z])/, " ").toLowerCase();
    if (wanted === undefined || wanted === this.terms.level || this.terms.isSnapshot) return;
    throw this.guard.refuse(
      `an inner transaction in ${this.database} has its own isolation level; pass isolationLevel: "${wanted}" to atomic()`,
    );
  }

  /** @template T @param {() => Promise<T>} work It sends its statements with send(). @returns {Promise<T>} */
  inSavepoint(work) {
    return this.inTurn(async () => {
      await this.send("SAVEPOINT assent_inner");
      try {
        const result = await (this.#settings?.during({}, work) ?? work());
        await this.send("RELEASE SAVEPOINT assent_inner");
        return result;
      } catch (error) {
        await this.send("ROLLBACK TO SAVEPOINT assent_inner")
          .then(() => this.send("RELEASE SAVEPOINT assent_inner"))
          .catch((cause) => this.abort(cause));
        throw error;
      }
    });
  }

  /**
   * Sets a savepoint, and keeps the turn until the resulting function is called.
   * @returns {Promise<(commits: boolean) => Promise<unknown>>}
   */
  begin() {
    return new Promise((begun, failed) => {
      const hold = () =>
        new Promise((commit, rollBack) => {
          this.#isHeld = true;
          this.#watch();
          begun((commits) => {
            (commits ? commit : rollBack)(undefined);
            return commits ? ended : ended.catch(() => {});
          });
        });
      /** @type {Promise<unknown>} */ const ended = this.inSavepoint(hold);
      ended.catch(failed);
    });
  }

  /** @param {unknown} cause */
  abort(cause) {
    const message = `an inner transaction in ${this.database} could not be rolled back alone`;
    this.guard.violation ??= new Aborted({ reason: "ROLLED_BACK", message }, { cause });
  }
}
