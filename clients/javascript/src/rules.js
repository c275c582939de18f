// Code generated from clients/rules/rules.ini. DO NOT EDIT.

/** @param {string} text @returns {(...values: string[]) => string} */
const template = (text) => (...values) => text.replace(/%s/g, () => values.shift() ?? "");

// For each state of a block, the states that can follow it. The last four are the answers.
export const BLOCK_STATES = {
  "open": ["ending", "failed", "mixed"],
  "ending": ["preparing", "requested", "committed", "failed", "mixed"],
  "preparing": ["requested", "failed", "mixed"],
  "requested": ["committed", "failed", "mixed", "unknown"],
  "committed": ["mixed"],
  "failed": ["mixed"],
  "mixed": [],
  "unknown": ["committed", "failed", "mixed"],
};

// A statement that starts like this does not enter its database, unless it matches the rule for locking words.
export const READING_START = new RegExp(
  "^[\\s(]*((--[^\\n]*\\n|#[^\\n]*\\n|/\\*[^*]*\\*+([^*/][^*]*\\*+)*/)[\\s(]*)*(SELECT|WITH|" +
  "VALUES|TABLE|SHOW|SET|RESET|USE|SAVEPOINT|RELEASE|ROLLBACK|NOTIFY|LISTEN|DECLARE" +
  "|FETCH|CLOSE)\\b", "i");

// A statement with a locking clause, a function that is named after a lock, or an inner write enters its database.
export const LOCKING_WORDS = new RegExp(
  "\\bFOR\\s+(NO\\s+KEY\\s+|KEY\\s+)?(UPDATE|SHARE)\\b|\\bLOCK\\s+IN\\s+SHARE\\s+MODE\\b|(\\b|_" +
  ")lock\\w{0,40}\\s*\\(|[();]\\s*(INSERT|REPLACE|UPDATE|DELETE|MERGE|LOCK|CALL|DO)\\s", "i");

// The last group is the name of the savepoint, without its quotes.
export const SET_SAVEPOINT = new RegExp(
  "(^|;|\\*/|\\n)[ \\t]*SAVEPOINT\\s+[\\x22\\x60]?([^\\s;\\x22\\x60]+)", "i");

// The last group is the name of the savepoint to which the statement rolls back, without its quotes.
export const UNDO_SAVEPOINT = new RegExp(
  "(^|;|\\*/|\\n)[ \\t]*ROLLBACK\\s+((WORK|TRANSACTION)\\s+)?TO\\s+(SAVEPOINT\\s+)?[\\x22\\x" +
  "60]?([^\\s;\\x22\\x60]+)", "i");

// The gateway gives this suffix to the later attempts of an id, so an application's own id must not have it.
export const ATTEMPT_SUFFIX = new RegExp(
  "~attempt-[0-9]+$", "i");

// A serialization failure, a deadlock, a lock timeout, or no free slot for a lock or a prepared transaction.
export const CONFLICT_STATE = new RegExp(
  "^(40001|40P01|55P03|53200)$", "i");

// The connection is lost, or the server does not accept one at the moment.
export const LOSS_STATE = new RegExp(
  "^(0800[0136]|08S01|08P01|57P0[1235])$", "i");

// MariaDB and MySQL have no specific SQLSTATE for some conflicts, deadlocks and lock timeouts.
export const CONFLICT_NUMBERS = [1020, 1205, 1213, 1613, 1614, 3572];

// MariaDB or MySQL is shutting down, or has ended the connection.
export const LOSS_NUMBERS = [1053, 1927, 4031];

// It returns a row if the process id that a connection has announced is the server's, and not a pooler's.
export const IS_OWN_PROCESS = template(
  "SELECT 1 WHERE pg_catalog.pg_backend_pid() = %s",
);

// Behind a pooler, it identifies the transaction's session to the participant. It takes no snapshot.
export const SHOW_MARK = template(
  "SET LOCAL application_name = 'assent-block-%s'",
);

// It returns a row unless there was a write or a row lock. A foreign table takes no transaction id.
export const HAS_ONLY_READ =
  "SELECT 1 WHERE NOT (pg_catalog.txid_current_if_assigned() IS NOT NULL OR EXISTS (SELECT FROM " +
  "pg_catalog.pg_foreign_table) AND EXISTS (SELECT FROM pg_catalog.pg_locks JOIN " +
  "pg_catalog.pg_foreign_table ON ftrelid = relation WHERE pid = pg_catalog.pg_backend_pid() AND mode " +
  "<> 'AccessShareLock'))";

// It matches the command tag of a statement that has written.
export const CHANGED_ROWS = new RegExp(
  "^(INSERT 0|UPDATE|DELETE|MERGE) [1-9]", "i");

// It returns a row if the branch is prepared. Otherwise the server would log a rollback as an error.
export const IS_PREPARED = template(
  "SELECT 1 FROM pg_catalog.pg_prepared_xacts WHERE gid = '%s'",
);

// After a COMMIT that fails with such an SQLSTATE, or with none, the transaction may have committed.
export const INCONCLUSIVE_STATE = new RegExp(
  "^($|08|40003|57P|58|XX)", "i");

// A request that fails with such an SQLSTATE has prepared nothing. Other errors can follow a successful prepare.
export const REJECTED_PREPARE = new RegExp(
  "^(0A|2[23D]|25P0[12]|34|3B|40001|40P01|P0)", "i");

// It matches the SQLSTATE, a space and the message of a prepare after NOTIFY or LISTEN, in any language.
export const NOTIFY_REJECTION = new RegExp(
  "^0A000 .*NOTIFY", "i");

// It follows the server's message. The participant has the same text.
export const NOTIFY_ADVICE =
  "notify after the commit; for a job queue, suppress pg_notify() and let the workers poll " +
  "(docs/guides/postgresql-mariadb.md#job-queues)";

// It costs the server as much as a short transaction, but the alternatives need the PROCESS privilege.
export const COUNT_WRITES =
  "SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete')";

// A branch in MariaDB or MySQL that has sent such a statement counts as one that has written.
export const WRITING_STATEMENT = new RegExp(
  "^\\s*(INSERT|UPDATE|DELETE|REPLACE)\\b", "i");

// The user lock proves that a session is this block's, also after a restart or a failover of the server.
export const TAKE_MARK = template(
  "DO GET_LOCK('assent-block-%s', 0)",
);

// A session with a user lock loses deadlocks of metadata locks, so the mark ends with the branch.
export const RELEASE_MARK = template(
  "DO RELEASE_LOCK('assent-block-%s')",
);

// Below SERIALIZABLE, MariaDB frees the locks of such a statement when it prepares the branch.
export const SHARED_READ = new RegExp(
  "\\bLOCK\\s+IN\\s+SHARE\\s+MODE\\b", "i");

// At REPEATABLE READ, such a statement also locks gaps unless it names its rows, and MariaDB's prepare frees those.
export const EXCLUSIVE_READ = new RegExp(
  "\\bFOR\\s+UPDATE\\b", "i");

// An exclusive read with these words does not rely on its gaps.
export const SKIPPING_READ = new RegExp(
  "\\bSKIP\\s+LOCKED\\b", "i");

// An exclusive read with these words locks gaps, as does one that finds no row.
export const RANGE_READ = new RegExp(
  "\\b(COUNT|SUM|MIN|MAX|AVG|EXISTS)\\s*\\(|\\b(BETWEEN|LIKE)\\b|\\bWHERE[\\s(]+[\\w.\\x22\\x" +
  "60]+\\s*[<>]", "i");

// An exclusive read without these words locks gaps if it finds several rows.
export const LISTING_READ = new RegExp(
  "\\bIN\\s*\\(|\\bOR\\b", "i");

// Its first column is the session's level in MariaDB. MySQL skips the comment, and keeps its locks at every level.
export const SESSION_ISOLATION =
  "SELECT /*M! @@tx_isolation, */ 'SERIALIZABLE'";

// It precedes XA START in an attempt that follows a refusal for a lock that the prepare would free.
export const KEEP_LOCKS =
  "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE";

// It is the message of the reason LOCK_NOT_KEPT, and takes the database.
export const LOCK_ADVICE = template(
  "%s: MariaDB would free this block's lock on a shared row, a missing row or a range before the " +
  "commit; use the retry function, which repeats the block at SERIALIZABLE, or lock an existing row by " +
  "its key with FOR UPDATE",
);

// It takes QUERY or CONNECTION, and a mark. It fails unless a session of this server holds that mark.
export const KILL_MARKED = template(
  "KILL %s IS_USED_LOCK('assent-block-%s')",
);

// The transaction has written a non-transactional table.
export const INCOMPLETE_ROLLBACK = [1196];

// After these errors of a commit, nothing has committed: a deadlock, a read-only server, and XA's own.
export const XA_REJECTIONS = [1213, 1290, 1397, 1399, 1402, 1613, 1614];

// A connection that does not allow several statements in one request gets this error, and runs none of them.
export const BATCH_REFUSALS = [1064];

// After these errors of XA ROLLBACK, nothing is left to roll back.
export const XA_GONE = [1397, 1402];
