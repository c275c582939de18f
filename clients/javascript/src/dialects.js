// The statements that begin, prepare, commit and roll back a branch in each kind of server.
import { inTurn } from "./batch.js";
import { Mixed, Refused } from "./errors.js";
import * as rules from "./rules.js";
import { attempts } from "./transport.js";

/** @typedef {import("./values.js").Branch} Branch */
/** @typedef {import("./batch.js").Batch} Batch */
/** @typedef {(sql: string) => Promise<any>} Query */
/**
 * @typedef {object} Preparation
 * @property {() => void} kept Is called if the branch may have writes that a rollback does not undo.
 * @property {boolean} overlaps Whether the last statement releases a user lock, unless it is the only one.
 * @property {Batch} finish Sends the statements that end the branch, and then releases its mark.
 */
/**
 * @typedef {object} Opening
 * @property {string} [isolationLevel]
 * @property {boolean} [isIdle] Whether the driver knows that no transaction is open.
 * @property {number} [mark] The session must show this mark.
 * @property {boolean} [countsWrites]
 * @property {Batch} [batch] Sends several statements as one request.
 */
/**
 * @typedef {object} Rollback
 * @property {() => void} kept As in Preparation.
 * @property {boolean} maybePrepared @property {boolean} [isPrepared] @property {boolean} [isIdle]
 * @property {boolean} [isDecided] Whether the participant may have ended the prepared branch.
 * @property {Batch} finish Releases the mark, and then sends the statements, so that their warnings remain.
 * @property {() => Promise<boolean>} [delegate] If the session must not roll back a prepared branch at once, this leaves
 *   it to the participant. If that fails, it resolves to false after the session's rest.
 */
/**
 * @typedef {object} Dialect
 * @property {string} server
 * @property {(branch: Branch) => boolean} canRun Whether the branch is for this kind of server.
 * @property {(query: Query, branch: Branch, opening: Opening) => Promise<unknown>} begin It resolves to the session's
 *   counts of writes, if they are wanted and need no further request.
 * @property {(query: Query, branch: Branch, preparation: Preparation) => Promise<void>} prepare
 * @property {(query: Query, branch: Branch, state: Rollback) => Promise<void>} rollBack
 * @property {(query: Query, branch: Branch) => Promise<void>} [end] Precedes a one-phase commit.
 * @property {(finish: Batch, branch: Branch) => Promise<any[]>} commit Commits in one phase.
 * @property {(error: any) => boolean} isRejection Whether an error of that commit proves that nothing committed.
 * @property {(message: string) => object} deadlock Returns the properties of the drivers' error for a deadlock.
 */

export const PG_IN_FAILED_TRANSACTION = "25P02";
const PG_UNDEFINED_OBJECT = "42704";
const PG_BUSY = "55000";
const BUSY_MS_MAX = 5000;
export const ER_LOCK_DEADLOCK = 1213;
export const ER_XAER_RMFAIL = 1399;
const ER_XAER_OUTSIDE = 1400;
const ER_CANT_CHANGE_TX_CHARACTERISTICS = 1568;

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
    "all other work was rolled back. Check the tables, and remove COMMIT and ROLLBACK from the block";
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

  async begin(query, { begin }, { isolationLevel, isIdle, mark }) {
    // BEGIN only warns inside a transaction. The two times are equal only in a transaction's first statement.
    const idle = "SELECT (pg_catalog.now() = pg_catalog.statement_timestamp())::text AS idle";
    const result = isIdle || (await query(idle).catch(ignoring(PG_IN_FAILED_TRANSACTION)));
    if (!isIdle && result?.rows[0].idle !== "true") throw alreadyInTransaction();
    const isolation = isolationLevel && `SET TRANSACTION ISOLATION LEVEL ${isolationLevel}`;
    await query([...begin, isolation, mark && rules.SHOW_MARK(`${mark}`)].filter(Boolean).join("; "));
  },

  async prepare(query, { prepare }) {
    const results = await query(prepare.join("; "));
    // After a failed statement, PREPARE TRANSACTION rolls back without an error.
    if ([results].flat().at(-1).command !== "PREPARE") throw statementFailed();
  },

  async rollBack(query, { branch }, { maybePrepared, isIdle, isDecided }) {
    if (!isIdle && !isDecided) await query("ROLLBACK");
    if (isDecided ? (await query(rules.IS_PREPARED(branch))).rowCount > 0 : maybePrepared) await rollBackPrepared(query, branch);
  },

  deadlock: () => ({ severity: "ERROR", code: "40P01" }),
  commit: (finish) => finish(["COMMIT"]),
  isRejection: (error) =>
    !/FATAL|PANIC/.test(error.severity) && !rules.INCONCLUSIVE_STATE.test(sqlstateOf(error) ?? ""),
};

/** @param {Query} query @param {() => void} kept Is called if the last statement has not undone all writes. */
export async function readWarnings(query, kept) {
  /** @type {object[]} */ const warnings = await query("SHOW WARNINGS");
  if (warnings.flatMap(Object.values).some((code) => rules.INCOMPLETE_ROLLBACK.includes(Number(code)))) kept();
}

/** @param {any} result That of a statement with one result or several. @returns {boolean} */
function hasRows(result) {
  return Array.isArray(result) && result.length > 0;
}

/** @type {Dialect} */
export const mysql = {
  server: "MariaDB or MySQL",
  canRun: ({ begin }) => begin.some((statement) => statement.startsWith("XA ")),

  async begin(query, { begin }, { isolationLevel, mark, countsWrites, batch }) {
    const isolation = isolationLevel && `SET TRANSACTION ISOLATION LEVEL ${isolationLevel}`;
    const counts = batch && countsWrites && rules.COUNT_WRITES;
    const all = [isolation, ...begin, mark && rules.TAKE_MARK(`${mark}`), counts].filter(Boolean).map(String);
    try {
      /** @type {any} A compound statement has a result of its own after the rows. */
      const last = (await (batch ?? inTurn(query))(all)).at(-1);
      return counts ? (Array.isArray(last[0]) && !Array.isArray(last.at(-1)) ? last[0] : last) : undefined;
    } catch (error) {
      ignoring(ER_XAER_OUTSIDE, ER_XAER_RMFAIL, ER_CANT_CHANGE_TX_CHARACTERISTICS)(error);
      throw alreadyInTransaction();
    }
  },

  deadlock: (sqlMessage) => ({ code: "ER_LOCK_DEADLOCK", errno: ER_LOCK_DEADLOCK, sqlState: "40001", sqlMessage }),
  end: (query, { branch }) => query(`XA END '${branch}'`),
  commit: (finish, { branch }) => finish([`XA COMMIT '${branch}' ONE PHASE`]),
  isRejection: (error) => rules.XA_REJECTIONS.includes(error.errno),

  async prepare(query, { prepare }, { kept, overlaps, finish }) {
    try {
      if ((await finish(prepare)).some(hasRows)) kept();
    } catch (error) {
      if (overlaps && prepare.length > 1) await query(prepare[prepare.length - 1]).catch(() => {});
      throw error;
    }
  },

  async rollBack(query, { branch }, { maybePrepared, isPrepared, kept, delegate, finish }) {
    const rollBack = () =>
      finish([`XA ROLLBACK '${branch}'`])
        .then((/** @type {any[]} */ results) => results.at(-1).warningStatus && readWarnings(query, kept))
        .catch(ignoring(...rules.XA_GONE));
    // XA END fails if the branch has ended already, or after a deadlock. XA ROLLBACK works in both cases.
    const wasOpen = !isPrepared && (await query(`XA END '${branch}'`).catch(() => false));
    if (maybePrepared && !wasOpen && (await delegate?.())) return;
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
