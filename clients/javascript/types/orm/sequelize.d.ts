/**
 * Runs a block so that CLS, if it is in use, supplies the block's transactions. If the block fails, it goes on
 * supplying them, so that Sequelize rejects the statements of tasks that outlive the block.
 * @template T @param {Record<string, any>} connections @param {() => T | Promise<T>} work @returns {T | Promise<T>}
 */
export function withCls<T>(connections: Record<string, any>, work: () => T | Promise<T>): T | Promise<T>;
/** @type {import("./index.js").Adapter} */
export function sequelize(source: any, { admit, newLink, managed }: import("./index.js").Hooks): import("./index.js").Orm;
