// The adapter for a DataSource of TypeORM.
import { currentScope } from "../context.js";
import { mysql, postgresql } from "../dialects.js";
import { AssentError } from "../errors.js";
import { callInner } from "../inner.js";
import { checkRead, checkUse } from "../outside.js";
import { wrapMethod } from "../tap.js";
import { links } from "./link.js";

/** With this query, dropSchema lists the tables to drop. The participant's journal is removed from the result. */
const TABLES_TO_DROP = /^SELECT (?:(?:concat\()?'DROP TABLE IF EXISTS |quote_ident\(schemaname\).* FROM "pg_tables")/;
const JOURNAL = /\.["`]?assent_journal\b/;

/** @type {import("./index.js").Adapter} */
export function typeorm(source, { admit, newLink, managed }) {
  const { type } = source.options;
  if (
    !["postgres", "mysql", "mariadb"].includes(type) ||
    (type !== "postgres" && !source.driver.mysql.createPoolPromise)
  ) {
    throw new TypeError(`the TypeORM driver for ${type} is not supported; use pg or mysql2`);
  }
  const createQueryRunner = source.createQueryRunner.bind(source);

  /** @param {any} runner @param {typeof newLink} nextLink */
  function linked(runner, nextLink) {
    const { query, release, stream, clearDatabase } = runner;
    let isClearing = false;
    runner.clearDatabase = (/** @type {unknown[]} */ ...given) => {
      isClearing = true;
      return clearDatabase.apply(runner, given).finally(() => (isClearing = false));
    };
    /** @type {ReturnType<typeof newLink>} */ let link;
    /** @type {string | undefined} In MariaDB and MySQL, TypeORM sets it before it begins. */ let level;
    const check = (/** @type {string} */ sql) => {
      if (!link?.isSnapshot) (link && (!link.unit.ending || link.unit === currentScope()?.unit) ? checkRead : checkUse)(source, sql);
    };
    runner.query = async (/** @type {string} */ sql, /** @type {unknown[]} */ ...rest) => {
      if (sql === "START TRANSACTION" && runner.isTransactionActive && !runner.isReleased && (!link || link.unit.ending)) {
        if (nextLink === newLink && !(link && link.unit === currentScope()?.unit)) admit();
        const connection = await runner.connect();
        if (!link || link.unit.ending) (link = nextLink(runner.manager))?.attach(connection, undefined, level);
        links.set(runner.manager, link);
      }
      level = /^SET TRANSACTION ISOLATION LEVEL (.*)/.exec(sql)?.[1];
      check(sql);
      if (isClearing && /^DROP TABLE/.test(sql) && JOURNAL.test(sql))
        throw new TypeError("this version of TypeORM would drop Assent's journal; see the package's peer dependencies");
      try {
        const rows = await query.call(runner, sql, ...rest);
        return Array.isArray(rows) && TABLES_TO_DROP.test(sql)
          ? rows.filter((row) => !JOURNAL.test(row.query ?? row.name))
          : rows;
      } catch (/** @type {any} */ error) {
        throw error?.driverError instanceof AssentError ? error.driverError : error;
      }
    };
    runner.stream = async (/** @type {string} */ sql, /** @type {unknown[]} */ ...rest) => {
      check(sql);
      return stream.call(runner, sql, ...rest);
    };
    wrapMethod(runner.manager, "transaction", (call, args) => callInner(link?.unit.guard, call, args));
    runner.release = () =>
      link && !link.unit.ending
        ? link.end("ROLLBACK").finally(() => release.call(runner)).then(() => {})
        : release.call(runner);
    return runner;
  }

  source.createQueryRunner = (/** @type {unknown} */ mode) => linked(createQueryRunner(mode), newLink);
  const transaction = source.manager.transaction.bind(source.manager);
  source.manager.transaction = (/** @type {any[]} */ ...args) => {
    const [isolationLevel, callback] = typeof args[0] === "function" ? [undefined, args[0]] : args;
    return callback ? managed(callback, (body) => transaction(isolationLevel, body)) : transaction(...args);
  };

  return {
    dialect: type === "postgres" ? postgresql : mysql,
    supply: (_, work) => work(),
    create(link, { isolationLevel }) {
      const unused = [link]; // A hook after the commit may begin another transaction with the same runner.
      const runner = linked(createQueryRunner(), () => unused.pop());
      return {
        handle: runner.manager,
        begin: () => runner.startTransaction(isolationLevel),
        commit: () => runner.commitTransaction(),
        rollBack: () => runner.rollbackTransaction(),
        release: () => runner.release(),
      };
    },
  };
}
