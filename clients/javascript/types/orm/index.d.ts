/**
 * Installs the adapter if the source is an ORM.
 * @param {any} source @returns {Orm | undefined}
 */
export function ormOf(source: any): Orm | undefined;
/**
 * Implements Client.join().
 * @param {object} outer @param {object} source @param {Callback} callback @param {Options} options
 */
export function joinExplicitly(outer: object, source: object, callback: Callback, options: Options): Promise<unknown>;
/**
 * Implements Client.adopt().
 * @param {import("../unit.js").Shared} shared @param {object} sources
 */
export function adopt(shared: import("../unit.js").Shared, sources: object): void;
/**
 * Implements Client.txnOf().
 * @param {object} handle
 */
export function txnOf(handle: object): import("../transaction.js").Transaction & {
    afterCommit: (hook: () => unknown) => void;
};
export type Callback = (handle: any) => unknown;
export type Options = {
    isolationLevel?: string;
};
export type OrmTransaction = {
    /**
     * An EntityManager of TypeORM, or a Transaction of Sequelize.
     */
    handle: any;
    begin: () => Promise<void>;
    commit: () => Promise<void>;
    rollBack: () => Promise<void>;
    release?: (() => Promise<void>) | undefined;
};
export type Orm = {
    dialect: import("../dialects.js").Dialect;
    create: (link: Link, options: Options) => OrmTransaction;
    /**
     * Makes the handle the ORM's current one, if it
     * has such a concept.
     */
    supply: (handle: unknown, work: () => unknown) => unknown;
    adoption?: {
        shared: import("../unit.js").Shared;
        database: string;
    } | undefined;
};
export type Hooks = {
    /**
     * Is called before the ORM takes a connection for a transaction of its own.
     */
    admit: () => void;
    /**
     * Is called when the ORM begins a transaction of its own.
     */
    newLink: (handle: unknown) => Link | undefined;
    /**
     *   Is called in place of transaction() with a callback.
     */
    managed: (callback: Callback, native: (body: Callback) => unknown) => unknown;
};
export type Adapter = (source: any, hooks: Hooks) => Orm;
import { Link } from "./link.js";
