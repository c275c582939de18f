package assent.jta;

import assent.client.Blocks;
import assent.client.Template;
import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

/**
 * A kind of server's six operations on a branch: begin, hasWritten, prepare, commit, rollback and cancel. This class uses
 * only JDBC's own transactions, so it can commit any database in one phase. Its subclasses can also prepare. The
 * branch's lock guards every command.
 */
class Session {
    static final int ER_LOCK_DEADLOCK = 1213;
    private static final long MARK_MIN = 1L << 52;
    private static final SecureRandom RANDOM = new SecureRandom();

    final AssentTransaction transaction;
    final AssentDataSource source;
    final Connection connection;
    volatile Statement running;
    /** Whether some work may last although the branch is rolled back. */
    volatile boolean outlastsRollback;
    final FragileLocks locks = new FragileLocks();
    /** The name under which the branch is or will be prepared. PostgreSQL needs it only for the prepare. */
    volatile String name;
    Template template;
    /** The random number that the session shows, or 0. */
    volatile long mark;
    boolean sawError;
    private final boolean originalAutoCommit;
    private Integer originalIsolation;

    Session(AssentTransaction transaction, AssentDataSource source, Connection connection) throws SQLException {
        this.transaction = transaction;
        this.source = source;
        this.connection = connection;
        if (source.driver == null) {
            source.driver = connection.getMetaData().getDriverName() + " " + connection.getMetaData().getDriverVersion();
        }
        this.originalAutoCommit = connection.getAutoCommit();
    }

    static Session of(AssentTransaction transaction, AssentDataSource source, Connection connection)
            throws SQLException {
        return switch (connection.getMetaData().getDatabaseProductName()) {
            case "PostgreSQL" -> new PostgresqlSession(transaction, source, connection);
            case "MariaDB" -> new XaSession(transaction, source, connection, true);
            case "MySQL" -> new XaSession(transaction, source, connection, false);
            default -> new Session(transaction, source, connection);
        };
    }

    static long newMark() {
        return MARK_MIN + RANDOM.nextLong(MARK_MIN);
    }

    /** Takes the gateway's answer, unless it is meant for another kind of server. */
    void setName(Blocks.Name answer) throws SQLException {
        boolean isXa = answer.branch().begin().get(0).startsWith("XA ");
        if (!(isXa ? this instanceof XaSession : this instanceof PostgresqlSession)) {
            throw new SQLException("the participant " + source.database + " manages "
                    + (isXa ? "MariaDB or MySQL" : "PostgreSQL") + ", but its data source connects to "
                    + connection.getMetaData().getDatabaseProductName());
        }
        name = name == null ? answer.branch().name() : name;
        template = answer.template();
    }

    /** Returns null if no participant would accept the branch's name, or if it has none yet. */
    String reportedName() {
        return name;
    }

    void begin() throws SQLException {
        if (transaction.isolation != null) {
            originalIsolation = connection.getTransactionIsolation();
            connection.setTransactionIsolation(transaction.isolation.level());
        }
        connection.setAutoCommit(false);
    }

    /** Returns whether a backslash is an escape character in the strings of this SQL. */
    boolean hasEscapes(String sql) {
        return true;
    }

    boolean wouldEndWith(String sql) {
        return TransactionControl.atStart(sql);
    }

    /** Runs a statement for which the application has called this method of JDBC. */
    <T> T runStatement(String method, String sql, DatabaseBranch.Call<T> call) throws SQLException {
        return call.run();
    }

    /** Precedes each call of the driver's setSavepoint. */
    void allowSavepoints() throws SQLException {
    }

    /** Precedes each call after which the application could use the connection unobserved, and each savepoint. */
    void watch() throws SQLException {
    }

    /** Precedes each call with which the application could send several statements in one request. */
    void forbidBatches() throws SQLException {
    }

    void noteError(SQLException error) {
        sawError = true;
    }

    /** Returns whether the server has undone the whole branch, even if the application continues. */
    boolean isUndoneBy(SQLException error) {
        return state(error).startsWith("40");
    }

    /** Returns the error with which the server would report a deadlock. */
    SQLException deadlock(String message) {
        return new SQLTransactionRollbackException(message, "40001", ER_LOCK_DEADLOCK);
    }

    /** Asks the server. If in doubt, the answer is true. */
    boolean hasWritten() throws SQLException {
        return true;
    }

    /** Ends the work of a branch that will not be prepared, and fails if the branch is known to be unable to commit. */
    void endWork() throws SQLException {
    }

    void commit() throws SQLException {
        connection.commit();
    }

    /** Returns whether an error from {@link #commit} proves that the branch has not committed. */
    boolean provesRollback(SQLException error) throws SQLException {
        return state(error).matches("23...|4000[012]|XA1..");
    }

    /** Cancels a statement from another thread. PostgreSQL's request has a secret key, so it strikes no other session. */
    void cancel(Statement statement) throws SQLException {
        statement.cancel();
    }

    /** Follows a failed {@link #cancel}, and may take long. Throws the failure if there is no other way to cancel. */
    void cancelAfterClose(Exception failure) throws Exception {
        throw failure;
    }

    /** Returns whether an error from {@link #prepare} proves that the branch will never be prepared. */
    boolean isRejection(SQLException error) {
        return false;
    }

    /** Returns whether the commit request may leave during the prepare, and whether that saves a round trip. */
    boolean canOverlap() {
        return template.canOverlap();
    }

    void prepare(boolean overlapped) throws SQLException {
        throw new SQLException("Assent cannot prepare a transaction in " + source.database);
    }

    /** Rolls back a branch that is not prepared. */
    void rollback() throws SQLException {
        connection.rollback();
    }

    /** Returns whether the participant has rolled back the prepared branch, which spares the session a rest. */
    boolean delegateRollback() {
        return false;
    }

    /** Rolls back the prepared branch through a connection that is in auto-commit mode. */
    void rollbackPrepared(Connection through) throws SQLException {
        throw new SQLException("nothing is prepared in " + source.database);
    }

    /** Returns whether {@link #restore} needs a request that the application's own transaction would not need. */
    boolean hasCleanup() {
        return false;
    }

    /** Restores the settings that the session has changed in its connection. */
    void restore() throws SQLException {
        if (connection.getAutoCommit() != originalAutoCommit) {
            connection.setAutoCommit(originalAutoCommit);
        }
        if (originalIsolation != null) {
            connection.setTransactionIsolation(originalIsolation);
        }
    }

    /** Returns the last column of each row in the command's results. */
    final List<String> execute(String command) throws SQLException {
        Statement outer = running;
        try (Statement statement = connection.createStatement()) {
            running = statement;
            List<String> values = new ArrayList<>();
            if (command.startsWith("INSERT ")) {
                // In execute, MySQL's driver would first ask the server whether the session is read-only.
                statement.executeUpdate(command);
            } else {
                for (boolean hasRows = statement.execute(command); hasRows || statement.getUpdateCount() != -1;
                        hasRows = statement.getMoreResults()) {
                    values.addAll(hasRows ? column(statement.getResultSet(), 0) : List.of());
                }
            }
            return values;
        } finally {
            running = outer;
        }
    }

    /** Returns one column of each row. The first has the number 1, and 0 selects the last. */
    static List<String> query(Connection connection, String sql, int column) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            return column(statement.executeQuery(sql), column);
        }
    }

    private static List<String> column(ResultSet rows, int column) throws SQLException {
        List<String> values = new ArrayList<>();
        try (rows) {
            while (rows.next()) {
                values.add(rows.getString(column > 0 ? column : rows.getMetaData().getColumnCount()));
            }
        }
        return values;
    }

    static String state(SQLException error) {
        return String.valueOf(error.getSQLState());
    }
}
