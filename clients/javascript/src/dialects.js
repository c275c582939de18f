// The statements that begin, prepare, commit and roll back a branch in each kind of server.
import { Mixed, Refused } from "./errors.js";
import * as rules from "./rules.js";
import { attempts } from "./transport.js";

/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {(sql: string) => Promise<any>} Query */
/**
 * @typedef {object} Preparation
 * @property {import("./survey.js").Survey} survey
 * @property {() => void} kept Is called if the branch may have writes that a rollback does not undo.
 * @property {boolean} isMarked Whether the transaction began with the branch's name.
 * @property {boolean} overlaps Whether the participant may already be waiting for the prepare.
 */
/**
 * @typedef {object} Dialect
 * @property {string} server
 * @property {(branch: Branch) => boolean} canRun Whether the branch is for this kind of server.
 * @property {(query: Query, branch: Branch, isolationLevel?: string, isIdle?: boolean) => Promise<void>} begin
 * @property {(query: Query, branch: Branch) => Promise<void>} verify Throws Mixed if the block ended the transaction.
 * @property {(query: Query, branch: Branch, preparation: Preparation) => Promise<void>} prepare
 * @property {(query: Query, branch: Branch, state: Pick<Preparation, "survey" | "kept"> &
 *   { maybePrepared: boolean, isIdle?: boolean }) => Promise<void>} rollBack
 * @property {(query: Query, branch: Branch, survey: Preparation["survey"]) => Promise<void>} withdraw Rolls the
 *   branch back if it is prepared.
 * @property {(query: Query, branch: Branch) => Promise<void>} [end] Precedes a one-phase commit.
 * @property {(branch: Branch) => string} commit The statement for a one-phase commit.
 * @property {(error: any) => boolean} isRejection Whether this error of that statement proves that nothing committed.
 * @property {(message: string) => object} deadlock Returns the properties of the drivers' error for a deadlock.
 */

export const PG_IN_FAILED_TRANSACTION = "25P02";
const PG_UNDEFINED_OBJECT = "42704";
const PG_INVALID_TEXT = "22P02";
const PG_BUSY = "55000";
const BUSY_MS_MAX = 5000;
const ER_PARSE_ERROR = 1064;
export const ER_XAER_RMFAIL = 1399;
const ER_XAER_OUTSIDE = 1400;
const ER_CANT_CHANGE_TX_CHARACTERISTICS = 1568;
const SERVER_STATUS_IN_TRANS = 1;
const MARKER = "pg_catalog.current_setting('assent.branch', true)";

/** @param {any} error @returns {string | undefined} */
export function sqlstateOf(error) {
  return error.sqlState ?? (error.severity && error.code);
}

function alreadyInTransaction() {
  const message = "a connection is already in a transaction; commit it or roll it back before you call atomic()";
  return new Refused({ reason: "INVALID", message });
}

export function statementFailed() {
  const message = "a statement failed and the block continued; rethrow the error or roll back to a savepoint";
  return Object.assign(new Error(message), { code: PG_IN_FAILED_TRANSACTION });
}

export function branchEnded() {
  const message =
    "the block ended its PostgreSQL transaction itself, so its work there may have committed; " +
    "all other work was rolled back. Check the tables, and remove COMMIT, ROLLBACK and RESET ALL from the block";
  return new Mixed({ reason: "BRANCH_ENDED", message });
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

/**
 * The branch is busy while the participant rolls it back too.
 * @param {Query} query @param {string} branch
 */
async function rollBackPrepared(query, branch) {
  for (const tries = attempts(BUSY_MS_MAX); !(await tries.next()).done; ) {
    try {
      return void (await query(`ROLLBACK PREPARED '${branch}'`).catch(ignoring(PG_UNDEFINED_OBJECT)));
    } catch (error) {
      ignoring(PG_BUSY)(error);
    }
  }
}

/** @type {Dialect} */
export const postgresql = {
  server: "PostgreSQL",
  canRun: (branch) => !mysql.canRun(branch),

  async begin(query, { branch, begin }, isolationLevel, isIdle) {
    // BEGIN only warns inside a transaction. The two times are equal only in a transaction's first statement.
    const idle = "SELECT (pg_catalog.now() = pg_catalog.statement_timestamp())::text AS idle";
    const result = isIdle || (await query(idle).catch(ignoring(PG_IN_FAILED_TRANSACTION)));
    if (!isIdle && result?.rows[0].idle !== "true") throw alreadyInTransaction();
    const isolation = isolationLevel ? [`SET TRANSACTION ISOLATION LEVEL ${isolationLevel}`] : [];
    await query([...begin, ...isolation, ...(branch ? [rules.MARK_TRANSACTION(branch, branch)] : [])].join("; "));
  },

  async verify(query, { branch }) {
    const show = `SELECT ${MARKER} AS marker`;
    const result = await query(show).catch(ignoring(PG_IN_FAILED_TRANSACTION));
    if (result?.rows[0].marker === branch) return;
    if (result === undefined && (await query(`ROLLBACK; ${show}`))[1].rows[0].marker !== `committed ${branch}`) {
      throw statementFailed();
    }
    throw branchEnded();
  },

  async prepare(query, { branch, prepare }, { isMarked }) {
    // In any other transaction, the cast fails with an error that quotes this text, and the server skips the prepare.
    const ended = `the block has ended ${branch}`;
    const guard = `SELECT (CASE ${MARKER} WHEN '${branch}' THEN '0' ELSE '${ended}' END)::int; `;
    const results = await query((isMarked ? guard : "") + prepare.join("; ")).catch((error) => {
      throw error.code === PG_INVALID_TEXT && error.message.includes(ended) ? branchEnded() : error;
    });
    // After a failed statement, PREPARE TRANSACTION rolls back without an error.
    if ([results].flat().at(-1).command !== "PREPARE") throw statementFailed();
  },

  async rollBack(query, { branch }, { maybePrepared, isIdle }) {
    if (!isIdle) await query("ROLLBACK");
    if (maybePrepared) await rollBackPrepared(query, branch);
  },

  async withdraw(query, { branch }) {
    const { rowCount } = await query(rules.IS_PREPARED(branch));
    if (rowCount > 0) await rollBackPrepared(query, branch);
  },

  deadlock: () => ({ severity: "ERROR", code: "40P01" }),
  commit: () => "COMMIT",
  isRejection: (error) =>
    !/FATAL|PANIC/.test(error.severity) && !rules.INCONCLUSIVE_STATE.test(sqlstateOf(error) ?? ""),
};

/** @param {Query} query @param {string} statement @param {() => void} kept */
async function runRollback(query, statement, kept) {
  /** @type {object[]} */
  const warnings = (await query(statement)).warningStatus ? await query("SHOW WARNINGS") : [];
  if (warnings.flatMap(Object.values).some((code) => rules.INCOMPLETE_ROLLBACK.includes(Number(code)))) kept();
}

/** @param {Branch} branch @param {string} [isolationLevel] */
function openingOf({ begin }, isolationLevel) {
  return isolationLevel ? [`SET TRANSACTION ISOLATION LEVEL ${isolationLevel}`, ...begin] : begin;
}

/** @param {unknown} error That of a statement which begins an XA transaction. @returns {never} */
function refuseOpening(error) {
  ignoring(ER_XAER_OUTSIDE, ER_XAER_RMFAIL, ER_CANT_CHANGE_TX_CHARACTERISTICS)(error);
  throw alreadyInTransaction();
}

/**
 * Sends a compound statement. If the server cannot parse it, the next prepare asks again whether it is MariaDB.
 * @param {Query} query @param {import("./survey.js").Survey} survey @param {string} sql
 */
function runCompound(query, survey, sql) {
  return query(sql).catch((error) => {
    if (error.errno === ER_PARSE_ERROR) survey.isMariadb = undefined;
    throw error;
  });
}

/**
 * Begins a branch in one request, and returns the session's write counts if they are wanted.
 * @param {Query} query @param {import("./survey.js").Survey} survey @param {Branch} branch @param {boolean} counts
 * @param {string} [isolationLevel] @returns {Promise<unknown>}
 */
export async function beginInMariadb(query, survey, branch, counts, isolationLevel) {
  const statements = [...openingOf(branch, isolationLevel), ...(counts ? [rules.COUNT_WRITES] : [])];
  const sql = statements.length > 1 ? `BEGIN NOT ATOMIC ${statements.join("; ")}; END` : statements[0];
  const results = await runCompound(query, survey, sql).catch(refuseOpening);
  return counts ? results[0] : undefined;
}

/** @type {Dialect} */
export const mysql = {
  server: "MariaDB or MySQL",
  canRun: ({ begin }) => begin.some((statement) => statement.startsWith("XA ")),

  async begin(query, branch, isolationLevel) {
    try {
      for (const statement of openingOf(branch, isolationLevel)) await query(statement);
    } catch (error) {
      refuseOpening(error);
    }
  },

  // The server itself rejects every statement that would commit or roll back an XA transaction.
  async verify() {},

  deadlock: (sqlMessage) => ({ code: "ER_LOCK_DEADLOCK", errno: 1213, sqlState: "40001", sqlMessage }),
  end: (query, { branch }) => query(`XA END '${branch}'`),
  commit: ({ branch }) => `XA COMMIT '${branch}' ONE PHASE`,
  isRejection: (error) => rules.XA_REJECTIONS.includes(error.errno),

  async prepare(query, branch, { survey, kept, overlaps }) {
    const prepare = branch.prepare.map((each) =>
      rules.UNQUALIFIED_JOURNAL.test(each) ? each.replace("INTO ", (into) => into + survey.journalPrefix) : each,
    );
    if (survey.isMariadb) {
      const name = branch.branch;
      const all = [...prepare, rules.END_DETACHED].join("; ");
      const body = overlaps ? rules.WHILE_LOCKED(name, name, all, name) : all;
      const probed = rules.PROBE_AND_RUN(rules.STOP_AT_PROBE, body);
      if (await runCompound(query, survey, probed).catch(ignoring(...rules.INCOMPLETE_ROLLBACK))) return;
      kept();
      return void (await query(`BEGIN NOT ATOMIC ${body}; END`));
    }
    if (survey.hasOtherEngines || survey.isMariadb === undefined) {
      await query("SAVEPOINT assent_probe");
      await runRollback(query, "ROLLBACK TO assent_probe", kept);
    }
    let result;
    for (const statement of prepare) result = await query(statement);
    if (result.serverStatus & SERVER_STATUS_IN_TRANS) {
      throw new Error("the server did not detach the branch from the connection; set xa_detach_on_prepare to ON");
    }
  },

  async rollBack(query, { branch }, { maybePrepared, kept, survey }) {
    const rollBack = () =>
      runRollback(query, `XA ROLLBACK '${branch}'`, kept).catch(ignoring(...rules.XA_GONE));
    // XA END fails if the branch has ended already, or after a deadlock. XA ROLLBACK works in both cases.
    await query(`XA END '${branch}'`).catch(() => {});
    if (maybePrepared && !survey.isMariadb) await query(rules.AWAIT_XA_RECOVER).catch(() => {});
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

  withdraw: (query, branch, survey) => mysql.rollBack(query, branch, { maybePrepared: true, kept() {}, survey }),
};
