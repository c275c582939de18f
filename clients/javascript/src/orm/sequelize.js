// The adapter for an instance of Sequelize 6.
import { mysql, postgresql } from "../dialects.js";
import { AssentError } from "../errors.js";

/** @type {import("./index.js").Adapter} */
export function sequelize(source, { links, newLink, managed }) {
  const { Sequelize } = source;
  const dialect = source.getDialect();
  if (!["postgres", "mysql"].includes(dialect) || !Sequelize?._clsRun) {
    throw new TypeError("this Sequelize instance is not supported; use Sequelize 6 with the dialect postgres or mysql");
  }

  const queries = source.getQueryInterface();
  const { startTransaction, commitTransaction, dropAllTables } = queries;
  queries.dropAllTables = (/** @type {{skip?: string[]} | undefined} */ options) =>
    dropAllTables.call(queries, { ...options, skip: [...(options?.skip ?? []), "assent_journal"] });
  queries.startTransaction = async (/** @type {any} */ handle, /** @type {unknown} */ options) => {
    const link = handle.parent ? links.get(handle.parent) : (links.get(handle) ?? newLink());
    links.set(handle, link);
    if (!handle.parent) link?.attach(handle.connection);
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
  const transaction = source.transaction.bind(source);
  source.transaction = (/** @type {any[]} */ ...args) => {
    const [options, callback] = typeof args[0] === "function" ? [undefined, args[0]] : args;
    if (!callback || options?.transaction) return transaction(...args);
    return managed(options ?? {}, callback, (body) => transaction(options, body));
  };

  return {
    dialect: dialect === "postgres" ? postgresql : mysql,
    create(link, options) {
      const handle = new Sequelize.Transaction(source, options);
      links.set(handle, link);
      return {
        handle,
        begin: () => handle.prepareEnvironment(false),
        run: (callback) =>
          Sequelize._clsRun(() => {
            Sequelize._cls?.set("transaction", handle);
            return callback(handle);
          }),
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
