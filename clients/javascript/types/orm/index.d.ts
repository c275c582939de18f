/**
 * Installs the adapter if the source is an ORM.
 * @param {any} source @returns {Orm | undefined}
 */
export function ormOf(source: any): Orm | undefined;
/**
 * Implements Client.adopt().
 * @param {import("../unit.js").Shared} shared @param {object} sources
 */
export function adopt(shared: import("../unit.js").Shared, sources: object): void;
/**
 * Implements Client.txnOf().
 * @param {object} handle
 */
export function txnOf(handle: object): import("../transaction.js").Transaction;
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
    run: (callback: Callback) => unknown;
    commit: () => Promise<void>;
    rollBack: () => Promise<void>;
    release?: (() => Promise<void>) | undefined;
};
export type Orm = {
    dialect: import("../dialects.js").Dialect;
    create: (link: Link, options: Options) => OrmTransaction;
    adoption?: {
        shared: import("../unit.js").Shared;
        database: string;
    } | undefined;
};
export type Hooks = {
    /**
     * The link of each handle.
     */
    links: WeakMap<object, Link | undefined>;
    /**
     * Is called when the ORM begins a transaction of its own.
     */
    newLink: () => Link | undefined;
    /**
     *   Is called in place of transaction() with a callback.
     */
    managed: (options: Options, callback: Callback, native: (body: Callback) => unknown) => unknown;
};
export type Adapter = (source: any, hooks: Hooks) => Orm;
import { Link } from "./link.js";
