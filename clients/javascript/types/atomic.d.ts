/**
 * Returns the drivers in the order of their names, so that blocks cannot deadlock while they wait for pools.
 * @param {object} sources
 */
export function driversOf(sources: object): ({
    dialect: import("./dialects.js").Dialect;
    identity: object;
    open: () => Promise<import("./drivers.js").Session>;
    /**
     * Only a plain pool has this.
     */
    pool?: {
        size: number;
        template: import("./standin.js").Template;
    } | undefined;
    library?: "attached" | "knex" | undefined;
    database: string;
    orm: undefined;
} | {
    database: string;
    identity: any;
    orm: import("./orm/index.js").Orm;
    pool: undefined;
    library: undefined;
})[];
/**
 * Looks up the id, because the block may have failed after it has seen the writes of another call with that id. If the
 * lookup fails, the block's error is still true of this call.
 * @param {unknown} error @param {Attempt} attempt
 */
export function explainFailure(error: unknown, { unit, hasRun }: Attempt): Promise<any>;
/**
 * Implements Client.atomic().
 * @template T
 * @param {import("./unit.js").Shared} shared @param {object} sources
 * @param {(connections: any, txn: import("./unit.js").BlockTransaction) => T | Promise<T>} block
 * @param {AtomicOptions} options @param {Attempt} [attempt] With it, an unknown outcome is resolved by its id.
 * @returns {Promise<T>}
 */
export function atomic<T>(shared: import("./unit.js").Shared, sources: object, block: (connections: any, txn: import("./unit.js").BlockTransaction) => T | Promise<T>, options: AtomicOptions, attempt?: Attempt | undefined): Promise<T>;
export type AtomicOptions = {
    /**
     * The idempotency key. If it has committed or was cancelled, the block does not run.
     */
    id?: string | undefined;
    /**
     * How long a prepared branch waits for the commit request. The default is 10,000.
     */
    withinMs?: number | undefined;
    /**
     * The level in every database.
     */
    isolationLevel?: "read committed" | "repeatable read" | "serializable" | undefined;
    /**
     * Stops the block's statements and rolls them back, unless the commit request
     * has been sent.
     */
    signal?: AbortSignal | undefined;
    /**
     * After this time, the block is rolled back and fails with the reason TIMED_OUT,
     * unless the commit request has been sent. The default is the client's.
     */
    timeLimitMs?: number | undefined;
    /**
     * The `txn` of the block to join, or false to commit
     * independently. Without it, a block inside another is refused.
     */
    join?: false | import("./unit.js").BlockTransaction | undefined;
};
/**
 * What retry() learns about one run of a block.
 */
export type Attempt = {
    unit?: Unit | undefined;
    /**
     * The monotonicMs() of the first attempt.
     */
    firstBegan?: number | undefined;
    lessons?: import("./unit.js").Lessons | undefined;
    /**
     * Whether the block's function was called.
     */
    hasRun?: boolean | undefined;
};
/**
 * The object that a block receives for a pool, a connection, a Knex instance or an ORM.
 */
export type Connection<S> = S extends {
    createQueryRunner: unknown;
    manager: infer M;
} ? M : S extends {
    getQueryInterface: unknown;
    transaction(): Promise<infer T>;
} ? T : S extends {
    promise(): infer P;
} ? Pooled<P> : Pooled<S>;
export type Pooled<S> = S extends {
    getConnection(): Promise<infer C>;
} ? C : S extends {
    totalCount: number;
    connect: {
        (): Promise<infer C_1>;
        (callback: never): void;
    };
} ? C_1 : S;
export type Source = ReturnType<typeof driversOf>[0];
import { Unit } from "./unit.js";
