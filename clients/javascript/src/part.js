// One database's part of a transaction.
import { asCompound, inTurn } from "./batch.js";
import { interrupt, requireHooks, unlessAborted, unlessSilent } from "./cancel.js";
import { monotonicMs, setTimeout } from "./clock.js";
import { noteConflict } from "./conflicts.js";
import { ER_LOCK_DEADLOCK, PG_IN_FAILED_TRANSACTION, branchEnded, mysql, postgresql } from "./dialects.js";
import { readWarnings, sqlstateOf, statementFailed } from "./dialects.js";
import { Aborted, AssentError, Mixed, Refused, Unknown, invalid } from "./errors.js";
import { isPoolerId, marks, newMark } from "./marks.js";
import * as rules from "./rules.js";
import { tapOf } from "./tap.js";
import { hex } from "./values.js";
import { PostgresqlWrites, XaWrites } from "./writes.js";

/** @typedef {import("./values.js").Branch} Branch */

const LEVEL = /READ.(UN)?COMMITTED|REPEATABLE.READ|SERIALIZABLE/i;

export class Part {
  /** @type {"idle" | "begun" | "preparing"} */ #state = "idle";
  #usable = true;
  /** @type {import("./databases.js").Name | undefined} */ #derived;
  #writes;
  /** @type {"shared" | "gap" | undefined} A lock that MariaDB may free at the prepare. */ #weakLock;
  /** @type {string | undefined} The isolation level, if the package or an ORM has set it. */ level;
  /** Whether a prepare has failed, and may have left a transaction on the connection. */
  #needsRollback = false;
  /** Whether the server has proved that the branch is not prepared, and never will be. */
  isRejected = false;
  isAbandoned = false;
  /** Whether a prepare is running. */
  isPreparing = false;
  /** Whether the prepare has succeeded. */
  #isPrepared = false;
  #prepareEndedAt = 0;
  /** @type {number | undefined} The mark that the session shows. */ #mark;
  /** @type {Error | undefined} */ #connectionError;
  /** @type {Error | undefined} It explains why the transaction cannot commit. */ #statementError;
  /** @type {Branch} */ branch = { branch: "", begin: ["BEGIN"], prepare: [] };
  /** @type {Mixed | undefined} The outcome unless the transaction commits. */ mixed;
  /** @type {unknown} The driver's error that kept this part from committing. */ nativeError;

  /** Without a listener, the event of a lost connection would end the process. */
  #noteLoss = (/** @type {Error} */ error) => (this.#connectionError = error);

  #noteStatementError = (/** @type {any} */ error) => {
    if (error.code !== PG_IN_FAILED_TRANSACTION) this.#statementError = error;
  };

  #noteKeptWrites = () => {
    const message =
      `${this.database.name}: the block was rolled back, except for any writes to non-transactional tables. ` +
      "Check those tables, and convert them to InnoDB";
    this.mixed = new Mixed({ reason: "NOT_TRANSACTIONAL", message });
  };

  /** The block starts at once, and the server runs its first statement only if this one succeeds. */
  #postBegin = async (/** @type {string} */ sql) => {
    if (!this.session.post?.(sql)?.catch(() => (this.#usable = false))) await this.session.query(sql);
  };

  /**
   * @param {import("./unit.js").Unit} unit @param {string} name @param {import("./dialects.js").Dialect} dialect
   * @param {import("./drivers.js").Session} session @param {boolean} hasCompany Whether other parts may follow.
   * @param {import("./tap.js").User} [link] It has the connection, and passes its statements on.
   */
  constructor(unit, name, dialect, session, hasCompany, link) {
    const tap = tapOf(session.connection);
    if (tap.user !== link) throw invalid(`the connection for ${name} is in use by another block; pass a pool instead`);
    tap.user ??= this;
    requireHooks(session);
    session.connection.on("error", this.#noteLoss);
    session.connection.connection?.on("errorMessage", this.#noteStatementError);
    this.unit = unit;
    this.database = unit.database(name);
    this.dialect = dialect;
    this.session = session;
    this.withinMs = unit.withinMs;
    this.hasCompany = hasCompany;
    this.hear = dialect === mysql ? this.#hear : undefined;
    this.#writes = dialect === mysql ? new XaWrites(session, hasCompany) : new PostgresqlWrites(session);
  }

  /**
   * Receives each of the block's statements before it is sent. It returns and throws what Guard.admit() does.
   * @param {string | undefined} sql @param {string} method
   */
  admit(sql, method, allowsControl = false) {
    const { guard, used, entered, savepoints } = this.unit;
    const control = guard.admit(this.session.connection, sql, method, allowsControl);
    if (control || sql === undefined) return control;
    used.add(this);
    if (!entered.has(this) && (!rules.READING_START.test(sql) || rules.LOCKING_WORDS.test(sql))) entered.add(this);
    savepoints.observe(this.database.name, sql, this.dialect === mysql);
    this.#writes.note(sql);
    return undefined;
  }

  /** After a driver's timeout, the statement counts as running until the server has answered a later one. */
  expect() {
    const { guard } = this.unit;
    const answer = guard.expect();
    return (/** @type {any} */ error) => {
      answer();
      if (error?.code === "PROTOCOL_SEQUENCE_TIMEOUT" || error?.message === "Query read timeout") guard.unanswered.add(this);
      else guard.unanswered.delete(this);
    };
  }

  /** @param {string} sql @param {any} error @param {number} rows */
  #hear(sql, error, rows) {
    if (error?.errno === ER_LOCK_DEADLOCK) {
      this.#statementError = error;
      readWarnings(this.session.query, this.#noteKeptWrites).catch(() => {});
    }
    if (error) return;
    if (rules.SHARED_READ.test(sql)) this.#weakLock = "shared";
    if (this.#weakLock || !rules.EXCLUSIVE_READ.test(sql) || rules.SKIPPING_READ.test(sql)) return;
    if (rows === 0 || rules.RANGE_READ.test(sql) || (rows > 1 && !rules.LISTING_READ.test(sql))) this.#weakLock = "gap";
  }

  /** @returns {import("./batch.js").Batch | undefined} */
  get #batch() {
    return this.database.hasCompounds ? asCompound(this.session.query) : this.session.batch?.(this.database);
  }

  /** @param {string[]} statements They end the branch, and so its mark. */
  #finish = async (statements, releasesFirst = false) => {
    const release = marks.has(this.session.connection) ? [rules.RELEASE_MARK(`${this.#mark}`)] : [];
    const all = releasesFirst ? [...release, ...statements] : [...statements, ...release];
    const results = await (this.#batch ?? inTurn(this.session.query))(all);
    marks.delete(this.session.connection);
    this.#mark = undefined;
    return results;
  };

  /** @returns {import("./dialects.js").Rollback} */
  get #rollback() {
    const restMs = this.branch.template?.rest_ms;
    const delegate = async () => {
      if (!restMs) return false;
      if (await this.database.transport.rollBack(this.branch.branch)) return true;
      const leftMs = Math.max(0, this.#prepareEndedAt + restMs + 2 - monotonicMs()); // A timer can fire early.
      await new Promise((resolve) => setTimeout(resolve, leftMs));
      return false;
    };
    const maybePrepared = this.#state === "preparing" && !this.isRejected;
    const [isIdle, finish] = [this.session.isIdle?.(), (/** @type {string[]} */ all) => this.#finish(all, true)];
    return { maybePrepared, isPrepared: this.#isPrepared, kept: this.#noteKeptWrites, isIdle, delegate, finish };
  }

  /** @param {string} [isolationLevel] @param {string} [first] The first statement, if it is known. */
  async begin(isolationLevel, first = "") {
    const { unit, session, database, dialect } = this;
    this.level = dialect === mysql && unit.lessons.keepsLocks ? LEVEL.exec(rules.KEEP_LOCKS)?.[0] : isolationLevel;
    if (dialect === mysql) {
      const { text } = (this.#derived = await database.derive(this.withinMs, unit.needsAssent));
      this.branch = { branch: text, begin: [`XA START '${text}'`], prepare: [] };
    } else if (!database.hasAskedForPooler || isPoolerId(session.connection.processID)) await this.#askForPooler();
    if (!unit.guard.open) throw unit.guard.forbidLate();
    const isIdle = session.isIdle?.();
    const mark = dialect === mysql || database.isPooled ? newMark() : undefined;
    const countsWrites = this.hasCompany && database.isDistant && !rules.WRITING_STATEMENT.test(first);
    try {
      const opening = { isolationLevel: this.level, isIdle, mark, countsWrites, batch: this.#batch };
      this.#writes.begun(await dialect.begin(isIdle && database.isDistant ? this.#postBegin : session.query, this.branch, opening));
      this.#state = "begun";
      if ((this.#mark = mark) && dialect === mysql) marks.set(session.connection, mark);
    } catch (error) {
      // The caller's own open transaction is left alone. A pool must not keep a connection that has one.
      this.#usable = error instanceof Refused && session.release === undefined;
      throw error;
    }
  }

  /** A pooler's random number can look like a process id. The transaction's begin reports any failure. */
  async #askForPooler() {
    const { processID } = this.session.connection;
    if (isPoolerId(processID)) return void (this.database.isPooled = true);
    const result = await this.session.query(rules.IS_OWN_PROCESS(`${processID}`)).catch(() => {});
    this.database.hasAskedForPooler ||= result !== undefined;
    this.database.isPooled ||= result?.rowCount === 0;
  }

  #verify() {
    if (this.#state === "begun" && (this.#writes.hasEnded || this.session.isIdle?.())) throw branchEnded();
    if (this.#connectionError) throw this.#connectionError;
  }

  /** @template T @param {string} verb @param {() => Promise<T>} step */
  async #attempt(verb, step) {
    try {
      this.#verify();
      return await step();
    } catch (/** @type {any} */ cause) {
      if (cause instanceof AssentError) throw cause;
      const native = ((cause.code === PG_IN_FAILED_TRANSACTION || cause.errno) && this.#statementError) || cause;
      if (sqlstateOf(native)) throw (this.nativeError = noteConflict(native, native, this.session));
      const message = `${this.database.name} could not ${verb} the transaction: ${cause.message}`;
      throw new Aborted({ reason: "SQL_FAILED", message }, { cause });
    }
  }

  hasWritten() {
    return this.#attempt("commit", () => this.#writes.hasWritten());
  }

  /** Ends the work of a branch that will not be prepared. Its locks remain. */
  end() {
    return this.#attempt("commit", async () => this.dialect.end?.(this.session.query, this.branch));
  }

  /** Commits in one phase, after end(). */
  commit() {
    return this.#attempt("commit", async () => {
      if (this.dialect === postgresql) this.#state = "idle"; // Even a COMMIT that fails ends the transaction.
      const [result] = await this.dialect.commit(this.#finish, this.branch).catch((cause) => {
        if (this.dialect.isRejection(cause)) throw cause;
        this.#state = "idle";
        this.#usable = false;
        const message = `${this.database.name} did not confirm its one-phase commit (${cause.message}); check the tables`;
        throw new Unknown({ reason: "CONNECTION", message }, { cause });
      });
      this.#state = "idle";
      if (result.command === "ROLLBACK") throw statementFailed();
    });
  }

  /**
   * Gets the statements for prepare(), and throws if that would free a lock.
   * @param {AbortSignal} [signal] It ends the wait for the gateway.
   */
  async plan(signal) {
    const { database, dialect } = this;
    const fresh = await unlessAborted(signal, () => database.take(this.withinMs));
    if (!dialect.canRun(fresh))
      throw invalid(`${database.name} is not a ${dialect.server} database; check which connection you pass for it`);
    if (this.#derived) database.requireValid(fresh, this.#derived);
    this.branch = { ...fresh, branch: this.#derived?.text ?? fresh.branch };
    if (!this.#weakLock || fresh.template?.keeps_locks) return;
    const shown = this.level ?? (await this.#attempt("prepare", () => this.session.query(rules.SESSION_ISOLATION)));
    const level = LEVEL.exec(JSON.stringify(shown))?.[0] ?? "";
    if (/^SER/i.test(level) || (this.#weakLock === "gap" && /^READ/i.test(level))) return;
    this.unit.lessons.keepsLocks = true;
    throw new Aborted({ reason: "LOCK_NOT_KEPT", message: rules.LOCK_ADVICE(database.name), repeatable: true });
  }

  /**
   * Whether the commit request may leave during the prepare. A prepare that is certain to fail, or waits behind a
   * statement, would only keep the participant waiting.
   */
  get canOverlap() {
    const { database, session } = this;
    const statements = this.branch.template?.overlapped;
    if (!database.isDistant || !statements || (statements.length > 1 && !this.#batch)) return false;
    return !(this.#connectionError || session.isBusy?.() || session.isIdle?.() || session.hasFailed?.());
  }

  /** @param {string} id @param {boolean} [overlaps] */
  prepare(id, overlaps = false) {
    const { branch, template } = this.branch;
    const statements = /** @type {string[]} */ (overlaps ? template?.overlapped : template?.prepare);
    const prepare = statements.map((each) => each.replaceAll("{name}", branch).replaceAll("{id}", hex(id)));
    const preparation = { kept: this.#noteKeptWrites, overlaps, finish: this.#finish };
    return this.#attempt("prepare", () => {
      this.#state = "preparing";
      this.isPreparing = true;
      return this.dialect.prepare(this.session.query, { ...this.branch, prepare }, preparation).then(
        () => this.#endPrepare(true),
        (error) => this.#failPrepare(error),
      );
    });
  }

  /** @param {boolean} hasSucceeded */
  #endPrepare(hasSucceeded) {
    this.isPreparing = false;
    this.#isPrepared = hasSucceeded;
    this.#prepareEndedAt = monotonicMs();
  }

  /** @param {any} error @returns {Promise<never>} */
  async #failPrepare(error) {
    this.#endPrepare(false);
    this.#needsRollback = true;
    if (this.dialect !== postgresql) throw error;
    if (rules.NOTIFY_REJECTION.test(`${sqlstateOf(error)} ${error.message}`)) {
      const message = `${error.message}; ${rules.NOTIFY_ADVICE}`;
      Object.assign(error, { message, stack: error.stack?.replace(error.message, message) });
    }
    this.isRejected = rules.REJECTED_PREPARE.test(error.code === PG_IN_FAILED_TRANSACTION ? error.code : (sqlstateOf(error) ?? ""));
    throw error;
  }

  /** Whether the connection has broken, or must be closed. */
  get isLost() {
    return !this.#usable || this.#connectionError !== undefined;
  }

  /** Returns this part's entry in a report, if it has one. The server may give a lost session's number to another. */
  describe() {
    const { processID, threadId } = this.session.connection;
    const number = processID ?? threadId;
    const isOwn = this.dialect === mysql ? this.#mark : !this.database.isPooled;
    const [session, mark] = this.isLost ? [] : [isOwn && number > 0 ? number : undefined, this.#mark];
    const branch = this.branch.branch.startsWith("assent-") ? this.branch.branch : undefined;
    return session || mark || branch ? { database: this.database.name, session, mark, branch } : undefined;
  }

  /**
   * Ends the running statement from outside the block.
   * @param {object} [properties] If the block is still at work, the statement's error gets these, and the part rolls
   *   back. A prepare keeps its error, because a cancellation does not prove that it has failed.
   */
  async stop(properties) {
    // A cancellation skips the handler that releases MariaDB's user lock.
    if (this.isPreparing && this.dialect === mysql) this.#usable = false;
    const restore = properties && this.session.reword?.(properties);
    const sever = () => this.session.sever?.(properties && Object.assign(new Error(), properties));
    if (!(await interrupt({ ...this.session, sever }))) this.#usable = false;
    restore?.();
    if (!properties || this.#state !== "begun") return;
    if (!(await unlessSilent(this.session, () => this.rollBack()))) this.#usable = false;
    this.#state = "idle";
  }

  /** Gives up the connection of a prepare that does not answer. The participant finishes the branch. */
  abandon() {
    this.isAbandoned = true;
    this.#usable = false;
    this.session.sever?.();
  }

  /** If the rollback fails, the connection is closed, and the participant rolls a prepared branch back. */
  async rollBack() {
    if (this.#state === "idle" || this.isAbandoned) return;
    this.#needsRollback = false;
    try {
      this.#verify();
    } catch (error) {
      if (error instanceof Mixed) this.mixed = error;
    }
    try {
      await this.dialect.rollBack(this.session.query, this.branch, this.#rollback);
      if (marks.has(this.session.connection)) await this.#finish([]);
    } catch {
      this.#usable = false;
    }
  }

  /** Rolls back a branch that cannot commit. No participant would end one that is in the wrong database. */
  async withdraw() {
    if (this.isAbandoned) return;
    if (this.#needsRollback) await this.rollBack();
    else await this.dialect.rollBack(this.session.query, this.branch, { ...this.#rollback, isDecided: true, kept() {} }).catch(() => {});
  }

  /** @param {{error: unknown}} [failure] */
  close(failure) {
    const tap = tapOf(this.session.connection);
    if (tap.user === this) tap.user = undefined;
    this.#writes.close();
    this.session.connection.connection?.off("errorMessage", this.#noteStatementError);
    this.session.settle?.(failure);
    if (marks.has(this.session.connection)) this.#usable = false;
    if (!this.#usable || (this.#needsRollback && !this.session.isIdle?.())) return this.session.discard();
    this.session.connection.off("error", this.#noteLoss);
    this.session.release?.();
  }
}
