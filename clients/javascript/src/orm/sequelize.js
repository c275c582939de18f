// The adapter for an instance of Sequelize 6.
import { current } from "../context.js";
import { mysql, postgresql } from "../dialects.js";
import { AssentError } from "../errors.js";
import { callInner } from "../inner.js";
import { checkRead, checkUse } from "../outside.js";
import { links } from "./link.js";

/** CLS holds one transaction for all instances, but a block has one for each. They are stored under this key. */
const BLOCK = "assent block";
const TEMPORARY_FUNCTION = new RegExp(
  String.raw`^CREATE OR REPLACE FUNCTION pg_temp\.testfunc\(OUT response (?<table>.+?), OUT sequelize_caught_exception ` +
    String.raw`text\) RETURNS RECORD AS (?<quote>\$func_\w+\$) BEGIN (?<insert>.* INTO response;) ` +
    String.raw`(?<handler>EXCEPTION WHEN [^;]*;) END \k<quote> LANGUAGE plpgsql; (?<columns>SELECT .*) ` +
    String.raw`FROM pg_temp\.testfunc\(\); DROP FUNCTION [^;]*;$`,
  "s",
);

/**
 * Returns the transaction that CLS supplies to this instance, if any.
 * @param {any} source
 */
function heldFor(source) {
  const namespace = source.Sequelize._cls;
  const [held, block] = [namespace?.get("transaction"), namespace?.get(BLOCK)];
  if (!block || current()?.isOutside || (held?.sequelize === source && held !== block.before)) return held;
  return block.handles.find((/** @type {any} */ handle) => handle.sequelize === source) ?? held;
}

/**
 * Models reach the namespace through their instance's constructor, so that one answers for this instance alone.
 * @param {any} source
 */
function supplyBlocks(source) {
  const view = {
    get: (/** @type {string} */ key) => (key === "transaction" ? heldFor(source) : source.Sequelize._cls.get(key)),
    set: (/** @type {unknown[]} */ ...entry) => source.Sequelize._cls.set(...entry),
  };
  const value = new Proxy(source.constructor, {
    get: (target, name) => (name === "_cls" ? target._cls && view : target[name]),
  });
  Object.defineProperty(source, "constructor", { value, writable: true, configurable: true });
}

/**
 * Runs a block so that CLS, if it is in use, supplies the block's transactions. If the block fails, it goes on
 * supplying them, so that Sequelize rejects the statements of tasks that outlive the block.
 * @template T @param {Record<string, any>} connections @param {() => T | Promise<T>} work @returns {T | Promise<T>}
 */
export function withCls(connections, work) {
  const handles = Object.values(connections).filter((handle) => handle.sequelize?.Sequelize?._cls);
  if (handles.length === 0) return work();
  const { Sequelize } = handles[0].sequelize;
  const [outer, before] = [Sequelize._cls.get(BLOCK), Sequelize._cls.get("transaction")];
  return Sequelize._clsRun(async () => {
    const block = { handles: [...handles, ...(outer?.handles ?? [])], before };
    Sequelize._cls.set(BLOCK, block);
    const result = await work();
    block.handles.splice(0, handles.length);
    return result;
  });
}

/**
 * In PostgreSQL, findOrCreate() catches a duplicate key in a temporary function, with which the server would not
 * prepare the transaction. This runs the function's body with DO, and passes its results through local settings.
 * @param {string} sql
 */
function withoutTemporaryFunction(sql) {
  const { table, quote, insert, handler, columns } = TEMPORARY_FUNCTION.exec(sql)?.groups ?? {};
  if (table === undefined) return sql;
  const keep = (/** @type {string} */ row, /** @type {string} */ detail) =>
    `PERFORM pg_catalog.set_config('assent.row', ${row}, true), pg_catalog.set_config('assent.detail', ${detail}, true);`;
  return (
    `DO ${quote} DECLARE response ${table}; sequelize_caught_exception text; BEGIN ${insert} ` +
    `${keep("response::text", "''")} ${handler} ${keep("''", "sequelize_caught_exception")} END ${quote}; ` +
    `${columns} FROM (SELECT nullif(kept, '')::${table} AS response, CASE kept WHEN '' THEN ` +
    "pg_catalog.current_setting('assent.detail') END AS sequelize_caught_exception " +
    "FROM pg_catalog.current_setting('assent.row') AS kept) AS testfunc;"
  );
}

/** @type {import("./index.js").Adapter} */
export function sequelize(source, { admit, newLink, managed }) {
  const { Sequelize } = source;
  const dialect = source.getDialect();
  const usesCls = /\._cls\b/.test(Sequelize?._clsRun); // The field itself exists only after useCLS().
  const hasHooks = usesCls && Array.isArray(new Sequelize.Transaction(source)._afterCommitHooks);
  if (!["postgres", "mysql"].includes(dialect) || !hasHooks) {
    throw new TypeError("this Sequelize instance is not supported; use Sequelize 6 with the dialect postgres or mysql");
  }

  supplyBlocks(source);
  const query = source.query.bind(source);
  source.query = async (/** @type {any} */ sql, /** @type {any} */ options) => {
    const transaction = options?.transaction === undefined ? heldFor(source) : options.transaction;
    const [link, text] = [links.get(transaction), String(sql?.query ?? sql)];
    if (!link) checkUse(source, text, Boolean(transaction));
    else if (!link.isSnapshot) checkRead(source, text);
    if (options?.exception && link && sql.query) sql = { ...sql, query: withoutTemporaryFunction(sql.query) };
    return query(sql, transaction === options?.transaction ? options : { ...options, transaction });
  };

  const manager = source.connectionManager;
  const connect = () => manager._connect(manager.config.replication?.write ?? manager.config);
  const queries = source.getQueryInterface();
  const { startTransaction, commitTransaction, rollbackTransaction, dropAllTables } = queries;
  queries.dropAllTables = (/** @type {{skip?: string[]} | undefined} */ options) =>
    dropAllTables.call(queries, { ...options, skip: [...(options?.skip ?? []), "assent_journal"] });
  queries.startTransaction = async (/** @type {any} */ handle, /** @type {unknown} */ options) => {
    const link = handle.parent ? links.get(handle.parent) : (links.get(handle) ?? newLink(handle));
    links.set(handle, link);
    if (!handle.parent) link?.attach(handle.connection, connect, handle.options.isolationLevel);
    return startTransaction.call(queries, handle, options).catch(unwrap);
  };
  queries.commitTransaction = async (/** @type {any} */ handle, /** @type {object} */ options) => {
    if (!links.get(handle)) return commitTransaction.call(queries, handle, options);
    try {
      // A repeated COMMIT would find no transaction, and succeed.
      return await commitTransaction.call(queries, handle, { ...options, retry: { max: 1 } });
    } catch (error) {
      handle._afterCommitHooks = []; // Sequelize would run them even though the commit has failed.
      return unwrap(error);
    }
  };
  queries.rollbackTransaction = async (/** @type {unknown[]} */ ...args) =>
    rollbackTransaction.apply(queries, args).catch(unwrap);
  const transaction = source.transaction.bind(source);
  source.transaction = async (/** @type {any[]} */ ...args) => {
    const [options, callback] = typeof args[0] === "function" ? [undefined, args[0]] : args;
    if (options?.transaction) return callInner(links.get(options.transaction)?.unit.guard, transaction, args);
    return callback ? managed(callback, (body) => transaction(options, body)) : (admit(), transaction(...args));
  };

  return {
    dialect: dialect === "postgres" ? postgresql : mysql,
    supply: (handle, work) =>
      Sequelize._clsRun(() => {
        Sequelize._cls?.set("transaction", handle);
        return work();
      }),
    create(link, options) {
      const handle = new Sequelize.Transaction(source, options);
      links.set(handle, link);
      return {
        handle,
        begin: () => handle.prepareEnvironment(false),
        commit: () => handle.commit(),
        rollBack: () => handle.rollback(),
      };
    },
  };
}

/** @param {any} error @returns {never} */
function unwrap(error) {
  throw error?.parent instanceof AssentError ? error.parent : error;
}
