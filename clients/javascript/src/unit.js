// A unit of work: the parts, keys and events that commit together, in one phase or in two.
import { interrupt, unlessAborted } from "./cancel.js";
import { clearTimeout, monotonicMs, setTimeout } from "./clock.js";
import { runIn } from "./context.js";
import { Database } from "./databases.js";
import { mysql } from "./dialects.js";
import { Aborted, Mixed, Refused, Unknown, failures, invalid, warn, withoutEffect } from "./errors.js";
import { Guard } from "./guard.js";
import { Overlap } from "./overlap.js";
import { Part } from "./part.js";
import * as rules from "./rules.js";
import { Savepoints } from "./savepoints.js";
import { Transaction, contentOf, discard, labelOf, newId, send } from "./transaction.js";
import { Watchdog } from "./watchdog.js";

/**
 * @typedef {object} Shared The state that all units of a client share.
 * @property {import("./transport.js").Transport} transport
 * @property {string} idPrefix
 * @property {boolean} onePhase
 * @property {Set<string>} adopted The databases of the adopted ORMs.
 * @property {Map<string, Database>} databases
 * @property {number} [timeLimitMs]
 * @property {import("./retry.js").RetryBudget} budget
 */
/**
 * @typedef {object} Lessons What an attempt of retry() leaves to the later ones.
 * @property {boolean} [keepsLocks] Branches in MariaDB and MySQL begin at the level that keeps their locks.
 * @property {boolean} [awaitsPrepares] The commit request does not overlap the prepares.
 * @property {import("./atomic.js").Source[]} [early] These databases begin before the block runs.
 */

/**
 * @typedef {object} CommitHooks
 * @property {(hook: () => unknown) => void} afterCommit Runs the hook outside the block, once the commit is known.
 *   Hooks run in the order of their registration. An error of a hook becomes a process warning, and the rest still run.
 *   A hook is dropped if it was registered in an inner transaction or a savepoint that is rolled back.
 */
/** @typedef {Transaction & CommitHooks} BlockTransaction */

export const WITHIN_MS = 10_000;
const POOL_WAIT_MS = 2000;

/** @type {WeakMap<object, Unit>} The unit of each `txn`. */
export const units = new WeakMap();

/**
 * Waits for all steps, even if one fails.
 * @param {Promise<unknown>[]} steps
 */
export async function completeAll(steps) {
  for (const step of await Promise.allSettled(steps)) if (step.status === "rejected") throw step.reason;
}

/** @param {string} id @param {string} [txid] */
export function alreadyCommitted(id, txid) {
  return new Refused({ reason: "ID_REUSED", message: `another transaction has already committed under the id ${id}`, id, txid });
}

export class Unit {
  guard = new Guard();
  /** @type {Part[]} */ parts = [];
  savepoints = new Savepoints(this.guard, () => this.#discardUndone());
  /** @type {Set<Part>} In the order of their first statements. */ used = new Set();
  /** @type {Set<Part>} In the order of their first statements that lock or write. */ entered = new Set();
  /** @type {Map<object, string>} The database of each pool, connection or ORM that the block has. */ names = new Map();
  /** @type {Lessons} */ lessons = {};
  /** @type {Map<object, import("./orm/member.js").Member>} The joined transaction of each ORM. */ members = new Map();
  /** @type {{source: object, handle: unknown} | undefined} The adopted transaction that began it. */ owner;
  /** @type {{error: unknown} | undefined} */ failure;
  /** @type {(() => void)[]} These are called when the outcome is known. */ atClose = [];
  /** Whether it is an attempt of retry(), which settles an unknown outcome. */
  isRetried = false;
  /** @type {Map<string, {driver: import("./atomic.js").Source, begun: Promise<{handle: unknown}>}>} Begun by atomic(). */
  sources = new Map();
  /** @type {Map<string, {identity: object, size: number, handle: unknown}>} The pools that join at their first statement. */
  standIns = new Map();
  /** @type {Map<string, AbortController>} The databases that are joining the running block. */ joining = new Map();
  /** @type {Promise<unknown> | undefined} No other database takes a connection before it. */ firstConnection;
  /** Whether a pool that is open has failed to give it a connection. */
  hasMissedConnection = false;
  /** @type {import("./atomic.js").AtomicOptions["isolationLevel"]} */ isolationLevel;
  /** @type {{id: string, attempt: string} | undefined} The chosen id, and its first attempt without an outcome. */ #checked;
  /** @type {Promise<unknown> | undefined} It resolves when no cancellation can hit a statement any more. */ #stopped;
  /** @type {Part[]} */ #readers = [];
  /** @type {Part[]} The prepared parts as the commit request lists them. They commit in the reverse order. */ #listed = [];
  /** @type {import("./transport.js").Delivery} */ #delivery;
  /** @type {BlockTransaction | undefined} */ #txn;
  /** @type {(() => unknown)[]} */ hooks = [];
  /** @type {string | undefined} */ #id;
  /** Whether the application has seen or chosen the id, and so may look up the outcome. */
  #idKnown = false;
  /** @type {string | undefined} */ #generatedId;
  /** @type {Overlap | undefined} */ #overlap;
  /** @type {unknown} The error of the commit request. The block may report that of a prepare instead. */ #requestError;
  /** The number of its functions that have not returned, and one more until close(). */
  #running = 1;

  /** @param {Shared} shared */
  constructor(shared, withinMs = WITHIN_MS, timeLimitMs = shared.timeLimitMs) {
    this.shared = shared;
    this.withinMs = withinMs;
    this.#delivery = { possible: false, withinMs };
    this.watchdog = new Watchdog(this, timeLimitMs);
  }

  /** Whether the parts are being committed or rolled back, or have been. */
  get ending() {
    return this.guard.state !== "open";
  }

  /** Whether the commit request or the one-phase commit may have left. */
  get hasRequestedCommit() {
    return this.guard.hasReached("requested");
  }

  /** A function that outlasts its time limit is still inside the block. */
  get isRunning() {
    return this.#running > 0;
  }

  /** @template T @param {() => T | Promise<T>} work The block's function. @returns {Promise<T>} */
  async run(work) {
    this.#running++;
    try {
      const result = await work();
      this.guard.requireAnswers();
      return result;
    } finally {
      this.#running--;
    }
  }

  get txn() {
    if (this.#txn) return this.#txn;
    const { transport, idPrefix } = this.shared;
    /** @type {Pick<typeof transport, "pages" | "callId">} */
    const requests = {
      pages: (parameters) => transport.pages(parameters),
      callId: async (method, id, body, _, label) => {
        const origin = id === this.#generatedId ? "assent-generated-id" : "";
        const first = monotonicMs();
        const { next = [], ...answer } = await transport
          .callId(method, id, body, this.#delivery, label, "assent-next", origin)
          .catch((error) => this.#settle(error, id, body, first));
        for (const { database } of [...this.#listed].reverse()) {
          const offer = next.pop();
          if (offer) database.spares.push(database.receive(this.withinMs, offer));
        }
        if (answer.databases === "unconfirmed" && (await transport.confirm(id, this.withinMs, first)))
          answer.databases = "committed";
        return answer;
      },
    };
    const afterCommit = (/** @type {() => unknown} */ hook) => {
      if (typeof hook !== "function") throw new TypeError("afterCommit() needs a function");
      if (this.ending) throw invalid("the block has ended; call afterCommit() before it returns");
      const step = this.savepoints.note("hook");
      this.hooks.push(() => this.savepoints.isUndone(step) || hook());
    };
    const accept = (isOperation = false) => {
      if (!this.guard.open) throw this.guard.forbidLate();
      return isOperation && this.savepoints.note("operation");
    };
    const txn = (this.#txn = Object.assign(new Transaction(requests, idPrefix, accept), { afterCommit }));
    units.set(txn, this);
    txn.commit = () => Promise.reject(this.guard.forbid("commit()"));
    this.#id = this.#generatedId = txn.id;
    const reveal = (/** @type {string | undefined} */ id) => {
      this.#idKnown = true;
      return (this.#id = id);
    };
    return Object.defineProperty(txn, "id", {
      get: () => reveal(this.#id),
      set(id) {
        accept();
        reveal(id);
      },
    });
  }

  /**
   * @param {unknown} error That of the commit request. @param {string} id @param {string | undefined} body
   * @param {number} first
   */
  async #settle(error, id, body, first) {
    if (!(error instanceof Unknown && this.#delivery.possible && this.isRetried)) throw error;
    return this.shared.transport.settle(id, body, first).catch((outcome) => {
      throw outcome instanceof Refused && outcome.reason !== "ID_REUSED" ? error : outcome;
    });
  }

  /** The id, if the application has chosen it. */
  get chosenId() {
    return this.#id === this.#generatedId ? undefined : this.#id;
  }

  get hasUncheckedId() {
    return this.chosenId !== undefined && this.chosenId !== this.#checked?.id;
  }

  /**
   * Returns ID_TAKEN in place of the error if the id has committed only where this unit cannot write.
   * @param {Error} error @param {{id?: string, txid?: string, committed_in?: string[]}} commit
   */
  #explainCommit(error, { id, txid, committed_in: places = [] }) {
    const named = contentOf(this.txn)[0].map((text) => JSON.parse(text)).map((op) => op.database ?? op.service);
    const own = [...this.names.values(), ...named, ...(this.owner ? this.shared.adopted : [])];
    if (places.length === 0 || places.some((name) => own.includes(name))) return error;
    const message = `another application uses this id, and has committed it in ${places.join(", ")}; give each application its own prefix of ids`;
    return new Refused({ reason: "ID_TAKEN", message, id, txid });
  }

  /**
   * ID_REUSED from a block always means that the id has committed, so this takes the place of another outcome.
   * @param {any} error That of the commit request.
   */
  #explainReuse(error) {
    const failure = failures.get(error);
    if (failure?.reason !== "ID_REUSED") return error;
    if (failure.outcome === "committed")
      return this.#explainCommit(new Refused({ ...failure, message: "another call has committed this id" }), failure);
    if (failure.outcome === "aborted") return new Aborted({ ...failure, reason: "CONFLICT" }, { cause: error });
    if (failure.outcome === "mixed") return new Mixed({ ...failure, reason: "MIXED" }, { cause: error });
    return new Unknown({ ...failure, reason: "FORGOTTEN" }, { cause: error });
  }

  /** Finds the first attempt of the chosen id that has no outcome. It refuses an id that is committed or cancelled. */
  async lookUp() {
    const id = this.chosenId;
    if (typeof id !== "string") throw new TypeError("the id must be a string");
    if (rules.ATTEMPT_SUFFIX.test(id))
      throw invalid(`the suffix of the id "${id}" is reserved for later attempts; pass the id without it`);
    const [path, delivery] = [`/v1/txn/${encodeURIComponent(id)}?attempts=true`, { possible: false, withinMs: this.withinMs }];
    const answer = await this.shared.transport.call("GET", path, undefined, id, delivery);
    if (answer.status === "committed") throw this.#explainCommit(alreadyCommitted(answer.id, answer.txid), answer);
    this.#checked = { id, attempt: answer.id };
  }

  /** @template {{id?: string} | undefined} T @param {T} result An error or a commit, which gets the chosen id. */
  withOwnId(result) {
    if (this.chosenId && result?.id?.replace?.(rules.ATTEMPT_SUFFIX, "") === this.chosenId) result.id = this.chosenId;
    return result;
  }

  get label() {
    return this.#txn && labelOf(this.#txn);
  }

  /** Whether a statement of the unit can still wait for a lock. */
  get mayWait() {
    return this.#listed.length === 0 || this.#listed.some((part) => part.isPreparing);
  }

  /**
   * Interrupts the statements, and rolls back without waiting for the application's code. During the commit, the
   * interrupted step fails, and its caller rolls back.
   * @param {Error} error @param {string} [deadlock] The message, if the error is a deadlock.
   */
  doom(error, deadlock) {
    if (this.#stopped) return;
    const isAtWork = this.guard.open;
    if (!this.failure) this.guard.doom = this.guard.violation = error;
    const propertiesIn = (/** @type {Part} */ { dialect }) => ({
      message: error.message,
      ...(deadlock && dialect.deadlock(deadlock)),
    });
    this.#stopped = Promise.all(this.parts.map((part) => part.stop(isAtWork ? propertiesIn(part) : undefined)));
  }

  /** Whether it has an id that must get an outcome, but nothing to commit under it. */
  get hasOnlyId() {
    return this.#idKnown && this.parts.length === 0 && this.#txn?.empty !== false;
  }

  get needsAssent() {
    return this.#idKnown || this.#txn?.empty === false;
  }

  get #writers() {
    return this.parts.filter((part) => !this.#readers.includes(part));
  }

  /** @param {string} name */
  database(name) {
    const database = this.shared.databases.get(name) ?? new Database(name, this.shared.transport);
    this.shared.databases.set(name, database);
    return database;
  }

  /**
   * @param {string} name @param {import("./dialects.js").Dialect} dialect @param {import("./drivers.js").Session} session
   * @param {boolean} hasCompany @param {import("./tap.js").User} [link]
   */
  add(name, dialect, session, hasCompany, link) {
    if (!this.guard.open) throw this.guard.forbidLate();
    const part = new Part(this, name, dialect, session, hasCompany, link);
    this.parts.push(part);
    return part;
  }

  /**
   * Nobody can see a cycle that leads through a pool, so a unit that has a connection waits only briefly for another.
   * @param {string} database @param {(error: Error) => void} expire @returns {() => void} Call it when the wait is over.
   */
  limitPoolWait(database, expire) {
    const timer = setTimeout(() => {
      const joined = [...this.members].filter(([, member]) => !this.sources.has(member.database));
      this.lessons.early = [
        ...[...this.sources.values()].map(({ driver }) => driver),
        ...joined.map(([identity, { database, orm }]) => ({ database, identity, orm, pool: undefined, library: undefined })),
      ];
      const message = `${database} has given the block no connection for ${POOL_WAIT_MS} ms; use retry(), or enlarge its pool`;
      expire(new Aborted({ reason: "TIMED_OUT", message, repeatable: true }));
    }, POOL_WAIT_MS);
    return () => clearTimeout(timer);
  }

  /**
   * Runs the callback of an inner transaction. If that fails, so does the unit, even if its error is caught.
   * @template T @param {string} database @param {() => T | Promise<T>} work @returns {Promise<T>}
   */
  async runInner(database, work) {
    this.guard.unfinished++;
    this.savepoints.note("join", database);
    try {
      const result = await work();
      if (!this.guard.open) throw this.guard.forbidLate();
      return result;
    } catch (cause) {
      const message = `an inner transaction in ${database} failed, so the outer one was rolled back`;
      this.guard.violation ??= new Aborted({ reason: "ROLLED_BACK", message }, { cause });
      throw cause;
    } finally {
      this.guard.unfinished--;
    }
  }

  #discardUndone() {
    if (this.#txn) discard(this.#txn, (step) => this.savepoints.isUndone(step));
  }

  /**
   * Finds the parts that need no prepare, and returns whether the unit can commit directly. The last part is not asked
   * if it is the only thing to commit. Asking costs more in MariaDB and MySQL.
   */
  async #findReaders() {
    const mayBeDirect = this.shared.onePhase && !this.needsAssent;
    for (const part of this.#writers.sort((a, b) => Number(a.dialect === mysql) - Number(b.dialect === mysql))) {
      const isAlone = this.#writers.length === 1 && this.#txn?.empty !== false;
      if (!isAlone && (mayBeDirect || !this.entered.has(part)) && !(await part.hasWritten())) this.#readers.push(part);
    }
    const isDirect = mayBeDirect && this.#writers.length <= 1;
    // A lock that is not prepared would end with this process.
    if (!isDirect) this.#readers = this.#readers.filter((part) => !this.entered.has(part));
    for (const part of isDirect ? this.parts : this.#readers) await part.end();
    return isDirect;
  }

  /**
   * If this fails, call fail(). In any case, call close() afterwards.
   * @param {AbortSignal} [signal]
   */
  async commit(signal) {
    try {
      await this.#commit(signal);
    } catch (error) {
      throw error instanceof Unknown || error instanceof Mixed ? error : (this.guard.doom ?? error);
    }
  }

  /** @param {AbortSignal | undefined} signal */
  async #commit(signal) {
    const { guard } = this;
    // A statement that the block did not await can be refused at any time.
    const check = () => {
      if (guard.violation) throw guard.violation;
      signal?.throwIfAborted();
      if (guard.unfinished > 0) throw guard.forbidLate();
      guard.requireAnswers();
    };
    guard.hasReturned = true;
    check();
    for (const member of this.members.values()) await runIn({ scope: { unit: this, inside: [] } }, () => member.reachCommit());
    check();
    guard.moveTo("ending");
    this.savepoints.requireWhole();
    this.#discardUndone();
    if (this.hasUncheckedId) await unlessAborted(this.watchdog.expiry, () => this.lookUp()).catch(withoutEffect);
    if ((await this.#findReaders()) || (this.parts.length === 0 && this.#txn?.empty !== false)) {
      this.#id = this.#generatedId = undefined;
      check();
      guard.moveTo("requested");
      await this.#writers[0]?.commit();
      if (this.#txn) this.#txn.committed = /** @type {any} */ ({ results: [], databases: "committed" });
    } else {
      const { txn } = this;
      // For an old id, the gateway would first ask the coordinators about lost receipts.
      if (!this.#idKnown) this.#id = this.#generatedId = this.shared.idPrefix + newId();
      const id = this.chosenId === undefined ? this.#id : this.#checked?.attempt;
      if (typeof id !== "string") throw new TypeError("the id must be a string");
      await this.shared.transport.entrance.pass(id, ...contentOf(txn), () => this.#commitInTwoPhases(id, this.#writers, check));
    }
    if (this.#stopped) await this.#stopped; // An overlapped prepare has succeeded in spite of its cancellation.
    guard.moveTo("committed");
    // Readers end last, so that they keep their locks, and send their notifications only after a commit.
    for (const part of this.#readers) await part.commit().catch(() => part.rollBack());
  }

  /** @param {string} id @param {Part[]} writers @param {() => void} check */
  async #commitInTwoPhases(id, writers, check) {
    const { expiry } = this.watchdog;
    await completeAll(writers.map((part) => part.plan(expiry))).catch(withoutEffect);
    if (!this.txn.empty && this.parts.some((part) => part.branch.impaired)) {
      const preflight = () => this.shared.transport.preflight(contentOf(this.txn)[0], this.withinMs);
      await unlessAborted(expiry, preflight).catch(withoutEffect);
    }
    if (this.guard.doom) throw this.guard.doom;
    this.guard.moveTo("preparing");
    // A failed prepare must leave the application's own id unused.
    if (id === this.#generatedId && !this.lessons.awaitsPrepares && writers.some((part) => part.canOverlap)) {
      this.#overlap = new Overlap(writers);
      await this.#overlap.commit(id, () => this.#request(id, writers, check));
    } else {
      await completeAll(writers.map((part) => part.prepare(id)));
      await this.#request(id, writers, check);
    }
  }

  /** @param {string} id @param {Part[]} writers @param {() => void} check */
  async #request(id, writers, check) {
    check();
    this.guard.moveTo("requested");
    if (writers.length === 0) this.watchdog.stop();
    this.#listed = [...new Set([...this.entered, ...this.used, ...writers])].filter((part) => writers.includes(part));
    const commit = await send(this.txn, id, this.#listed.map(({ branch }) => branch.branch)).catch((error) => {
      this.#requestError = error;
      // These are the reasons for a prepare that was late.
      if (this.#overlap && ["SQL_FAILED", "TIMED_OUT"].includes(error.reason)) this.lessons.awaitsPrepares = true;
      if (!this.#delivery.possible && error instanceof Unknown) withoutEffect(error);
      throw this.#explainReuse(error);
    });
    this.withOwnId(commit);
  }

  /**
   * Rolls back, and sets `failure`.
   * @param {any} error @param {boolean} [interrupts] Whether to cancel the running statements first.
   */
  async fail(error, interrupts = false) {
    const isUnknown = error instanceof Unknown && this.hasRequestedCommit;
    this.guard.moveTo(error instanceof Mixed ? "mixed" : isUnknown ? "unknown" : "failed");
    this.failure = { error: failures.has(error) ? this.withOwnId(error) : error };
    for (const wait of this.joining.values()) wait.abort(this.guard.forbidLate());
    if (interrupts) await Promise.all(this.parts.map(({ session }) => interrupt(session)));
    await this.#stopped;
    const possible = this.#delivery.possible && !this.#overlap?.isRejected;
    const answer = this.#requestError;
    // If a gateway may have received the commit request, only Assent may decide about the prepared branches.
    const rollBack = async (/** @type {Part} */ part) => {
      if (this.joining.has(part.database.name)) await this.sources.get(part.database.name)?.begun.catch(() => {});
      await part.rollBack();
    };
    await Promise.all((possible ? this.#readers : this.parts).map(rollBack));
    if (possible && (answer instanceof Aborted || (answer instanceof Refused && !this.#delivery.repeated)))
      await Promise.all(this.#writers.map((part) => part.withdraw()));
    // A retry would meet the locks of the keys.
    if (this.#txn?.empty === false) await this.#overlap?.answered;
    if (answer instanceof Aborted && answer.reason === "MAP_CHANGED")
      for (const { database } of this.parts) database.spares = [];
    this.watchdog.stop();
    await this.#stopped; // The time limit also ends a rollback that waits.
    const mixed = this.parts.find((part) => part.mixed)?.mixed;
    if (!mixed || error instanceof Mixed || (possible && error instanceof Unknown)) return;
    this.guard.moveTo("mixed");
    this.failure.error = Object.assign(mixed, { cause: error, id: this.#id });
  }

  close() {
    this.#running--;
    this.watchdog.stop();
    for (const part of this.parts) part.close(this.failure);
    for (const member of this.members.values()) member.close();
    for (const call of this.atClose.splice(0)) call();
  }

  /** Call this after the connections have been released, because a hook may need one. It never rejects. */
  async runHooks(hooks = this.guard.state === "committed" ? this.hooks.splice(0) : []) {
    for (const hook of hooks) {
      try {
        await hook();
      } catch (/** @type {any} */ error) {
        const why = typeof error?.message === "string" ? `: ${error.message}` : "";
        warn("ASSENT_HOOK_FAILED", `the block has committed, but one of its afterCommit hooks failed${why}`, error);
      }
    }
  }

  /** Waits for the members. Throws the failure as a member's ORM reports it, or the error of a hook after the commit. */
  async closed() {
    if (this.members.size > 0) await completeAll([...this.members.values()].map((member) => member.closed));
  }
}
