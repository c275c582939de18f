// The statements that begin, prepare and roll back a branch in each kind of server.
import { Mixed, Refused } from "./errors.js";

/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {(sql: string) => Promise<any>} Query */
/** @typedef {{needed: boolean, expiry: number}} ProbeNeed The cached result of NEEDS_PROBE for one database. */
/**
 * @typedef {object} Dialect
 * @property {string} server
 * @property {(branch: Branch) => boolean} canRun Whether the branch is for this kind of server.
 * @property {(query: Query, branch: Branch, isolationLevel?: string) => Promise<void>} begin
 * @property {(query: Query, branch: Branch) => Promise<void>} verify Throws Mixed if the block ended the transaction.
 * @property {(query: Query, branch: Branch, kept: () => void, need: ProbeNeed) => Promise<void>} prepare
 * @property {(query: Query, branch: Branch, maybePrepared: boolean, kept: () => void) => Promise<void>} rollBack
 *   Both call `kept` if the branch may have writes that a rollback does not undo.
 */

const PG_IN_FAILED_TRANSACTION = "25P02";
const PG_UNDEFINED_OBJECT = "42704";
const ER_WARNING_NOT_COMPLETE_ROLLBACK = 1196;
const ER_XAER_NOTA = 1397;
const ER_XAER_RMFAIL = 1399;
const ER_XAER_OUTSIDE = 1400;
const ER_XA_RBROLLBACK = 1402;
const ER_CANT_CHANGE_TX_CHARACTERISTICS = 1568;
const SERVER_STATUS_IN_TRANS = 1;

// Returns a row in MariaDB, which skips the comment, and in MySQL if there is a non-transactional table.
const NEEDS_PROBE =
  "SELECT 1 /*!80000 FROM information_schema.tables WHERE engine <> 'InnoDB' " +
  "AND table_schema NOT IN ('mysql', 'performance_schema') */ LIMIT 1";
const NEEDS_PROBE_MS = 60_000;

function alreadyInTransaction() {
  const message = "a connection is already in a transaction; commit it or roll it back before you call atomic()";
  return new Refused({ reason: "INVALID", message });
}

function statementFailed() {
  return new Error("a statement failed and the block continued; rethrow the error or roll back to a savepoint");
}

/**
 * Returns a rejection handler that ignores the given SQLSTATEs or error numbers.
 * @param {(string | number)[]} codes
 */
function ignoring(...codes) {
  return (/** @type {any} */ error) => {
    if (!codes.includes(error.code) && !codes.includes(error.errno)) throw error;
  };
}

/** @type {Dialect} */
export const postgresql = {
  server: "PostgreSQL",
  canRun: (branch) => !mysql.canRun(branch),

  async begin(query, { branch, begin }, isolationLevel) {
    // BEGIN only warns inside a transaction. The two times are equal only in a transaction's first statement.
    const idle = "SELECT (pg_catalog.now() = pg_catalog.statement_timestamp())::text AS idle";
    const result = await query(idle).catch(ignoring(PG_IN_FAILED_TRANSACTION));
    if (result?.rows[0].idle !== "true") throw alreadyInTransaction();
    const isolation = isolationLevel ? [`SET TRANSACTION ISOLATION LEVEL ${isolationLevel}`] : [];
    // The first value becomes visible only after a commit. The second lasts as long as the transaction.
    const markers = [`SET assent.branch = 'committed ${branch}'`, `SET LOCAL assent.branch = '${branch}'`];
    await query([...begin, ...isolation, ...markers].join("; "));
  },

  async verify(query, { branch }) {
    const show = "SELECT pg_catalog.current_setting('assent.branch', true) AS marker";
    const result = await query(show).catch(ignoring(PG_IN_FAILED_TRANSACTION));
    if (result?.rows[0].marker === branch) return;
    if (result === undefined && (await query(`ROLLBACK; ${show}`))[1].rows[0].marker !== `committed ${branch}`) {
      throw statementFailed();
    }
    const message =
      "the block ended its PostgreSQL transaction itself, so its work there may have committed; " +
      "all other work was rolled back. Check the tables, and remove COMMIT, ROLLBACK and RESET ALL from the block";
    throw new Mixed({ reason: "BRANCH_ENDED", message });
  },

  async prepare(query, { prepare }) {
    let result;
    for (const statement of prepare) result = await query(statement);
    // After a failed statement, PREPARE TRANSACTION rolls back without an error.
    if (result.command !== "PREPARE") throw statementFailed();
  },

  async rollBack(query, { branch }, maybePrepared) {
    await query("ROLLBACK");
    if (maybePrepared) await query(`ROLLBACK PREPARED '${branch}'`).catch(ignoring(PG_UNDEFINED_OBJECT));
  },
};

/**
 * A rollback to a savepoint warns if the transaction has written a non-transactional table, and Aria refuses the
 * savepoint. Only MariaDB executes the comments, where the test shares a round trip with the given statements.
 * @param {string[]} statements
 */
function probe(statements) {
  return (
    "/*M! BEGIN NOT ATOMIC BEGIN DECLARE EXIT HANDLER FOR 1178, 1196 SET @assent_kept = 1; BEGIN */ " +
    "SAVEPOINT assent_probe /*M! ; ROLLBACK TO assent_probe; SET @assent_kept = 0; END; END; " +
    `${statements.join("; ")}; SELECT 1 FROM DUAL WHERE @assent_kept; END */`
  );
}

/** @param {Query} query @param {string} statement @param {() => void} kept */
async function runRollback(query, statement, kept) {
  const warnings = (await query(statement)).warningStatus ? await query("SHOW WARNINGS") : [];
  if (warnings.flatMap(Object.values).map(Number).includes(ER_WARNING_NOT_COMPLETE_ROLLBACK)) kept();
}

/** @type {Dialect} */
export const mysql = {
  server: "MariaDB or MySQL",
  canRun: ({ begin }) => begin.some((statement) => statement.startsWith("XA ")),

  async begin(query, { begin }, isolationLevel) {
    const isolation = isolationLevel ? [`SET TRANSACTION ISOLATION LEVEL ${isolationLevel}`] : [];
    try {
      for (const statement of [...isolation, ...begin]) await query(statement);
    } catch (error) {
      ignoring(ER_XAER_OUTSIDE, ER_XAER_RMFAIL, ER_CANT_CHANGE_TX_CHARACTERISTICS)(error);
      throw alreadyInTransaction();
    }
  },

  // The server itself rejects every statement that would commit or roll back an XA transaction.
  async verify() {},

  async prepare(query, { prepare }, kept, need) {
    if (performance.now() >= need.expiry) {
      need.needed = (await query(NEEDS_PROBE)).length > 0;
      need.expiry = performance.now() + NEEDS_PROBE_MS;
    }
    let result = need.needed ? await query(probe(prepare.slice(0, -1))) : undefined;
    const isMariadb = Array.isArray(result);
    if (isMariadb && result[0].length > 0) kept();
    if (result && !isMariadb) await runRollback(query, "ROLLBACK TO assent_probe", kept);
    for (const statement of isMariadb ? prepare.slice(-1) : prepare) result = await query(statement);
    if (result.serverStatus & SERVER_STATUS_IN_TRANS) {
      throw new Error("the server did not detach the branch from the connection; set xa_detach_on_prepare to ON");
    }
  },

  async rollBack(query, { branch }, _, kept) {
    const rollBack = () =>
      runRollback(query, `XA ROLLBACK '${branch}'`, kept).catch(ignoring(ER_XAER_NOTA, ER_XA_RBROLLBACK));
    // XA END fails if the branch has ended already, or after a deadlock. XA ROLLBACK works in both cases.
    await query(`XA END '${branch}'`).catch(() => {});
    try {
      await rollBack();
    } catch (error) {
      // A connection without autocommit cannot roll back a detached branch.
      ignoring(ER_XAER_OUTSIDE)(error);
      await query("SET autocommit = 1");
      await rollBack();
      await query("SET autocommit = 0");
    }
  },
};
