// Adapters for node-postgres, mysql2 and Knex. They are recognized by their methods, so none is a dependency.
import { mariadbBatch, mysql2Batch } from "./batch.js";
import { cancelInMysql, cancelInPostgresql, rewordInMysql, rewordInPostgresql } from "./cancel.js";
import { mysql, postgresql } from "./dialects.js";
import { followTransactions } from "./inner.js";
import { marks } from "./marks.js";
import { canPost, hasPosted, post } from "./pipeline.js";
import * as rules from "./rules.js";
import { mysqlTemplate, pgTemplate } from "./standin.js";
import { tapOf, tapPool } from "./tap.js";

/** @typedef {import("./guard.js").Guard} Guard */
/**
 * @typedef {object} Session One connection for the duration of a block.
 * @property {any} connection The driver's underlying connection, which emits "error".
 * @property {string} driver The name of its package.
 * @property {string} [lacks] A private member of the driver that a cancellation needs, and that is missing.
 * @property {import("./dialects.js").Query} query It bypasses the tap.
 * @property {() => boolean} [isIdle] Whether the driver knows that no transaction is open.
 * @property {() => boolean} [hasFailed] Whether the driver knows that the transaction can only roll back.
 * @property {(sql: string) => Promise<unknown> | undefined} [post] Sends statements of the package so that the next
 *   one need not wait for their answer. It returns nothing, and sends nothing, if that is not possible now.
 * @property {(database: import("./databases.js").Database) => import("./batch.js").Batch | undefined} [batch]
 *   Returns a way to send several
 *   statements to MySQL that saves round trips, if there is one now.
 * @property {() => boolean} [isBusy] Whether a statement or a cursor occupies the connection.
 * @property {() => unknown} [cancel] Asks the server to end the running statement.
 * @property {(properties: object) => () => void} [reword] Gives these properties to the error of a cancelled
 *   statement, until its result is called.
 * @property {(error?: Error) => void} [sever] Breaks the connection, so that its statements fail with this error.
 * @property {(error: unknown) => Promise<unknown>} [translate] Returns a library's counterpart of a driver's error.
 * @property {(guard: Guard, terms: import("./attach/turns.js").Terms) => Promise<{handle: any}>} expose Returns
 *   the object that the block receives.
 * @property {(failure?: {error: unknown}) => void} [settle] Reports the outcome to the driver.
 * @property {() => void} [release] Returns the connection to its pool, if it has one.
 * @property {() => void} discard Closes the connection.
 */
/**
 * @typedef {object} Driver
 * @property {import("./dialects.js").Dialect} dialect @property {object} identity @property {() => Promise<Session>} open
 * @property {{size: number, template: import("./standin.js").Template}} [pool] Only a plain pool has this.
 * @property {"knex" | "attached"} [library]
 */

/** @param {any} object @param {string[]} methods */
function has(object, ...methods) {
  return methods.every((method) => typeof object?.[method] === "function");
}

/** @type {WeakMap<object, string | undefined>} */
const transactionStatuses = new WeakMap();

/**
 * Older versions of node-postgres do not keep the server's status. It is then unknown until the next query has ended.
 * @param {any} client @returns {string | undefined}
 */
function transactionStatus(client) {
  if (client.getTransactionStatus) return client.getTransactionStatus();
  if (!transactionStatuses.has(client)) {
    transactionStatuses.set(client, undefined);
    const note = (/** @type {{status: string}} */ { status }) => transactionStatuses.set(client, status);
    client.connection?.prependListener("readyForQuery", note);
  }
  return transactionStatuses.get(client);
}

/** @param {any} client @returns {Session} */
function pgSession(client) {
  return {
    connection: client,
    driver: "pg",
    lacks: ["connection", "readyForQuery", "processID", "secretKey"].find((name) => !(name in client)),
    query: tapOf(client).query,
    isIdle: () => transactionStatus(client) === "I" && client.readyForQuery && !hasPosted(client),
    hasFailed: () => transactionStatus(client) === "E",
    post(sql) {
      const status = transactionStatus(client);
      return status !== "E" && canPost(client) ? post(client, sql.split("; "), status === "T") : undefined;
    },
    isBusy: () => client.readyForQuery === false && client._queryable !== false,
    cancel: () => cancelInPostgresql(client),
    reword: (properties) => rewordInPostgresql(client, properties),
    sever: (error) => client.connection?.stream.destroy(error),
    expose: async (guard) => ({ handle: guard.wrap(client) }),
    discard: () => void client.end().catch(() => {}),
  };
}

/**
 * @param {any} connection A connection of mysql2/promise.
 * @param {() => Promise<any>} [connect] It opens another one outside the library's pool. @returns {Session}
 */
function mysqlSession(connection, connect) {
  const send = tapOf(connection.connection).query;
  /** @type {import("./dialects.js").Query} */
  const query = (sql) =>
    new Promise((resolve, reject) => {
      send(sql, (/** @type {unknown} */ error, /** @type {unknown} */ result) =>
        error ? reject(error) : resolve(result),
      );
    });
  return {
    connection: connection.connection,
    driver: "mysql2",
    lacks: ["_command", "config", "stream"].find((name) => !(name in connection.connection)),
    query,
    batch: (database) => mysql2Batch(connection.connection, query, database),
    isBusy: () => Boolean(connection.connection._command) && !connection.connection.stream.destroyed,
    cancel: () => cancelInMysql(connection.connection, connect),
    reword: (properties) => rewordInMysql(connection.connection, properties),
    sever: (error = new Error("the block was cancelled")) => connection.connection.stream.destroy(error),
    expose: async (guard) => ({ handle: guard.wrap(connection) }),
    discard: () => connection.destroy(),
  };
}

/**
 * @param {any} connection One that an ORM has opened. @param {Driver["dialect"]} dialect
 * @param {() => Promise<any>} [connect] It opens another one outside the ORM's pool.
 */
export function sessionOn(connection, dialect, connect) {
  const session = dialect === postgresql ? pgSession(connection) : mysqlSession(connection.promise(), connect);
  return { ...session, release() {} }; // The ORM releases the connection itself.
}

/** @param {any} pool @returns {Promise<Session>} */
async function pgPoolSession(pool) {
  const client = await pool.connect();
  return { ...pgSession(client), release: () => client.release(), discard: () => client.release(true) };
}

/** @param {any} pool @returns {Promise<Session>} */
async function mysqlPoolSession(pool) {
  const connection = await pool.getConnection();
  return { ...mysqlSession(connection), release: () => connection.release() };
}

/** @param {any} pool One of the driver mariadb, which Prisma uses. @returns {Promise<Session>} */
async function mariadbPoolSession(pool) {
  const connection = await pool.getConnection();
  // The driver's destroy() sends KILL with the text in threadId through another connection.
  const destroy = () => {
    connection.destroy(); // The pool forgets the connection by its real number, and the KILL follows later.
    connection.info.threadId = rules.KILL_MARKED("CONNECTION", `${marks.get(connection)}`).slice("KILL ".length);
  };
  const query = (/** @type {string} */ sql) => tapOf(connection).query({ sql, metaAsArray: false });
  return {
    connection,
    driver: "mariadb",
    query,
    batch: () => mariadbBatch(connection, query),
    post: query, // This driver pipelines its commands.
    expose: async (guard) => ({ handle: guard.wrap(connection) }),
    cancel: destroy,
    sever: destroy,
    release: () => void connection.release().catch(() => {}),
    discard: destroy,
  };
}

/**
 * The block receives a real Knex transaction, so that savepoints and transacting() work. Knex has no public way to
 * create one without BEGIN and COMMIT, which XA forbids. This function therefore begins and settles it directly.
 * @param {any} client The `client` of a Knex instance.
 * @param {boolean} isPostgresql @returns {Promise<Session>}
 */
async function knexSession(client, isPostgresql) {
  const connection = await client.acquireConnection();
  const session = isPostgresql ? pgSession(connection) : mysqlSession(connection.promise(), client.pool?.creator);
  /** @type {any} */ let transaction;
  const release = () => {
    delete connection.__knexTxId;
    client.releaseConnection(connection);
  };
  return {
    ...session,
    expose: (guard) =>
      new Promise((resolve, reject) => {
        let begun = false;
        const container = (/** @type {any} */ handle) =>
          begun && has(transaction, "_resolver", "_rejecter") && "_completed" in transaction
            ? (followTransactions(guard, handle), resolve({ handle }))
            : reject(new TypeError("this version of Knex is not supported; see the package's peer dependencies"));
        transaction = client.transaction(container, { connection: guard.wrap(connection, isPostgresql) });
        transaction.begin = async () => void (begun = true);
        transaction.catch(reject);
      }),
    settle(failure) {
      if (transaction === undefined) return;
      transaction._completed = true;
      if (failure) transaction._rejecter?.(failure.error);
      else transaction._resolver?.();
    },
    release,
    discard() {
      connection.__knex__disposed = "Assent could not roll back a branch on this connection";
      session.discard();
      release();
    },
  };
}

/** @param {string} database @param {any} knex @returns {Driver} */
function knexDriver(database, knex) {
  if (knex.isTransaction) throw new TypeError(`${database} is a Knex transaction; pass the Knex instance instead`);
  const { client } = knex;
  if (!["pg", "mysql2"].includes(client.driverName)) {
    throw new TypeError(`${database} uses the Knex client ${client.driverName}; use pg or mysql2`);
  }
  const isPostgresql = client.driverName === "pg";
  const dialect = isPostgresql ? postgresql : mysql;
  return { dialect, identity: client.pool ?? client, library: "knex", open: () => knexSession(client, isPostgresql) };
}

/** @param {string} database @param {any} source @param {boolean} [isAttached] @returns {Driver} */
function recognize(database, source, isAttached) {
  if (isAttached && has(source, "getConnection", "taskQueueSize")) {
    return { dialect: mysql, identity: source, open: () => mariadbPoolSession(source) };
  }
  if (typeof source === "function" && has(source.client, "acquireConnection")) return knexDriver(database, source);
  if (has(source, "query", "escapeIdentifier")) {
    return { dialect: postgresql, identity: source, open: async () => pgSession(source) };
  }
  if (has(source, "query", "connect") && "totalCount" in source) {
    const pool = source.Client && { size: source.options?.max ?? 0, template: pgTemplate(source) };
    return { dialect: postgresql, identity: source, open: () => pgPoolSession(source), pool };
  }
  const promised = has(source, "execute", "promise") ? source.promise() : source;
  if (has(promised, "execute", "getConnection") && promised.pool) {
    const pool = { size: promised.pool.config?.connectionLimit ?? 0, template: mysqlTemplate(promised) };
    return { dialect: mysql, identity: promised.pool, open: () => mysqlPoolSession(promised), pool };
  }
  if (has(promised, "execute", "beginTransaction") && promised.connection) {
    return { dialect: mysql, identity: promised.connection, open: async () => mysqlSession(promised) };
  }
  const supported =
    "a pool or a connection of pg or mysql2, a Knex or Sequelize instance, a TypeORM DataSource, or a result of attach()";
  const hint = has(source, "then") ? "await it first" : `pass ${supported}`;
  throw new TypeError(`${database} is not a supported connection; ${hint}`);
}

/**
 * From now on, the package sees the statements of this pool or connection.
 * @param {string} database @param {any} source @param {boolean} [isAttached]
 */
export function driverOf(database, source, isAttached = false) {
  const driver = recognize(database, source, isAttached);
  if (has(driver.identity, "escapeIdentifier") || has(driver.identity, "addCommand")) tapOf(driver.identity, driver.identity);
  else tapPool(driver.identity);
  return driver;
}
