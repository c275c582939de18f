// Local transactions on a pool of node-postgres or mysql2.

/**
 * @typedef {object} Session A connection that was taken from a pool.
 * @property {any} connection
 * @property {{create: string, insert: string}} dialect `insert` adds a row to the barrier table unless its key exists.
 *   In that case it locks the existing row and counts no row.
 * @property {(sql: string, ...values: unknown[]) => Promise<{count: number, rows: any[][]}>} query Runs one of the
 *   helper's own statements, in which ? stands for a parameter.
 * @property {(broken: boolean) => void} release Returns the connection to the pool, or closes it if it is broken.
 */

const ATTEMPTS = 10;
const CONFLICT_SQLSTATES = ["40001", "40P01"]; // PostgreSQL's serialization_failure and deadlock_detected.
const CONFLICT_NUMBERS = [1020, 1213]; // ER_CHECKREAD and ER_LOCK_DEADLOCK.

/** @param {string} textType */
function table(textType) {
  return (
    "CREATE TABLE IF NOT EXISTS assent_barrier (id VARCHAR(64) NOT NULL, step VARCHAR(8) NOT NULL, " +
    `created BIGINT NOT NULL, result ${textType}, PRIMARY KEY (id, step))`
  );
}

const ROW = "INTO assent_barrier (id, step, created, result) VALUES (?, ?, ?, ?)";
const POSTGRESQL = {
  create: table("TEXT"),
  insert: `INSERT ${ROW} ON CONFLICT (id, step) DO UPDATE SET created = 0 WHERE false`,
};
const MYSQL = {
  create: `${table("MEDIUMTEXT")} ENGINE=InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin`,
  insert: `INSERT IGNORE ${ROW}`,
};

/** @param {any} pool @returns {Promise<Session>} */
async function pgSession(pool) {
  const client = await pool.connect();
  // Without a listener, a lost connection would end the process. The next statement reports the failure.
  const ignore = () => {};
  client.on("error", ignore);
  return {
    connection: client,
    dialect: POSTGRESQL,
    async query(sql, ...values) {
      let number = 0;
      const result = await client.query({ text: sql.replace(/\?/g, () => `$${++number}`), values, rowMode: "array" });
      return { count: result.rowCount, rows: result.rows };
    },
    release(broken) {
      client.release(broken);
      client.off("error", ignore);
    },
  };
}

/** @param {any} pool A pool of mysql2/promise. @returns {Promise<Session>} */
async function mysqlSession(pool) {
  const connection = await pool.getConnection();
  return {
    connection,
    dialect: MYSQL,
    async query(sql, ...values) {
      // Unlike query(), execute() does not depend on the server's treatment of backslashes.
      const method = values.length > 0 ? "execute" : "query";
      const [result] = await connection[method]({ sql, rowsAsArray: true }, values);
      return Array.isArray(result) ? { count: result.length, rows: result } : { count: result.affectedRows, rows: [] };
    },
    release: (broken) => (broken ? connection.destroy() : connection.release()),
  };
}

/**
 * Returns a function that takes a connection from the pool. Throws a TypeError if the pool is not supported.
 * @param {any} pool @returns {() => Promise<Session>}
 */
export function sessionsOf(pool) {
  if (typeof pool?.connect === "function" && "totalCount" in pool) return () => pgSession(pool);
  const promised = typeof pool?.promise === "function" ? pool.promise() : pool;
  if (typeof promised?.getConnection === "function" && promised.pool) return () => mysqlSession(promised);
  throw new TypeError("a service needs a pool of pg or mysql2, because its calls run concurrently");
}

/** @param {any} error */
function isConflict(error) {
  return CONFLICT_SQLSTATES.includes(error?.code) || CONFLICT_NUMBERS.includes(error?.errno);
}

/**
 * Commits the work on a connection of its own. Repeats it after a deadlock or a serialization failure.
 * @template T
 * @param {() => Promise<Session>} open @param {(session: Session) => Promise<T>} work @returns {Promise<T>}
 */
export async function inTransaction(open, work) {
  for (let attempt = 1; ; attempt++) {
    const session = await open();
    let broken = false;
    try {
      await session.query("START TRANSACTION");
      const result = await work(session);
      await session.query("COMMIT");
      return result;
    } catch (error) {
      await session.query("ROLLBACK").catch(() => (broken = true));
      if (attempt === ATTEMPTS || !isConflict(error)) throw error;
    } finally {
      session.release(broken);
    }
    await new Promise((resolve) => setTimeout(resolve, Math.random() * 2 ** attempt));
  }
}
