/**
 * Waits for all steps, even if one fails.
 * @param {Promise<unknown>[]} steps
 */
export function completeAll(steps: Promise<unknown>[]): Promise<void>;
/** @param {string} id @param {string} [txid] */
export function alreadyCommitted(id: string, txid?: string | undefined): Refused;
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
export const WITHIN_MS: 10000;
/** @type {WeakMap<object, Unit>} The unit of each `txn`. */
export const units: WeakMap<object, Unit>;
export class Unit {
    /** @param {Shared} shared */
    constructor(shared: Shared, withinMs?: number, timeLimitMs?: number | undefined);
    guard: Guard;
    /** @type {Part[]} */ parts: Part[];
    savepoints: Savepoints;
    /** @type {Set<Part>} In the order of their first statements. */ used: Set<Part>;
    /** @type {Set<Part>} In the order of their first statements that lock or write. */ entered: Set<Part>;
    /** @type {Map<object, string>} The database of each pool, connection or ORM that the block has. */ names: Map<object, string>;
    /** @type {Lessons} */ lessons: Lessons;
    /** @type {Map<object, import("./orm/member.js").Member>} The joined transaction of each ORM. */ members: Map<object, import("./orm/member.js").Member>;
    /** @type {{source: object, handle: unknown} | undefined} The adopted transaction that began it. */ owner: {
        source: object;
        handle: unknown;
    } | undefined;
    /** @type {{error: unknown} | undefined} */ failure: {
        error: unknown;
    } | undefined;
    /** @type {(() => void)[]} These are called when the outcome is known. */ atClose: (() => void)[];
    /** Whether it is an attempt of retry(), which settles an unknown outcome. */
    isRetried: boolean;
    /** @type {Map<string, {driver: import("./atomic.js").Source, begun: Promise<{handle: unknown}>}>} Begun by atomic(). */
    sources: Map<string, {
        driver: import("./atomic.js").Source;
        begun: Promise<{
            handle: unknown;
        }>;
    }>;
    /** @type {Map<string, {identity: object, size: number, handle: unknown}>} The pools that join at their first statement. */
    standIns: Map<string, {
        identity: object;
        size: number;
        handle: unknown;
    }>;
    /** @type {Map<string, AbortController>} The databases that are joining the running block. */ joining: Map<string, AbortController>;
    /** @type {Promise<unknown> | undefined} No other database takes a connection before it. */ firstConnection: Promise<unknown> | undefined;
    /** Whether a pool that is open has failed to give it a connection. */
    hasMissedConnection: boolean;
    /** @type {import("./atomic.js").AtomicOptions["isolationLevel"]} */ isolationLevel: import("./atomic.js").AtomicOptions["isolationLevel"];
    /** @type {(() => unknown)[]} */ hooks: (() => unknown)[];
    shared: Shared;
    withinMs: number;
    watchdog: Watchdog;
    /** Whether the parts are being committed or rolled back, or have been. */
    get ending(): boolean;
    /** Whether the commit request or the one-phase commit may have left. */
    get hasRequestedCommit(): boolean;
    /** A function that outlasts its time limit is still inside the block. */
    get isRunning(): boolean;
    /** @template T @param {() => T | Promise<T>} work The block's function. @returns {Promise<T>} */
    run<T>(work: () => T | Promise<T>): Promise<T>;
    get txn(): Transaction & {
        afterCommit: (hook: () => unknown) => void;
    };
    /** The id, if the application has chosen it. */
    get chosenId(): string | undefined;
    get hasUncheckedId(): boolean;
    /** Finds the first attempt of the chosen id that has no outcome. It refuses an id that is committed or cancelled. */
    lookUp(): Promise<void>;
    /** @template {{id?: string} | undefined} T @param {T} result An error or a commit, which gets the chosen id. */
    withOwnId<T_1 extends {
        id?: string | undefined;
    } | undefined>(result: T_1): T_1;
    get label(): string | undefined;
    /** Whether a statement of the unit can still wait for a lock. */
    get mayWait(): boolean;
    /**
     * Interrupts the statements, and rolls back without waiting for the application's code. During the commit, the
     * interrupted step fails, and its caller rolls back.
     * @param {Error} error @param {string} [deadlock] The message, if the error is a deadlock.
     */
    doom(error: Error, deadlock?: string | undefined): void;
    /** Whether it has an id that must get an outcome, but nothing to commit under it. */
    get hasOnlyId(): boolean;
    get needsAssent(): boolean;
    /** @param {string} name */
    database(name: string): Database;
    /**
     * @param {string} name @param {import("./dialects.js").Dialect} dialect @param {import("./drivers.js").Session} session
     * @param {boolean} hasCompany @param {import("./tap.js").User} [link]
     */
    add(name: string, dialect: import("./dialects.js").Dialect, session: import("./drivers.js").Session, hasCompany: boolean, link?: import("./tap.js").User | undefined): Part;
    /**
     * Nobody can see a cycle that leads through a pool, so a unit that has a connection waits only briefly for another.
     * @param {string} database @param {(error: Error) => void} expire @returns {() => void} Call it when the wait is over.
     */
    limitPoolWait(database: string, expire: (error: Error) => void): () => void;
    /**
     * Runs the callback of an inner transaction. If that fails, so does the unit, even if its error is caught.
     * @template T @param {string} database @param {() => T | Promise<T>} work @returns {Promise<T>}
     */
    runInner<T_2>(database: string, work: () => T_2 | Promise<T_2>): Promise<T_2>;
    /**
     * If this fails, call fail(). In any case, call close() afterwards.
     * @param {AbortSignal} [signal]
     */
    commit(signal?: AbortSignal | undefined): Promise<void>;
    /**
     * Rolls back, and sets `failure`.
     * @param {any} error @param {boolean} [interrupts] Whether to cancel the running statements first.
     */
    fail(error: any, interrupts?: boolean | undefined): Promise<void>;
    close(): void;
    /** Call this after the connections have been released, because a hook may need one. It never rejects. */
    runHooks(hooks?: (() => unknown)[]): Promise<void>;
    /** Waits for the members. Throws the failure as a member's ORM reports it, or the error of a hook after the commit. */
    closed(): Promise<void>;
    #private;
}
/**
 * The state that all units of a client share.
 */
export type Shared = {
    transport: import("./transport.js").Transport;
    idPrefix: string;
    onePhase: boolean;
    /**
     * The databases of the adopted ORMs.
     */
    adopted: Set<string>;
    databases: Map<string, Database>;
    timeLimitMs?: number | undefined;
    budget: import("./retry.js").RetryBudget;
};
/**
 * What an attempt of retry() leaves to the later ones.
 */
export type Lessons = {
    /**
     * Branches in MariaDB and MySQL begin at the level that keeps their locks.
     */
    keepsLocks?: boolean | undefined;
    /**
     * The commit request does not overlap the prepares.
     */
    awaitsPrepares?: boolean | undefined;
    /**
     * These databases begin before the block runs.
     */
    early?: ({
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
        database: string; /** @type {(() => void)[]} These are called when the outcome is known. */
        identity: any;
        orm: import("./orm/index.js").Orm;
        pool: undefined;
        library: undefined;
    })[] | undefined;
};
export type CommitHooks = {
    /**
     * Runs the hook outside the block, once the commit is known.
     * Hooks run in the order of their registration. An error of a hook becomes a process warning, and the rest still run.
     * A hook is dropped if it was registered in an inner transaction or a savepoint that is rolled back.
     */
    afterCommit: (hook: () => unknown) => void;
};
export type BlockTransaction = Transaction & CommitHooks;
import { Refused } from "./errors.js";
import { Guard } from "./guard.js";
import { Part } from "./part.js";
import { Savepoints } from "./savepoints.js";
import { Watchdog } from "./watchdog.js";
import { Transaction } from "./transaction.js";
import { Database } from "./databases.js";
