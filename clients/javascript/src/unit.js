// A unit of work: the parts, keys and events that commit together, in one phase or in two.
import { unlessAborted } from "./cancel.js";
import { monotonicMs } from "./clock.js";
import { currentInner } from "./context.js";
import { Database } from "./databases.js";
import { mysql } from "./dialects.js";
import { Aborted, Mixed, Refused, Unknown, invalid, warn, withoutEffect } from "./errors.js";
import { Guard } from "./guard.js";
import { isUndone } from "./inner.js";
import { Overlap } from "./overlap.js";
import { Part } from "./part.js";
import * as rules from "./rules.js";
import { Transaction, contentOf, labelOf, newId } from "./transaction.js";
import { Watchdog } from "./watchdog.js";

/**
 * @typedef {object} Shared The state that all units of a client share.
 * @property {import("./transport.js").Transport} transport
 * @property {string} idPrefix
 * @property {boolean} onePhase
 * @property {boolean} strict Whether transactions join only through Client.join().
 * @property {Map<string, Database>} databases
 * @property {number} [timeLimitMs]
 * @property {import("./retry.js").RetryBudget} budget
 */

/**
 * @typedef {object} CommitHooks
 * @property {(hook: () => unknown) => void} afterCommit Runs the hook outside the block, once the commit is known.
 *   Hooks run in the order of their registration. An error of a hook becomes a process warning, and the rest still run.
 *   A hook is dropped if the callback of an inner transaction has registered it, and that transaction fails.
 */
/** @typedef {Transaction & CommitHooks} BlockTransaction */

export const WITHIN_MS = 10_000;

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
  return new Refused({ reason: "ID_REUSED", message: "another transaction has already committed under this id", id, txid });
}

export class Unit {
  guard = new Guard();
  /** @type {Part[]} */ parts = [];
  /** @type {Map<string, import("./values.js").Branch>} Without onePhase, these come first. */ branches = new Map();
  /** @type {Map<object, import("./orm/member.js").Member>} The joined transaction of each ORM. */ members = new Map();
  /** @type {{source: object, handle: unknown} | undefined} The adopted transaction that began it. */ owner;
  /** @type {{error: unknown} | undefined} */ failure;
  /** @type {(() => void)[]} These are called when the outcome is known. */ atClose = [];
  /** Whether the parts are being committed or rolled back, or have been. */
  ending = false;
  /** Whether it has failed, or has ended before its callback. The rest of the callback must not commit on its own. */
  interrupted = false;
  /** Whether the commit request or the one-phase commit may have left. */
  hasRequestedCommit = false;
  /** Whether it is an attempt of retry(), which follows the sequence of its id and settles an unknown outcome. */
  isRetried = false;
  /** @type {Map<string, {identity: object, begun: Promise<{handle: unknown}>}>} Those that atomic() has begun. */
  sources = new Map();
  /** @type {Map<string, {identity: object, size: number, handle: unknown}>} The pools that join at their first statement. */
  standIns = new Map();
  /** @type {Map<string, AbortController>} The databases that are joining the running block. */ joining = new Map();
  /** @type {Promise<unknown> | undefined} No other database takes a connection before it. */ firstConnection;
  /** Whether a pool that is open has failed to give it a connection. */
  hasMissedConnection = false;
  /** @type {import("./atomic.js").AtomicOptions["isolationLevel"]} */ isolationLevel;
  /** @type {string | undefined} This id is known to have had no outcome. */ #checkedId;
  /** @type {Promise<unknown> | undefined} It resolves when no cancellation can hit a statement any more. */ #stopped;
  /** @type {Part[]} */ #readers = [];
  /** @type {Part[]} The writers as the commit request lists them. They commit in the reverse order. */ #listed = [];
  /** @type {import("./transport.js").Delivery} */ #delivery;
  /** @type {BlockTransaction | undefined} */ #txn;
  /** @type {(() => unknown)[]} */ hooks = [];
  #hasCommitted = false;
  /** @type {string | undefined} */ #id;
  /** Whether the application has seen or chosen the id, and so may look up the outcome. */
  #idKnown = false;
  /** @type {string | undefined} */ #generatedId;
  /** @type {Overlap | undefined} */ #overlap;
  /** @type {unknown} The error of the commit request. The block may report that of a prepare instead. */ #requestError;
  #hasOperations = false;
  #innerRunning = 0;

  /** @param {Shared} shared */
  constructor(shared, withinMs = WITHIN_MS, timeLimitMs = shared.timeLimitMs) {
    this.shared = shared;
    this.withinMs = withinMs;
    this.#delivery = { possible: false, withinMs };
    this.watchdog = new Watchdog(this, timeLimitMs);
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
      const inner = currentInner();
      this.hooks.push(() => isUndone(inner, this.guard) || hook());
    };
    const txn = (this.#txn = Object.assign(new Transaction(requests, idPrefix), { afterCommit }));
    units.set(txn, this);
    txn.commit = () => Promise.reject(this.guard.forbid("commit()"));
    this.#id = this.#generatedId = txn.id;
    const reveal = (/** @type {string | undefined} */ id) => {
      this.#idKnown = true;
      return (this.#id = id);
    };
    return Object.defineProperty(txn, "id", { get: () => reveal(this.#id), set: reveal });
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

  /**
   * Refuses an id that has an outcome. In retry(), it resolves to the first id of the sequence that has none.
   * @param {string} id @returns {Promise<string>}
   */
  async lookUp(id) {
    if (typeof id !== "string") throw new TypeError("the id must be a string");
    const path = `/v1/txn/${encodeURIComponent(id)}${this.isRetried ? "?attempts=true" : ""}`;
    const delivery = { possible: false, withinMs: this.withinMs };
    const answer = await this.shared.transport.call("GET", path, undefined, id, delivery);
    if (answer.status !== "committed") return answer.id;
    throw alreadyCommitted(answer.id, answer.txid);
  }

  /** @param {string} id */
  async takeId(id) {
    if (this.isRetried && rules.ATTEMPT_SUFFIX.test(id))
      throw invalid(`the suffix of the id "${id}" is reserved for later attempts; pass the id without it`);
    this.txn.id = this.#checkedId = await this.lookUp(id);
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
    const isAtWork = !this.ending && !this.interrupted;
    if (!this.interrupted) this.guard.doom = this.guard.violation = error;
    this.guard.open = false;
    this.interrupted ||= isAtWork;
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
    return !this.shared.onePhase || this.#idKnown || this.#txn?.empty === false;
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
   * @param {string} name @param {import("./dialects.js").Dialect} dialect
   * @param {import("./drivers.js").Session} session
   */
  add(name, dialect, session) {
    if (this.ending || this.guard.doom) throw this.guard.forbidLate();
    const part = new Part(this.database(name), dialect, session, this.withinMs);
    if (this.parts.length === 1) this.parts[0].noteCompany();
    this.parts.push(part);
    return part;
  }

  /**
   * Runs the callback of an inner transaction. If that fails, so does the unit, even if its error is caught.
   * @template T @param {string} database @param {() => T | Promise<T>} work @returns {Promise<T>}
   */
  async runInner(database, work) {
    this.#innerRunning++;
    this.guard.joins.push(database);
    try {
      const result = await work();
      if (!this.guard.open) throw this.guard.forbidLate();
      return result;
    } catch (cause) {
      const message = `an inner transaction in ${database} failed, so the outer one was rolled back`;
      this.guard.violation ??= new Aborted({ reason: "ROLLED_BACK", message }, { cause });
      throw cause;
    } finally {
      this.#innerRunning--;
    }
  }

  /** The last part is not asked if it is the only thing to commit. Asking costs more in MariaDB and MySQL. */
  async #findReaders() {
    for (const part of this.#writers.sort((a, b) => Number(a.dialect === mysql) - Number(b.dialect === mysql))) {
      const isAlone = this.#writers.length === 1 && this.#txn?.empty !== false;
      if (isAlone || (await part.hasWritten())) continue;
      await part.end();
      this.#readers.push(part);
    }
  }

  /**
   * If this fails, call fail(). In any case, call close() afterwards.
   * @param {AbortSignal} [signal] @param {string[]} [given] The order of the databases that have shown no statement.
   */
  async commit(signal, given = []) {
    try {
      await this.#commit(signal, given);
    } catch (error) {
      throw error instanceof Unknown || error instanceof Mixed ? error : (this.guard.doom ?? error);
    }
  }

  /** @param {AbortSignal | undefined} signal @param {string[]} given */
  async #commit(signal, given) {
    // A statement that the block did not await can be refused at any time.
    const check = () => {
      if (this.guard.violation) throw this.guard.violation;
      signal?.throwIfAborted();
    };
    this.guard.open = false;
    check();
    if (this.#innerRunning + this.guard.unfinished > 0) throw this.guard.forbidLate();
    for (const member of this.members.values()) await member.reachCommit();
    check();
    this.ending = true;
    for (const name of [...given, ...this.sources.keys()]) this.guard.enter(name);
    const { chosenId } = this;
    if (this.isRetried && chosenId !== undefined && chosenId !== this.#checkedId)
      await unlessAborted(this.watchdog.expiry, () => this.takeId(chosenId)).catch(withoutEffect);
    if (this.shared.onePhase && (this.parts.length > 1 || this.needsAssent)) await this.#findReaders();
    const writers = this.#writers;
    if (this.parts.length === 0 && this.#txn?.empty !== false) this.#id = undefined;
    else if (this.needsAssent || writers.length > 1) {
      const { entrance } = this.shared.transport;
      // For an old id, the gateway would first ask the coordinators about lost receipts.
      if (!this.#idKnown) this.#id = this.#generatedId = this.shared.idPrefix + newId();
      await entrance.pass(this.txn.id, ...contentOf(this.txn), () => this.#commitInTwoPhases(writers, check));
    } else {
      this.#id = undefined;
      if (writers[0].dialect.end) await writers[0].end();
      check();
      this.hasRequestedCommit = true;
      await writers[0].commit();
    }
    if (this.#stopped) await this.#stopped; // An overlapped prepare has succeeded in spite of its cancellation.
    this.#hasCommitted = true;
    // Readers end last, so that they keep their locks, and send their notifications only after a commit.
    for (const part of this.#readers) await part.commit().catch(() => part.rollBack());
  }

  /** @param {Part[]} writers @param {() => void} check */
  async #commitInTwoPhases(writers, check) {
    const { id } = this.txn;
    if (typeof id !== "string") throw new TypeError("the id must be a string");
    const { expiry } = this.watchdog;
    await completeAll(writers.map((part) => part.plan(expiry))).catch(withoutEffect);
    if (!this.txn.empty && this.parts.some((part) => part.branch.impaired)) {
      const preflight = () => this.shared.transport.preflight(contentOf(this.txn)[0], this.withinMs);
      await unlessAborted(expiry, preflight).catch(withoutEffect);
    }
    if (this.guard.doom) throw this.guard.doom;
    // A failed prepare must leave the application's own id unused.
    if (id === this.#generatedId && writers.some((part) => part.canOverlap)) {
      this.#overlap = new Overlap(writers);
      await this.#overlap.commit(id, () => this.#request(id, writers, check));
    } else {
      await completeAll(writers.map((part) => part.prepare(id)));
      await this.#request(id, writers, check);
    }
  }

  /** @param {string} id @param {Part[]} writers @param {() => void} check */
  async #request(id, writers, check) {
    const { txn } = this;
    check();
    this.hasRequestedCommit = true;
    if (writers.length === 0) this.watchdog.stop();
    this.#hasOperations = !txn.empty;
    const placeOf = (/** @type {Part} */ part) => this.guard.entered.indexOf(part.database.name);
    this.#listed = [...writers].sort((a, b) => placeOf(a) - placeOf(b));
    for (const { branch } of this.#listed) txn.branch(branch.branch);
    const { results } = await Transaction.prototype.commit.call(txn, id).catch((error) => {
      this.#requestError = error;
      return this.#delivery.possible ? Promise.reject(error) : withoutEffect(error);
    });
    results.splice(results.length - writers.length); // Only the block's own operations have results in txn.committed.
  }

  /**
   * Rolls back, and sets `failure`.
   * @param {unknown} error
   */
  async fail(error) {
    this.guard.open = false;
    this.ending = true;
    this.interrupted = true;
    this.failure = { error };
    for (const wait of this.joining.values()) wait.abort(this.guard.forbidLate());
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
    if (this.#hasOperations) await this.#overlap?.answered;
    if (answer instanceof Aborted && answer.reason === "MAP_CHANGED")
      for (const { database } of this.parts) database.spares = [];
    this.watchdog.stop();
    await this.#stopped; // The time limit also ends a rollback that waits.
    const mixed = this.parts.find((part) => part.mixed)?.mixed;
    const isMixed = mixed && !(error instanceof Mixed) && !(possible && error instanceof Unknown);
    if (isMixed) this.failure.error = Object.assign(mixed, { cause: error, id: this.#id });
  }

  close() {
    this.guard.open = false;
    this.ending = true;
    this.watchdog.stop();
    this.guard.unwatch();
    for (const part of this.parts) part.close(this.failure);
    for (const member of this.members.values()) member.close();
    for (const call of this.atClose.splice(0)) call();
  }

  /** Call this after the connections have been released, because a hook may need one. It never rejects. */
  async runHooks(hooks = this.#hasCommitted ? this.hooks.splice(0) : []) {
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
