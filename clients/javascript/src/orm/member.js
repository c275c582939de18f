// An ORM's transaction that has joined a unit. Its COMMIT waits for the unit's outcome, so the ORM's hooks before the
// commit belong to the unit, and those after it run only when every database has committed.
import { runIn } from "../context.js";
import { postgresql } from "../dialects.js";
import { Link, NO_ROWS } from "./link.js";
import { LocalSettings } from "./settings.js";

export class Member extends Link {
  /** @type {Promise<void>} */ closed = Promise.resolve();
  /** @type {Promise<void> | undefined} The ORM's commit, including its hooks. */ #commit;
  /** @type {((value?: unknown) => void) | undefined} */ #noteCommit;
  /** @type {((value?: unknown) => void) | undefined} */ #answerCommit;
  /** @type {() => void} */ onConnection = () => {};
  #isClosed = false;
  /** @type {LocalSettings | undefined} */ #settings;

  /**
   * @param {import("../unit.js").Unit} unit @param {object} source @param {string} database
   * @param {import("./index.js").Orm} orm @param {import("./index.js").Options} options @param {boolean} hasCompany
   */
  constructor(unit, source, database, orm, options, hasCompany) {
    super(unit, database, orm.dialect);
    unit.members.set(source, this);
    unit.names.set(source, database);
    this.hasCompany = hasCompany;
    this.options = options;
    this.orm = orm;
    this.before = (/** @type {string} */ sql, /** @type {unknown} */ values) => this.#settings?.before(sql, values);
    this.transaction = orm.create(this, options);
    this.begun = runIn(undefined, this.transaction.begin);
    this.ready = this.begun;
  }

  /** Call this if the unit already has a connection. */
  limitWait() {
    this.ready = new Promise((resolve, reject) => {
      this.onConnection = this.unit.limitPoolWait(this.database, reject);
      this.begun.finally(this.onConnection).then(resolve, reject);
    });
  }

  /**
   * Runs the callback of a transaction() call.
   * @param {(handle: any) => unknown} callback @param {import("../context.js").Scope} scope That of the callback.
   * @param {boolean} isNested Whether it is inside another of its calls.
   */
  run(callback, scope, isNested) {
    return this.unit.runInner(this.database, async () => {
      await this.ready;
      this.requireBegun();
      const call = () => callback(this.transaction.handle);
      return isNested || !this.#settings ? call() : this.#settings.during(scope, call);
    });
  }

  /** Resolves when the ORM has run its hooks and sends COMMIT. */
  reachCommit() {
    return new Promise((resolve, reject) => {
      this.#noteCommit = resolve;
      // Sequelize removes a transaction from CLS before the hooks, but only if CLS holds that one.
      const { handle, commit } = this.transaction;
      this.#commit = /** @type {Promise<void>} */ (this.orm.supply(handle, commit));
      this.#commit.then(
        () => this.#isClosed || reject(this.unit.guard.forbid("an unfinished inner transaction")),
        reject,
      );
    });
  }

  /** @param {import("../drivers.js").Session} session */
  async begin(session) {
    this.onConnection();
    const result = await super.begin(session);
    if (this.dialect === postgresql) this.#settings = new LocalSettings(this.unit.guard, this.database, session);
    if (!this.unit.ending) return result;
    await this.part?.rollBack(); // The unit has failed in the meantime.
    throw this.unit.guard.forbidLate();
  }

  /** @param {string} command */
  async end(command) {
    if (!this.#isClosed) {
      if (command !== "COMMIT" || !this.#noteCommit) throw this.unit.guard.forbid(command);
      this.#noteCommit();
      await new Promise((resolve) => (this.#answerCommit = resolve));
    }
    if (this.unit.failure && command === "COMMIT") throw this.unit.failure.error;
    this.detach();
    return NO_ROWS;
  }

  close() {
    this.#isClosed = true;
    this.#answerCommit?.();
    this.closed = this.#finish();
    this.closed.catch(() => {}); // Unit.closed() reports the error.
  }

  async #finish() {
    const { failure } = this.unit;
    try {
      await this.begun;
      await this.#commit;
    } catch (error) {
      if (!failure || (failure.error && failure.error === this.part?.nativeError)) throw error;
    } finally {
      if (failure) await this.transaction.rollBack().catch(() => {});
      this.detach();
      await this.transaction.release?.();
    }
  }
}
