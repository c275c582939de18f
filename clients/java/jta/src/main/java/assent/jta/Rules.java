package assent.jta;

import java.util.Set;
import java.util.regex.Pattern;

/** Code generated from clients/rules/rules.ini. DO NOT EDIT. */
final class Rules {
    /** For each state of a block, the states that can follow it. The last four are the answers. */
    static final java.util.Map<String, Set<String>> BLOCK_STATES = java.util.Map.of(
            "open", Set.of("ending", "failed", "mixed"),
            "ending", Set.of("preparing", "requested", "committed", "failed", "mixed"),
            "preparing", Set.of("requested", "failed", "mixed"),
            "requested", Set.of("committed", "failed", "mixed", "unknown"),
            "committed", Set.of("mixed"),
            "failed", Set.of("mixed"),
            "mixed", Set.of(),
            "unknown", Set.of("committed", "failed", "mixed"));

    /** A statement that starts like this does not enter its database, unless it matches the rule for locking words. */
    static final Pattern READING_START = Pattern.compile(
            "(?i)^[\\s(]*((--[^\\n]*\\n|#[^\\n]*\\n|/\\*[^*]*\\*+([^*/][^*]*\\*+)*/)[\\s(]*)*(SELECT|W"
            + "ITH|VALUES|TABLE|SHOW|SET|RESET|USE|SAVEPOINT|RELEASE|ROLLBACK|NOTIFY|LISTEN|DEC"
            + "LARE|FETCH|CLOSE)\\b");

    /** A statement with a locking clause, a function that is named after a lock, or an inner write enters its database. */
    static final Pattern LOCKING_WORDS = Pattern.compile(
            "(?i)\\bFOR\\s+(NO\\s+KEY\\s+|KEY\\s+)?(UPDATE|SHARE)\\b|\\bLOCK\\s+IN\\s+SHARE\\s+MODE\\b|("
            + "\\b|_)lock\\w{0,40}\\s*\\(|[();]\\s*(INSERT|REPLACE|UPDATE|DELETE|MERGE|LOCK|CALL|DO)"
            + "\\s");

    /** The last group is the name of the savepoint, without its quotes. */
    static final Pattern SET_SAVEPOINT = Pattern.compile(
            "(?i)(^|;|\\*/|\\n)[ \\t]*SAVEPOINT\\s+[\\x22\\x60]?([^\\s;\\x22\\x60]+)");

    /** The last group is the name of the savepoint to which the statement rolls back, without its quotes. */
    static final Pattern UNDO_SAVEPOINT = Pattern.compile(
            "(?i)(^|;|\\*/|\\n)[ \\t]*ROLLBACK\\s+((WORK|TRANSACTION)\\s+)?TO\\s+(SAVEPOINT\\s+)?[\\x"
            + "22\\x60]?([^\\s;\\x22\\x60]+)");

    /** The gateway gives this suffix to the later attempts of an id, so an application's own id must not have it. */
    static final Pattern ATTEMPT_SUFFIX = Pattern.compile(
            "(?i)~attempt-[0-9]+$");

    /** A serialization failure, a deadlock, a lock timeout, or no free slot for a lock or a prepared transaction. */
    static final Pattern CONFLICT_STATE = Pattern.compile(
            "(?i)^(40001|40P01|55P03|53200)$");

    /** The connection is lost, or the server does not accept one at the moment. */
    static final Pattern LOSS_STATE = Pattern.compile(
            "(?i)^(0800[0136]|08S01|08P01|57P0[1235])$");

    /** MariaDB and MySQL have no specific SQLSTATE for some conflicts, deadlocks and lock timeouts. */
    static final Set<Integer> CONFLICT_NUMBERS = Set.of(1020, 1205, 1213, 1613, 1614, 3572);

    /** MariaDB or MySQL is shutting down, or has ended the connection. */
    static final Set<Integer> LOSS_NUMBERS = Set.of(1053, 1927, 4031);

    /** The first value becomes visible only after a commit. The second lasts as long as the transaction. */
    static final String MARK_TRANSACTION =
            "SET assent.branch = 'committed %s'; SET LOCAL assent.branch = '%s'";

    /** It returns a row if the process id that a connection has announced is the server's, and not a pooler's. */
    static final String IS_OWN_PROCESS =
            "SELECT 1 WHERE pg_catalog.pg_backend_pid() = %s";

    /** Behind a pooler, it identifies the transaction's session to the participant. It takes no snapshot. */
    static final String SHOW_MARK =
            "SET LOCAL application_name = 'assent-block-%s'";

    /** It returns a row unless there was a write or a row lock. A foreign table takes no transaction id. */
    static final String HAS_ONLY_READ =
            "SELECT 1 WHERE NOT (pg_catalog.txid_current_if_assigned() IS NOT NULL OR EXISTS (SELECT FROM "
            + "pg_catalog.pg_foreign_table) AND EXISTS (SELECT FROM pg_catalog.pg_locks JOIN "
            + "pg_catalog.pg_foreign_table ON ftrelid = relation WHERE pid = pg_catalog.pg_backend_pid() AND mode "
            + "<> 'AccessShareLock'))";

    /** It returns a row if the branch is prepared. Otherwise the server would log a rollback as an error. */
    static final String IS_PREPARED =
            "SELECT 1 FROM pg_catalog.pg_prepared_xacts WHERE gid = '%s'";

    /** After a COMMIT that fails with such an SQLSTATE, or with none, the transaction may have committed. */
    static final Pattern INCONCLUSIVE_STATE = Pattern.compile(
            "(?i)^($|08|40003|57P|58|XX)");

    /** A request that fails with such an SQLSTATE has prepared nothing. Other errors can follow a successful prepare. */
    static final Pattern REJECTED_PREPARE = Pattern.compile(
            "(?i)^(0A|2[23D]|25P0[12]|34|3B|40001|40P01|P0)");

    /** It matches the SQLSTATE, a space and the message of a prepare after NOTIFY or LISTEN, in any language. */
    static final Pattern NOTIFY_REJECTION = Pattern.compile(
            "(?i)^0A000 .*NOTIFY");

    /** It follows the server's message. The participant has the same text. */
    static final String NOTIFY_ADVICE =
            "notify after the commit; for a job queue, suppress pg_notify() and let the workers poll "
            + "(docs/guides/postgresql-mariadb.md#job-queues)";

    /** It costs the server as much as a short transaction, but the alternatives need the PROCESS privilege. */
    static final String COUNT_WRITES =
            "SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete')";

    /** A branch in MariaDB or MySQL that has sent such a statement counts as one that has written. */
    static final Pattern WRITING_STATEMENT = Pattern.compile(
            "(?i)^\\s*(INSERT|UPDATE|DELETE|REPLACE)\\b");

    /** The user lock proves that a session is this block's, also after a restart or a failover of the server. */
    static final String TAKE_MARK =
            "DO GET_LOCK('assent-block-%s', 0)";

    /** A session with a user lock loses deadlocks of metadata locks, so the mark ends with the branch. */
    static final String RELEASE_MARK =
            "DO RELEASE_LOCK('assent-block-%s')";

    /** Below SERIALIZABLE, MariaDB frees the locks of such a statement when it prepares the branch. */
    static final Pattern SHARED_READ = Pattern.compile(
            "(?i)\\bLOCK\\s+IN\\s+SHARE\\s+MODE\\b");

    /** At REPEATABLE READ, such a statement also locks gaps unless it names its rows, and MariaDB's prepare frees those. */
    static final Pattern EXCLUSIVE_READ = Pattern.compile(
            "(?i)\\bFOR\\s+UPDATE\\b");

    /** An exclusive read with these words does not rely on its gaps. */
    static final Pattern SKIPPING_READ = Pattern.compile(
            "(?i)\\bSKIP\\s+LOCKED\\b");

    /** An exclusive read with these words locks gaps, as does one that finds no row. */
    static final Pattern RANGE_READ = Pattern.compile(
            "(?i)\\b(COUNT|SUM|MIN|MAX|AVG|EXISTS)\\s*\\(|\\b(BETWEEN|LIKE)\\b|\\bWHERE[\\s(]+[\\w.\\x"
            + "22\\x60]+\\s*[<>]");

    /** An exclusive read without these words locks gaps if it finds several rows. */
    static final Pattern LISTING_READ = Pattern.compile(
            "(?i)\\bIN\\s*\\(|\\bOR\\b");

    /** Its first column is the session's level in MariaDB. MySQL skips the comment, and keeps its locks at every level. */
    static final String SESSION_ISOLATION =
            "SELECT /*M! @@tx_isolation, */ 'SERIALIZABLE'";

    /** It precedes XA START in an attempt that follows a refusal for a lock that the prepare would free. */
    static final String KEEP_LOCKS =
            "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE";

    /** It is the message of the reason LOCK_NOT_KEPT, and takes the database. */
    static final String LOCK_ADVICE =
            "%s: MariaDB would free this block's lock on a shared row, a missing row or a range before the "
            + "commit; use the retry function, which repeats the block at SERIALIZABLE, or lock an existing row by "
            + "its key with FOR UPDATE";

    /** It takes QUERY or CONNECTION, and a mark. It fails unless a session of this server holds that mark. */
    static final String KILL_MARKED =
            "KILL %s IS_USED_LOCK('assent-block-%s')";

    /** The transaction has written a non-transactional table. */
    static final Set<Integer> INCOMPLETE_ROLLBACK = Set.of(1196);

    /** After these errors of a commit, nothing has committed: a deadlock, a read-only server, and XA's own. */
    static final Set<Integer> XA_REJECTIONS = Set.of(1213, 1290, 1397, 1399, 1402, 1613, 1614);

    /** A connection that does not allow several statements in one request gets this error, and runs none of them. */
    static final Set<Integer> BATCH_REFUSALS = Set.of(1064);

    private Rules() {
    }
}
