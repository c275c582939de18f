// The class Client, through which an application makes all of its calls.
import { atomic } from "./atomic.js";
import { Aborted, requireKnown } from "./errors.js";
import { adopt, joinExplicitly, txnOf } from "./orm/index.js";
import { RetryBudget, retry } from "./retry.js";
import { snapshot } from "./snapshot.js";
import { Transaction } from "./transaction.js";
import { Transport, attempts, withQuery } from "./transport.js";
import { changeOf, commitOf, entryOf } from "./values.js";
import { checkedTimeLimit } from "./watchdog.js";

/** @typedef {import("./atomic.js").AtomicOptions} AtomicOptions */
/** @typedef {import("./unit.js").BlockTransaction} BlockTransaction */
/** @typedef {import("./values.js").Data} Data */
/** @typedef {import("./values.js").Keys} Keys */
/** @typedef {import("./values.js").Update} Update */
/**
 * @typedef {object} ReadOptions
 * @property {"strong" | "snapshot" | "session" | "bounded" | "eventual"} [level] strong, unless the others imply one
 * @property {string} [bound] a time such as "500ms"
 * @property {string} [session] of a Commit
 * @property {string} [timestamp] of a Commit or a snapshot
 * @property {string} [at] a participant or a datacenter
 */

/** Calls go from gateway to gateway until one answers. */
export class Client {
  #transport;
  #shared;

  /**
   * After `timeoutMs` a call rejects with Unknown; one attempt gets a third of it. `idPrefix` begins the ids that
   * the client chooses, and so places their receipts. Unless `onePhase` is false, a block that needs no coordination
   * commits without the gateway.
   * @param {string | string[]} [url]
   * @param {{token?: string, timeoutMs?: number, idPrefix?: string, onePhase?: boolean, combine?: boolean,
   *   strict?: boolean, timeLimitMs?: number}} [options] `combine` allows or forbids the gateway to commit
   *   transactions in groups. `strict` has no effect, because every client is strict.
   *   `timeLimitMs` is the time limit of all blocks and adopted transactions; by default they have none.
   */
  constructor(url = "http://127.0.0.1:7080", options = {}) {
    requireKnown(options, "token", "timeoutMs", "idPrefix", "onePhase", "combine", "strict", "timeLimitMs");
    const { token, timeoutMs = 30_000, idPrefix = "", onePhase = true, combine } = options;
    if (typeof (combine ?? false) !== "boolean") throw new TypeError("combine must be true or false");
    if (typeof onePhase !== "boolean") throw new TypeError("onePhase must be true or false");
    this.#transport = new Transport([url].flat(), token, timeoutMs);
    if (combine !== undefined) this.#transport.headers.Prefer = `assent-combine=${combine}`;
    const settings = { idPrefix, onePhase, adopted: new Set(), timeLimitMs: checkedTimeLimit(options.timeLimitMs) };
    this.#shared = { ...settings, transport: this.#transport, databases: new Map(), budget: new RetryBudget() };
  }

  txn() {
    return new Transaction(this.#transport, this.#shared.idPrefix);
  }

  /**
   * Commits what build() makes of a new transaction; again, until the timeout, if what it read has changed.
   * @template T
   * @param {(txn: Transaction) => T | Promise<T>} build @returns {Promise<T>}
   */
  async run(build) {
    let last;
    for (const tries = attempts(this.#transport.timeoutMs); !(await tries.next()).done; ) {
      const txn = this.txn();
      const result = await build(txn);
      try {
        if (!txn.empty) await txn.commit();
        return result;
      } catch (error) {
        last = error;
        if (!(error instanceof Aborted && error.reason === "CHANGED")) break;
      }
    }
    throw last;
  }

  /**
   * Runs the block once on your own connections. Its statements, and the keys and events that it adds to `txn`,
   * commit together or not at all. If the block throws, everything is rolled back and its error is rethrown.
   * Inside another block, it needs the option `join`. A block that joins resolves before the commit.
   * After the commit, `txn.committed` has the results of the block's operations, such as a service's reply.
   * @template {Record<string, object>} S
   * @template T
   * @param {S} databases For each participant's name, a pool or a connection of pg or mysql2, a Knex or Sequelize
   *   instance, a TypeORM DataSource, or a result of attach().
   * @param {(connections: {[N in keyof S]: import("./atomic.js").Connection<S[N]>}, txn: BlockTransaction) =>
   *   T | Promise<T>} block
   * @param {AtomicOptions} [options]
   * @returns {Promise<T>} The block's result, after the commit.
   */
  atomic(databases, block, options = {}) {
    return atomic(this.#shared, databases, block, options);
  }

  /**
   * Does the same as atomic(), but runs the block again after a deadlock, a serialization failure, a lock timeout,
   * a lost connection, or a temporary refusal or abort. It resolves an unknown outcome first, so at most one attempt
   * commits. It gives up when `timeoutMs` has passed since the first failure, and rejects with the last error.
   * @template {Record<string, object>} S
   * @template T
   * @param {S} databases As for atomic().
   * @param {(connections: {[N in keyof S]: import("./atomic.js").Connection<S[N]>}, txn: BlockTransaction) =>
   *   T | Promise<T>} block
   * @param {AtomicOptions} [options]
   * @returns {Promise<T>} The result of the attempt that has committed.
   */
  retry(databases, block, options = {}) {
    return retry(this.#shared, databases, block, options);
  }

  /**
   * Runs a read-only block in which your own connections and the keys show the same instant. Commits pause before the
   * block begins, for at most `limitMs`. If something prevents such a point, it rejects with the reason NO_POINT.
   * @template {Record<string, object>} S
   * @template T
   * @param {S} databases As for atomic().
   * @param {(connections: {[N in keyof S]: import("./atomic.js").Connection<S[N]>},
   *   keys: import("./snapshot.js").Snapshot) => T | Promise<T>} block
   * @param {{limitMs?: number}} [options]
   * @returns {Promise<T>} The block's result.
   */
  snapshot(databases, block, options = {}) {
    return snapshot(this, this.#transport, databases, block, options);
  }

  /**
   * Takes charge of the ORMs' own transactions. Others can then join() them.
   * @param {Record<string, object>} databases For each participant's name, a TypeORM DataSource or a Sequelize instance.
   */
  adopt(databases) {
    adopt(this.#shared, databases);
  }

  /**
   * Runs the callback in a transaction of `instance` that commits together with `outer`. It resolves before that
   * commit. If the callback fails, or still runs when `outer` ends, everything is rolled back.
   * @template {object} S
   * @template T
   * @param {object} outer The EntityManager or Transaction of an open adopted transaction, or the `txn` of a block.
   * @param {S} instance An adopted TypeORM DataSource or Sequelize instance.
   * @param {(handle: import("./atomic.js").Connection<S>) => T | Promise<T>} callback
   * @param {Pick<AtomicOptions, "isolationLevel">} [options]
   * @returns {Promise<T>} The callback's result.
   */
  join(outer, instance, callback, options = {}) {
    return /** @type {Promise<T>} */ (joinExplicitly(outer, instance, callback, options));
  }

  /**
   * Returns the keys and events that commit together with an adopted transaction.
   * @param {object} handle The transaction's EntityManager in TypeORM, or its Transaction in Sequelize.
   */
  txnOf(handle) {
    return txnOf(handle);
  }

  /**
   * Rejects with Aborted if it was. Null: the id has no outcome, and may still commit.
   * @param {string} id
   */
  async outcome(id) {
    const answer = await this.#transport.callId("GET", id);
    return answer.status === "committed" ? commitOf(answer) : null;
  }

  /**
   * The commit if there was one; else null, and there will be none. This takes an id, not a txid.
   * @param {string} id
   */
  async cancel(id) {
    try {
      return commitOf(await this.#transport.callId("DELETE", id));
    } catch (error) {
      if (error instanceof Aborted) return null;
      throw error;
    }
  }

  /**
   * Returns a name for Transaction.branch() as `branch`, with the statements to run before and after your work.
   * The branch is rolled back unless a commit includes it within `withinMs` after it is prepared.
   * @param {string} database @param {{withinMs?: number}} [options]
   * @returns {Promise<import("./values.js").Branch>}
   */
  async newBranch(database, options = {}) {
    const { withinMs } = options;
    const query = withinMs === undefined ? "" : `?within=${withinMs}ms`;
    return this.#transport.call("POST", `/v1/branches/${encodeURIComponent(database)}${query}`);
  }

  /**
   * Null if the key is absent.
   * @param {Data} key @param {ReadOptions} [options]
   */
  async get(key, options) {
    return entryOf(await this.#transport.call("GET", withQuery("/v1/keys", { key, ...options })));
  }

  /**
   * All of a range, fetched page by page. Only at level snapshot are the pages of one moment.
   * @param {Keys & ReadOptions & {descending?: boolean}} options
   * @returns {AsyncGenerator<import("./values.js").Entry, void, undefined>}
   */
  async *scan(options) {
    for await (const page of this.#transport.pages(options)) yield* page.entries.map(entryOf);
  }

  /**
   * Every commit after the timestamp `since`, or after this resolves, once and in order, across reconnects.
   * It ends when the loop over it is left, or by the signal.
   * @param {Keys & {key?: Data, since?: string, signal?: AbortSignal}} options
   * @returns {Promise<AsyncGenerator<Update, void, undefined>>}
   */
  async watch(options) {
    const events = this.#transport.events(options);
    await events.next(); // the position
    return (async function* () {
      for await (const { timestamp, changes } of events) {
        if (changes) yield { timestamp, changes: changes.map(changeOf) };
      }
    })();
  }
}
