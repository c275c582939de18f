// Code generated from clients/rules/rules.ini. DO NOT EDIT.

/** @param {string} text @returns {(...values: string[]) => string} */
const template = (text) => (...values) => text.replace(/%s/g, () => values.shift() ?? "");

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

// The first value becomes visible only after a commit. The second lasts as long as the transaction.
export const MARK_TRANSACTION = template(
  "SET assent.branch = 'committed %s'; SET LOCAL assent.branch = '%s'",
);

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
