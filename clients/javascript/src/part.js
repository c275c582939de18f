// One database's part of a transaction.
import { interrupt, requireHooks, unlessAborted, unlessSilent } from "./cancel.js";
import { monotonicMs, setTimeout } from "./clock.js";
import { noteConflict } from "./conflicts.js";
import { PG_IN_FAILED_TRANSACTION, branchEnded, mysql, postgresql } from "./dialects.js";
import { sqlstateOf, statementFailed } from "./dialects.js";
import { Aborted, AssentError, Mixed, Refused, Unknown, invalid } from "./errors.js";
import { isPoolerId, marks, newMark, rememberMark } from "./marks.js";
import * as rules from "./rules.js";
import { hex } from "./values.js";
import { PostgresqlWrites, XaWrites } from "./writes.js";

/** @typedef {import("./values.js").Branch} Branch */

/** @type {WeakSet<object>} The connections on which a block is running. */
export const busy = new WeakSet();

export class Part {
  /** @type {"idle" | "begun" | "preparing"} */ #state = "idle";
  #usable = true;
  /** Whether the branch began without the gateway, as it does with onePhase. */
  #local = false;
  /** @type {import("./databases.js").Name | undefined} */ #derived;
  /** @type {PostgresqlWrites | XaWrites | undefined} */ #writes;
  /** Whether the server has confirmed a rollback before any prepare, so that the name is unused. */
  #undone = false;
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
  /** @type {Promise<void> | undefined} */ #verified;
  /** @type {Error | undefined} */ #connectionError;
  /** @type {Error | undefined} */ #statementError;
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

  #timedQuery = (/** @type {string} */ sql) => this.#timed(monotonicMs(), this.session.query(sql));

  /** The block starts at once, and the server runs its first statement only if this one succeeds. */
  #postBegin = async (/** @type {string} */ sql) => {
    const start = monotonicMs();
    const posted = this.session.post?.(sql);
    if (posted) this.#timed(start, posted).catch(() => (this.#usable = false));
    else await this.#timedQuery(sql);
  };

  /**
   * @param {import("./databases.js").Database} database @param {import("./dialects.js").Dialect} dialect
   * @param {import("./drivers.js").Session} session @param {number} withinMs
   */
  constructor(database, dialect, session, withinMs) {
    if (busy.has(session.connection)) {
      throw invalid(`the connection for ${database.name} is in use by another atomic() block; pass a pool instead`);
    }
    busy.add(session.connection);
    requireHooks(session);
    session.connection.on("error", this.#noteLoss);
    session.connection.connection?.on("errorMessage", this.#noteStatementError);
    this.database = database;
    this.dialect = dialect;
    this.session = session;
    this.withinMs = withinMs;
  }

  /** @param {number} start @param {Promise<any>} request */
  #timed(start, request) {
    return request.then((result) => {
      this.database.noteRequest(monotonicMs() - start);
      return result;
    });
  }

  /** MariaDB's compound statements need none. @returns {import("./batch.js").Batch | undefined} */
  get #batch() {
    const batch = this.database.hasCompounds ? undefined : this.session.batch?.(this.database);
    return batch && ((/** @type {string[]} */ statements) => this.#timed(monotonicMs(), batch(statements)));
  }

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
    const isIdle = this.session.isIdle?.();
    return { maybePrepared, isPrepared: this.#isPrepared, kept: this.#noteKeptWrites, isIdle, delegate };
  }

  /** @param {Branch} fresh */
  #accept(fresh) {
    if (!this.dialect.canRun(fresh)) {
      throw invalid(
        `${this.database.name} is not a ${this.dialect.server} database; check which connection you pass for it`,
      );
    }
    if (this.#derived) this.database.requireValid(fresh, this.#derived);
    this.branch = this.#derived ? { ...fresh, branch: this.#derived.text } : fresh;
  }

  /** @param {Branch | undefined} branch @param {boolean} hasCompany @param {string} [isolationLevel] */
  async begin(branch, hasCompany, isolationLevel) {
    this.#local = branch === undefined;
    if (branch) this.#accept(branch);
    else if (this.dialect === mysql) {
      const { text } = (this.#derived = await this.database.derive(this.withinMs));
      this.branch = { branch: text, begin: [`XA START '${text}'`], prepare: [] };
    }
    if (this.#local && this.dialect === postgresql) this.#writes = new PostgresqlWrites(this.session);
    else if (this.#local && hasCompany) this.#writes = new XaWrites(this.session);
    const { session, database } = this;
    const isIdle = session.isIdle?.();
    if (!database.hasAskedForPooler && this.dialect === postgresql) await this.#askForPooler();
    const query = isIdle && database.isDistant ? this.#postBegin : this.#timedQuery;
    const mark = this.#markToShow(hasCompany || !this.#local);
    const isCompound = database.hasCompounds && (database.isDistant || mark !== undefined);
    const countsWrites = this.#writes && database.isDistant;
    let counts;
    try {
      const opening = { isolationLevel, isIdle, mark, isCompound, countsWrites, batch: this.#batch };
      counts = await this.dialect.begin(query, this.branch, opening);
      this.#state = "begun";
      this.#noteMark(mark);
    } catch (error) {
      // The caller's own open transaction is left alone. A pool must not keep a connection that has one.
      this.#usable = error instanceof Refused && this.session.release === undefined;
      throw error;
    }
    await this.#writes?.begun(counts);
  }

  /** A pooler's random number can look like a process id. The transaction's begin reports any failure. */
  async #askForPooler() {
    const { processID } = this.session.connection;
    if (isPoolerId(processID)) return;
    const result = await this.session.query(rules.IS_OWN_PROCESS(`${processID}`)).catch(() => {});
    this.database.hasAskedForPooler ||= result !== undefined;
    this.database.isPooled ||= result?.rowCount === 0;
  }

  /**
   * In PostgreSQL, only a transaction that goes through a pooler, and that Assent coordinates, needs a mark.
   * @param {boolean} isCoordinated
   */
  #markToShow(isCoordinated) {
    const { session, database } = this;
    if (this.dialect === mysql) return session.mark || marks.has(session.connection) ? undefined : newMark();
    database.isPooled ||= isPoolerId(session.connection.processID);
    return database.isPooled && isCoordinated ? newMark() : undefined;
  }

  /** @param {number | undefined} shown A user lock lasts as long as its connection. */
  #noteMark(shown) {
    const { connection, mark = marks.get(connection) } = this.session;
    if (shown && this.dialect === mysql) rememberMark(connection, shown);
    this.#mark = shown ?? mark;
  }

  /** Call this when a second part joins the unit. */
  noteCompany() {
    const mark = this.#state === "begun" && !this.#mark && !this.session.hasFailed?.() && this.#markToShow(true);
    if (!mark || this.dialect === mysql) return;
    const sql = rules.SHOW_MARK(`${(this.#mark = mark)}`);
    (this.session.post?.(sql) ?? this.session.query(sql)).catch(() => {}); // The next statement reports a failure.
  }

  /** The server is asked once, because that ends a transaction that has failed. */
  #verify() {
    if (!this.#local) return (this.#verified ??= this.dialect.verify(this.session.query, this.branch));
    if (this.#connectionError) throw this.#connectionError;
    if (this.#state === "begun" && this.session.isIdle?.()) throw branchEnded();
    return undefined;
  }

  /** @template T @param {string} verb @param {() => Promise<T>} step */
  async #attempt(verb, step) {
    try {
      if (this.#local) this.#verify(); // Any other branch is verified in the request of its prepare.
      return await step();
    } catch (/** @type {any} */ cause) {
      if (cause instanceof AssentError) throw cause;
      const native = (cause.code === PG_IN_FAILED_TRANSACTION && this.#statementError) || cause;
      if (this.#local && sqlstateOf(native)) throw (this.nativeError = noteConflict(native, native, this.session));
      const message = `${this.database.name} could not ${verb} the transaction: ${cause.message}`;
      const error = new Aborted({ reason: "SQL_FAILED", message, sqlstate: sqlstateOf(cause) }, { cause });
      throw noteConflict(error, native, this.session);
    }
  }

  hasWritten() {
    return this.#attempt("commit", async () => this.#writes?.hasWritten() ?? true);
  }

  /** Ends the work of a branch that will not be prepared. Its locks remain. */
  end() {
    this.#writes?.close();
    return this.#attempt("commit", async () => this.dialect.end?.(this.session.query, this.branch));
  }

  /** Commits in one phase, after end(). */
  commit() {
    return this.#attempt("commit", async () => {
      if (this.dialect === postgresql) this.#state = "idle"; // Even a COMMIT that fails ends the transaction.
      const result = await this.session.query(this.dialect.commit(this.branch)).catch((cause) => {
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
   * Gets the statements for prepare(), unless the branch began with them.
   * @param {AbortSignal} [signal] It ends the wait for the gateway.
   */
  async plan(signal) {
    if (this.#local) this.#accept(await unlessAborted(signal, () => this.database.take(this.withinMs)));
    this.#writes?.close();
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
    const preparation = { kept: this.#noteKeptWrites, isMarked: !this.#local, overlaps, batch: this.#batch };
    return this.#attempt("prepare", () => {
      this.#state = "preparing";
      this.isPreparing = true;
      return this.dialect.prepare(this.#timedQuery, { ...this.branch, prepare }, preparation).then(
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
    const hadFailed = error.code === PG_IN_FAILED_TRANSACTION;
    this.isRejected = hadFailed || error instanceof Mixed || rules.REJECTED_PREPARE.test(sqlstateOf(error) ?? "");
    try {
      // The transaction that has failed may be one that the block began after a commit.
      if (hadFailed && !this.#local) await this.#verify();
      throw error;
    } catch (cause) {
      if (cause instanceof Mixed) this.mixed = cause;
      throw cause;
    }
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
    this.#writes?.close();
    if (this.#state === "idle" || this.isAbandoned) return;
    this.#needsRollback = false;
    try {
      if (this.#state === "begun") await this.#verify();
    } catch (error) {
      if (error instanceof Mixed) this.mixed = error;
    }
    await this.dialect.rollBack(this.session.query, this.branch, this.#rollback).catch(() => (this.#usable = false));
    this.#undone = this.#usable && this.#state === "begun";
  }

  /** Rolls back a branch that cannot commit. No participant would end one that is in the wrong database. */
  async withdraw() {
    if (this.isAbandoned) return;
    if (this.#needsRollback) await this.rollBack();
    else await this.dialect.withdraw(this.session.query, this.branch, { ...this.#rollback, kept() {} }).catch(() => {});
  }

  /** @param {{error: unknown}} [failure] */
  close(failure) {
    this.#writes?.close();
    if (this.#undone && !this.#local && !this.mixed) this.database.spares.push(this.branch);
    this.#undone = false;
    busy.delete(this.session.connection);
    this.session.connection.connection?.off("errorMessage", this.#noteStatementError);
    this.session.settle?.(failure);
    if (!this.#usable || (this.#needsRollback && !this.session.isIdle?.())) return this.session.discard();
    this.session.connection.off("error", this.#noteLoss);
    this.session.release?.();
  }
}
