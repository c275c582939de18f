// The statements that begin, prepare, commit and roll back a branch in each kind of server.
import { ID_DIGITS } from "./databases.js";
import { Mixed, Refused } from "./errors.js";
import * as rules from "./rules.js";
import { attempts } from "./transport.js";

/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {(sql: string) => Promise<any>} Query */
/** @typedef {{isMariadb?: boolean, needsProbe: boolean, journalPrefix: string, expiry: number}} Survey */
/**
 * @typedef {object} Dialect
 * @property {string} server
 * @property {(branch: Branch) => boolean} canRun Whether the branch is for this kind of server.
 * @property {(query: Query, branch: Branch, isolationLevel?: string, isIdle?: boolean) => Promise<void>} begin
 * @property {(query: Query, branch: Branch) => Promise<void>} verify Throws Mixed if the block ended the transaction.
 * @property {(query: Query, branch: Branch, kept: () => void, survey: Survey) => Promise<void>} prepare
 * @property {(query: Query, branch: Branch, maybePrepared: boolean, kept: () => void, isIdle?: boolean) =>
 *   Promise<void>} rollBack
 *   Both call `kept` if the branch may have writes that a rollback does not undo.
 * @property {(query: Query, branch: Branch) => Promise<void>} withdraw Rolls the branch back if it is prepared.
 * @property {(query: Query, branch: Branch) => Promise<void>} [end] Precedes a one-phase commit.
 * @property {(branch: Branch) => string} commit The statement for a one-phase commit.
 * @property {(error: any) => boolean} isRejection Whether this error of that statement proves that nothing committed.
 */

export const PG_IN_FAILED_TRANSACTION = "25P02";
const PG_UNDEFINED_OBJECT = "42704";
const PG_BUSY = "55000";
const BUSY_MS_MAX = 5000;
export const ER_XAER_RMFAIL = 1399;
const ER_XAER_OUTSIDE = 1400;
const ER_CANT_CHANGE_TX_CHARACTERISTICS = 1568;
const SERVER_STATUS_IN_TRANS = 1;
const SURVEY_MS = 60_000;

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
    const show = "SELECT pg_catalog.current_setting('assent.branch', true) AS marker";
    const result = await query(show).catch(ignoring(PG_IN_FAILED_TRANSACTION));
    if (result?.rows[0].marker === branch) return;
    if (result === undefined && (await query(`ROLLBACK; ${show}`))[1].rows[0].marker !== `committed ${branch}`) {
      throw statementFailed();
    }
    throw branchEnded();
  },

  async prepare(query, { prepare }) {
    let result;
    for (const statement of prepare) result = await query(statement);
    // After a failed statement, PREPARE TRANSACTION rolls back without an error.
    if (result.command !== "PREPARE") throw statementFailed();
  },

  async rollBack(query, { branch }, maybePrepared, _, isIdle) {
    if (!isIdle) await query("ROLLBACK");
    if (maybePrepared) await rollBackPrepared(query, branch);
  },

  async withdraw(query, { branch }) {
    const { rowCount } = await query(rules.IS_PREPARED(branch));
    if (rowCount > 0) await rollBackPrepared(query, branch);
  },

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

/**
 * Returns the journal's schema and a dot. The connection may have another default schema than the participant, and
 * even another journal there.
 * @param {Query} query @param {Branch} branch
 */
async function findJournal(query, { branch, prepare }) {
  const table = rules.UNQUALIFIED_JOURNAL.exec(prepare.find((statement) => statement.includes(branch)) ?? "");
  if (table === null) return "";
  const schemas = await query(rules.JOURNAL_SCHEMAS(table[1]));
  for (let schema of schemas) {
    while (typeof schema === "object" && !ArrayBuffer.isView(schema)) [schema] = Object.values(schema);
    const prefix = `\`${decodeURIComponent(String(schema).replace(/../g, "%$&")).replaceAll("`", "``")}\`.`;
    const identity = rules.JOURNAL_IDENTITY(prefix, table[1], branch.slice(0, -ID_DIGITS));
    if (schemas.length === 1 || (await query(identity).catch(ignoring(...rules.UNREADABLE)))?.length) return prefix;
  }
  return "";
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

  end: (query, { branch }) => query(`XA END '${branch}'`),
  commit: ({ branch }) => `XA COMMIT '${branch}' ONE PHASE`,
  isRejection: (error) => rules.XA_REJECTIONS.includes(error.errno),

  async prepare(query, branch, kept, survey) {
    if (performance.now() >= survey.expiry) {
      survey.isMariadb = (await query(rules.IS_MARIADB)).length > 0;
      survey.needsProbe = survey.isMariadb || (await query(rules.HAS_OTHER_ENGINES)).length > 0;
      survey.journalPrefix = await findJournal(query, branch);
      survey.expiry = performance.now() + SURVEY_MS;
    }
    const prepare = branch.prepare.map((each) =>
      rules.UNQUALIFIED_JOURNAL.test(each) ? each.replace("INTO ", (into) => into + survey.journalPrefix) : each,
    );
    if (survey.isMariadb) {
      const all = rules.PROBE_AND_RUN(rules.STOP_AT_PROBE, prepare.join("; "));
      if (await query(all).catch(ignoring(...rules.INCOMPLETE_ROLLBACK))) return;
      kept();
    } else if (survey.needsProbe) {
      await query("SAVEPOINT assent_probe");
      await runRollback(query, "ROLLBACK TO assent_probe", kept);
    }
    let result;
    for (const statement of prepare) result = await query(statement);
    if (result.serverStatus & SERVER_STATUS_IN_TRANS) {
      throw new Error("the server did not detach the branch from the connection; set xa_detach_on_prepare to ON");
    }
  },

  async rollBack(query, { branch }, _, kept) {
    const rollBack = () =>
      runRollback(query, `XA ROLLBACK '${branch}'`, kept).catch(ignoring(...rules.XA_GONE));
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

  withdraw: (query, branch) => mysql.rollBack(query, branch, true, () => {}),
};
