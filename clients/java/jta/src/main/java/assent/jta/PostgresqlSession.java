package assent.jta;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.sql.Statement;
import java.util.UUID;

/** A branch's commands in PostgreSQL, which needs the branch's name only for the prepare. */
final class PostgresqlSession extends Session {
    private static final String MARKER = "current_setting('assent.branch', true)";
    private static final int PING_SECONDS = 10;
    /** A pooler announces a random number of 31 or 32 bits in place of a process id. */
    private static final long PID_MAX = 1L << 22;

    /** This is null until the branch is watched. */
    private String marker;
    private boolean endSent;

    PostgresqlSession(AssentTransaction transaction, AssentDataSource source, Connection connection)
            throws SQLException {
        super(transaction, source, connection);
    }

    @Override
    void begin() throws SQLException {
        // PostgreSQL accepts BEGIN inside a transaction, but its driver rejects this call there.
        try {
            connection.setReadOnly(connection.isReadOnly());
        } catch (SQLException e) {
            throw new SQLException("the connection to " + source.database + " is broken or already in a transaction",
                    e.getSQLState(), e);
        }
        mark = isBehindPooler() ? newMark() : 0;
        connection.setAutoCommit(false); // The driver sends BEGIN together with the first statement.
        String settings = (transaction.isolation == null ? "" : transaction.isolation.statement() + "; ")
                + (mark == 0 ? "" : Rules.SHOW_MARK.formatted(mark));
        if (!settings.isEmpty()) {
            execute(settings);
        }
    }

    /** A pooler's random number can look like a process id, so each data source's server is asked once. */
    private boolean isBehindPooler() throws SQLException {
        long id = Drivers.numberOf(connection);
        if (id < 0 || id > PID_MAX) {
            source.hasPooler = true;
        } else if (id == 0) {
            Drivers.warnOnce(source.driver, "cannot identify a session, so it cannot end its deadlocks", null);
        } else if (source.hasPooler == null) {
            source.hasPooler = query(connection, Rules.IS_OWN_PROCESS.formatted(id), 1).isEmpty();
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
        }
        return Boolean.TRUE.equals(source.hasPooler);
    }

    @Override
    boolean hasEscapes(String sql) {
        return sql.contains("\\'") && Drivers.hasEscapes(connection);
    }

    @Override
    boolean wouldEndWith(String sql) {
        return TransactionControl.inPostgresql(sql, hasEscapes(sql));
    }

    /** Makes it possible to find out later whether the application has ended the transaction. */
    @Override
    void watch() throws SQLException {
        if (marker == null) {
            String value = UUID.randomUUID().toString();
            execute(Rules.MARK_TRANSACTION.formatted(value, value));
            marker = value;
        }
    }

    @Override
    boolean isUndoneBy(SQLException error) {
        return false;
    }

    @Override
    SQLException deadlock(String message) {
        return new SQLTransactionRollbackException(message, "40P01");
    }

    @Override
    boolean hasWritten() throws SQLException {
        if (marker != null) {
            executeIfIntact("");
        }
        return query(connection, Rules.HAS_ONLY_READ, 1).isEmpty();
    }

    @Override
    void endWork() throws SQLException {
        if (sawError) {
            executeIfIntact("");
        }
    }

    @Override
    void commit() throws SQLException {
        if (marker != null) {
            executeIfIntact("COMMIT");
        }
        connection.commit();
    }

    /** A deferred trigger can raise any error. An error after the commit record ends the session. */
    @Override
    boolean provesRollback(SQLException error) throws SQLException {
        return super.provesRollback(error) || error.getSQLState() != null
                && !Rules.INCONCLUSIVE_STATE.matcher(state(error)).find() && connection.isValid(PING_SECONDS);
    }

    @Override
    boolean isRejection(SQLException error) {
        return Rules.REJECTED_PREPARE.matcher(state(error)).find();
    }

    @Override
    void prepare(boolean overlapped) throws SQLException {
        executeIfIntact(String.join("; ", template.prepare(name, transaction.finalId, overlapped)));
    }

    /**
     * PREPARE TRANSACTION and COMMIT report no error after a failed statement, and they would also apply to a new
     * transaction that the driver began after a COMMIT. If either can have happened, a query comes first that fails in
     * those cases, and the server then skips the command, which may be empty.
     */
    private void executeIfIntact(String end) throws SQLException {
        String ended = "the application has ended the branch " + marker; // The error quotes it, in any language.
        String check = sawError ? "SELECT 1; " : "";
        if (marker != null) {
            check = "SELECT CAST(CASE " + MARKER + " WHEN '" + marker + "' THEN '0' ELSE '" + ended + "' END AS int); ";
        }
        endSent = !end.isEmpty();
        try {
            execute(check + end);
        } catch (SQLException e) {
            boolean hasEnded = state(e).equals("22P02") && e.getMessage().contains(ended);
            outlastsRollback |= hasEnded;
            endSent &= !hasEnded && !state(e).equals("25P02");
            throw !hasEnded ? e
                    : new SQLException("the application ran COMMIT, ROLLBACK or RESET ALL in " + source.database,
                            "2D000");
        }
    }

    @Override
    void rollback() throws SQLException {
        if (marker != null && !endSent) {
            DatabaseBranch.quietly(() -> executeIfIntact("")); // After a ROLLBACK, later work may have committed.
        }
        connection.rollback();
        connection.setAutoCommit(true);
        // PREPARE TRANSACTION also makes the first value visible, even if its response was lost.
        outlastsRollback |=
                marker != null && !endSent && query(connection, "SELECT " + MARKER, 1).contains("committed " + marker);
    }

    /** After SET LOCAL ROLE, the branch belongs to that role, and only that role can finish it. */
    @Override
    void rollbackPrepared(Connection through) throws SQLException {
        if (query(through, Rules.IS_PREPARED.formatted(name), 1).isEmpty()) {
            return;
        }
        String rollback = "ROLLBACK PREPARED '" + name + "'";
        try (Statement statement = through.createStatement()) {
            try {
                statement.execute(rollback);
            } catch (SQLException e) {
                if (!state(e).equals("42501")) {
                    throw e;
                }
                String role = query(through, "SELECT quote_literal(current_setting('role'))", 1).get(0);
                statement.execute("SELECT set_config('role', owner, false) FROM pg_prepared_xacts WHERE gid = '"
                        + name + "'");
                try {
                    statement.execute(rollback);
                } finally {
                    statement.execute("SET ROLE " + role);
                }
            }
        }
    }
}
