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
    constructor(url?: string | string[] | undefined, options?: {
        token?: string | undefined;
        timeoutMs?: number | undefined;
        idPrefix?: string | undefined;
        onePhase?: boolean | undefined;
        combine?: boolean | undefined;
        strict?: boolean | undefined;
        timeLimitMs?: number | undefined;
    } | undefined);
    txn(): Transaction;
    /**
     * Commits what build() makes of a new transaction; again, until the timeout, if what it read has changed.
     * @template T
     * @param {(txn: Transaction) => T | Promise<T>} build @returns {Promise<T>}
     */
    run<T>(build: (txn: Transaction) => T | Promise<T>): Promise<T>;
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
    atomic<S extends Record<string, object>, T_1>(databases: S, block: (connections: { [N in keyof S]: import("./atomic.js").Connection<S[N]>; }, txn: BlockTransaction) => T_1 | Promise<T_1>, options?: import("./atomic.js").AtomicOptions | undefined): Promise<T_1>;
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
    retry<S_1 extends Record<string, object>, T_2>(databases: S_1, block: (connections: { [N_1 in keyof S_1]: import("./atomic.js").Connection<S_1[N_1]>; }, txn: BlockTransaction) => T_2 | Promise<T_2>, options?: import("./atomic.js").AtomicOptions | undefined): Promise<T_2>;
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
    snapshot<S_2 extends Record<string, object>, T_3>(databases: S_2, block: (connections: { [N_2 in keyof S_2]: import("./atomic.js").Connection<S_2[N_2]>; }, keys: import("./snapshot.js").Snapshot) => T_3 | Promise<T_3>, options?: {
        limitMs?: number | undefined;
    } | undefined): Promise<T_3>;
    /**
     * Takes charge of the ORMs' own transactions. Others can then join() them.
     * @param {Record<string, object>} databases For each participant's name, a TypeORM DataSource or a Sequelize instance.
     */
    adopt(databases: Record<string, object>): void;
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
    join<S_3 extends object, T_4>(outer: object, instance: S_3, callback: (handle: import("./atomic.js").Connection<S_3>) => T_4 | Promise<T_4>, options?: Pick<import("./atomic.js").AtomicOptions, "isolationLevel"> | undefined): Promise<T_4>;
    /**
     * Returns the keys and events that commit together with an adopted transaction.
     * @param {object} handle The transaction's EntityManager in TypeORM, or its Transaction in Sequelize.
     */
    txnOf(handle: object): Transaction & {
        afterCommit: (hook: () => unknown) => void;
    };
    /**
     * Rejects with Aborted if it was. Null: the id has no outcome, and may still commit.
     * @param {string} id
     */
    outcome(id: string): Promise<import("./values.js").Commit | null>;
    /**
     * The commit if there was one; else null, and there will be none. This takes an id, not a txid.
     * @param {string} id
     */
    cancel(id: string): Promise<import("./values.js").Commit | null>;
    /**
     * Returns a name for Transaction.branch() as `branch`, with the statements to run before and after your work.
     * The branch is rolled back unless a commit includes it within `withinMs` after it is prepared.
     * @param {string} database @param {{withinMs?: number}} [options]
     * @returns {Promise<import("./values.js").Branch>}
     */
    newBranch(database: string, options?: {
        withinMs?: number | undefined;
    } | undefined): Promise<import("./values.js").Branch>;
    /**
     * Null if the key is absent.
     * @param {Data} key @param {ReadOptions} [options]
     */
    get(key: Data, options?: ReadOptions | undefined): Promise<import("./values.js").Entry | null>;
    /**
     * All of a range, fetched page by page. Only at level snapshot are the pages of one moment.
     * @param {Keys & ReadOptions & {descending?: boolean}} options
     * @returns {AsyncGenerator<import("./values.js").Entry, void, undefined>}
     */
    scan(options: Keys & ReadOptions & {
        descending?: boolean;
    }): AsyncGenerator<import("./values.js").Entry, void, undefined>;
    /**
     * Every commit after the timestamp `since`, or after this resolves, once and in order, across reconnects.
     * It ends when the loop over it is left, or by the signal.
     * @param {Keys & {key?: Data, since?: string, signal?: AbortSignal}} options
     * @returns {Promise<AsyncGenerator<Update, void, undefined>>}
     */
    watch(options: Keys & {
        key?: Data;
        since?: string;
        signal?: AbortSignal;
    }): Promise<AsyncGenerator<Update, void, undefined>>;
    #private;
}
export type AtomicOptions = import("./atomic.js").AtomicOptions;
export type BlockTransaction = import("./unit.js").BlockTransaction;
export type Data = import("./values.js").Data;
export type Keys = import("./values.js").Keys;
export type Update = import("./values.js").Update;
export type ReadOptions = {
    /**
     * strong, unless the others imply one
     */
    level?: "session" | "snapshot" | "strong" | "bounded" | "eventual" | undefined;
    /**
     * a time such as "500ms"
     */
    bound?: string | undefined;
    /**
     * of a Commit
     */
    session?: string | undefined;
    /**
     * of a Commit or a snapshot
     */
    timestamp?: string | undefined;
    /**
     * a participant or a datacenter
     */
    at?: string | undefined;
};
import { Transaction } from "./transaction.js";
