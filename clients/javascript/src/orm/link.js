// Turns an ORM's transaction into a part of a unit. The ORM runs its usual code, including hooks, savepoints and the
// translation of errors. The link answers only the statements with which the ORM begins and ends the transaction.
import { runIn } from "../context.js";
import { ER_XAER_RMFAIL, mysql } from "../dialects.js";
import { sessionOn } from "../drivers.js";
import { Mixed, invalid } from "../errors.js";
import { tapOf } from "../tap.js";

export const NO_ROWS = { rows: [] };
/** @type {WeakMap<object, Link | undefined>} The link of each EntityManager and Transaction. */
export const links = new WeakMap();

/** @param {string} database */
export function hookFailed(database) {
  return new TypeError(
    `Assent could not take over the transaction in ${database}; use a supported version of the ORM, ` +
      "and call adopt() before other libraries wrap it",
  );
}

/** This class is for the transaction that owns its unit. A transaction that joins a unit is a Member. */
export class Link {
  /** @type {import("../part.js").Part | undefined} */ part;
  hasCompany = false;
  isSnapshot = false;
  /** Whether the callback of the transaction() call that owns the unit is running. */
  inCallback = false;
  /** Whether a transaction() call with a callback owns the unit. That call then runs the unit's hooks. */
  isManaged = false;
  detach = () => {};
  /** @type {import("./settings.js").LocalSettings["before"] | undefined} */ before;
  /** @type {Promise<unknown> | undefined} */ #ended;
  /** @type {import("../tap.js").User | undefined} */ #user;

  /**
   * @param {import("../unit.js").Unit} unit @param {string} database
   * @param {import("../dialects.js").Dialect} dialect
   */
  constructor(unit, database, dialect) {
    this.unit = unit;
    this.database = database;
    this.dialect = dialect;
  }

  /**
   * Call this just before the ORM begins the transaction.
   * @param {any} connection @param {() => Promise<any>} [connect] It opens another one outside the ORM's pool.
   * @param {string} [level] The isolation level that the ORM sets.
   */
  attach(connection, connect, level) {
    const session = sessionOn(connection, this.dialect, connect);
    const divert = (/** @type {string} */ sql) => {
      if (!this.part && /START TRANSACTION;?$/.test(sql)) return this.begin(session).finally(() => this.part && (this.part.level ??= level));
      const end = this.inCallback ? undefined : /^\s*(COMMIT|ROLLBACK)[\s;]*$/i.exec(sql);
      return end ? this.end(end[1].toUpperCase()) : undefined;
    };
    // A migration has no callback, and may have its own BEGIN and COMMIT. Its transaction is then left to the ORM.
    const admit = (/** @type {string | undefined} */ sql, /** @type {string} */ method) => {
      if (!this.part?.admit(sql, method, !this.isManaged && this.#isAlone) || this.dialect === mysql) return;
      this.unit.guard.moveTo("ending");
      this.#close();
    };
    // XA rejects DDL, before which the server would otherwise commit. With nothing to coordinate, the link does that.
    /** @type {Promise<any> | undefined} */ let implicitCommit;
    const recover = (/** @type {any} */ error) => {
      if (error.errno !== ER_XAER_RMFAIL || !this.#isAlone) return undefined;
      if (/^\W*(ROLLBACK|XA)\b/i.test(error.sql) || (this.unit.ending && !implicitCommit)) return undefined;
      this.unit.guard.unanswered.clear(); // The statements behind this one are rejected and repeated too.
      return (implicitCommit ??= this.end("COMMIT"));
    };
    const hear = (/** @type {[string, unknown, number]} */ ...outcome) => this.part?.hear?.(...outcome);
    const expect = () => this.part?.expect();
    const tap = tapOf(connection);
    tap.user = this.#user = { divert, admit, expect, ...(this.dialect === mysql ? { recover, hear } : { before: this.before }) };
    this.detach = () => void (tap.user === this.#user && (tap.user = undefined));
  }

  /** Call this after the ORM has begun the transaction, and before the application can write in it. */
  requireBegun() {
    if (!this.part) throw hookFailed(this.database);
  }

  /** Whether a transaction with several databases has ended with a mixed outcome. */
  get isMixed() {
    return this.unit.members.size + this.unit.sources.size > 0 && this.unit.failure?.error instanceof Mixed;
  }

  get #isAlone() {
    const { members, sources, needsAssent, hooks } = this.unit;
    return members.size + sources.size === 0 && !needsAssent && hooks.length === 0;
  }

  #close() {
    this.detach();
    this.unit.close();
  }

  /** @param {import("../drivers.js").Session} session */
  async begin(session) {
    this.part = this.unit.add(this.database, this.dialect, session, this.hasCompany, this.#user);
    await this.part.begin();
    return NO_ROWS;
  }

  /** @param {string} command */
  async #finish(command) {
    try {
      if (command !== "COMMIT") throw invalid("it was rolled back");
      await this.unit.commit();
    } catch (error) {
      await this.unit.fail(error);
    }
    this.#close();
    if (!this.isManaged && this.unit.hooks.length > 0) runIn(undefined, () => this.unit.runHooks());
  }

  /** @param {string} command COMMIT or ROLLBACK. @returns {Promise<unknown>} */
  async end(command) {
    const { unit } = this;
    await (this.#ended ??= this.#finish(command));
    if (unit.failure && (command === "COMMIT" || this.isMixed)) throw unit.failure.error;
    return NO_ROWS;
  }
}
