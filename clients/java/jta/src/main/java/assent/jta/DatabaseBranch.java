package assent.jta;

import assent.client.AssentException;
import assent.client.Branch;
import java.lang.System.Logger.Level;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.sql.Statement;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A transaction's work in one database, on one pooled connection. Every use of the connection holds the lock,
 * so that no statement can slip in after a timeout has rolled the branch back.
 */
final class DatabaseBranch {
    interface Call<T> {
        T run() throws SQLException;
    }

    private interface Action {
        void run() throws SQLException;
    }

    private static final int CANCEL_ATTEMPTS = 10;
    private static final String ENDED = "the application has ended the transaction of this Assent branch";
    private static final int INCOMPLETE_ROLLBACK = 1196;
    /** Returns a row if MariaDB warns of a write to a non-transactional table, or if Aria refuses the savepoint. */
    private static final String PROBE = "BEGIN DECLARE EXIT HANDLER FOR 1178, 1196 SELECT 1;"
            + " BEGIN SAVEPOINT assent_probe; ROLLBACK TO assent_probe; END; END; ";

    final AssentTransaction transaction;
    final AssentDataSource source;
    final Connection connection;
    final Set<Statement> statements = ConcurrentHashMap.newKeySet();
    private final Branch branch;
    private final boolean xa;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile Statement running;
    private volatile boolean usable = true;
    private volatile CompletableFuture<Void> background;
    private volatile Throwable backgroundError;
    private volatile boolean endedByApplication;
    private volatile boolean keepsWrites;
    private boolean mariadb;
    private boolean originalAutoCommit;
    private boolean watched;
    private boolean sawError;
    private boolean prepareSent;
    private boolean holdsUserLock;
    private boolean prepared;
    private boolean released;

    private DatabaseBranch(AssentTransaction transaction, AssentDataSource source, Branch branch) throws SQLException {
        this.transaction = transaction;
        this.source = source;
        this.branch = branch;
        this.xa = branch.begin().get(0).startsWith("XA ");
        this.connection = source.pool.getConnection();
    }

    static DatabaseBranch begin(AssentTransaction transaction, AssentDataSource source) throws SQLException {
        Branch named;
        try {
            named = source.names.next();
        } catch (AssentException e) {
            throw new SQLException("cannot begin a branch in " + source.database + ": " + e.getMessage(), e);
        }
        DatabaseBranch branch = new DatabaseBranch(transaction, source, named);
        try {
            branch.start();
            return branch;
        } catch (SQLException | RuntimeException | Error e) {
            branch.discard();
            throw e;
        }
    }

    String name() {
        return branch.name();
    }

    boolean wouldEndWith(String sql) {
        return xa ? TransactionControl.inMysql(sql) : TransactionControl.inPostgresql(sql);
    }

    /** Returns whether some work may last although the branch is rolled back. */
    boolean outlastsRollback() {
        return endedByApplication || keepsWrites;
    }

    private void start() throws SQLException {
        String product = connection.getMetaData().getDatabaseProductName();
        mariadb = product.equals("MariaDB");
        if (xa ? !mariadb && !product.equals("MySQL") : !product.equals("PostgreSQL")) {
            throw new SQLException("the participant " + source.database + " manages "
                    + (xa ? "MariaDB or MySQL" : "PostgreSQL") + ", but its data source connects to " + product);
        }
        originalAutoCommit = connection.getAutoCommit();
        if (xa) {
            // XA START fails if the connection is already in a transaction.
            connection.setAutoCommit(false);
            applyIsolation();
            execute(branch.begin());
            return;
        }
        // PostgreSQL accepts BEGIN inside a transaction, but its driver rejects this call there.
        try {
            connection.setReadOnly(connection.isReadOnly());
        } catch (SQLException e) {
            throw new SQLException("the connection to " + source.database + " is broken or already in a transaction",
                    e.getSQLState(), e);
        }
        connection.setAutoCommit(false); // The driver sends BEGIN together with the first statement.
        applyIsolation();
    }

    /** Unlike the driver's method, the statement leaves no setting in a pooled session. */
    private void applyIsolation() throws SQLException {
        if (transaction.isolation() != null) {
            execute(List.of(transaction.isolation().statement()));
        }
    }

    int isolationLevel() throws SQLException {
        return transaction.isolation() == null ? connection.getTransactionIsolation() : transaction.isolation().level();
    }

    /**
     * Makes it possible to find out later whether the application has ended the transaction in PostgreSQL. This costs a
     * round trip, so it is done only before the first call that could end the transaction or set a savepoint.
     */
    void watchForEnd() throws SQLException {
        use(null, () -> {
            if (!xa && !watched) {
                // The first value becomes visible only after a commit. The second lasts as long as the transaction.
                execute(List.of("SET assent.branch = 'committed " + name() + "'; SET LOCAL assent.branch = '" + name()
                        + "'"));
                watched = true;
            }
            return null;
        });
    }

    void requireUsable() throws SQLException {
        if (!usable) {
            throw transaction.inactive();
        }
    }

    /** Runs a call on the connection. A rollback from another thread cancels the statement, which may be null. */
    <T> T use(Statement statement, Call<T> call) throws SQLException {
        lock.lock();
        try {
            requireUsable();
            running = statement;
            return call.run();
        } catch (SQLException e) {
            sawError = true;
            if (xa && String.valueOf(e.getSQLState()).startsWith("40")) {
                // After a deadlock the server has undone the whole branch, even if the application continues.
                usable = false;
                transaction.markForRollback(e);
            }
            throw e;
        } finally {
            running = null;
            lock.unlock();
        }
    }

    /** Closes a statement or a result set, unless the connection has already returned to its pool. */
    void close(Call<?> call) throws SQLException {
        lock.lock();
        try {
            if (!released) {
                call.run();
            }
        } finally {
            lock.unlock();
        }
    }

    /** MySQL needs a round trip for each statement, and cannot tell its participant when the last has ended. */
    boolean canOverlap() {
        return (!xa || mariadb) && source.distance.preparesInTime();
    }

    void prepare() throws SQLException {
        prepare(false);
    }

    /** Begins the prepare on another thread. {@link #awaitHandOver} returns its error. */
    void prepareInBackground() {
        background = CompletableFuture.runAsync(() -> {
            try {
                prepare(true);
            } catch (SQLException | RuntimeException | Error e) {
                backgroundError = e;
            }
        }, transaction.manager.background);
    }

    private void prepare(boolean overlapped) throws SQLException {
        long start = System.nanoTime();
        try {
            use(null, () -> {
                usable = false;
                closeStatements();
                if (mariadb) {
                    prepareInMariadb(overlapped);
                } else if (xa) {
                    execute(branch.prepareFor(transaction.id()));
                } else {
                    prepareInPostgresql();
                }
                prepared = true;
                return null;
            });
        } finally {
            source.distance.notePrepare(start);
        }
    }

    /**
     * A compound statement takes one round trip, and stops at the first error. MariaDB lists a branch shortly before
     * another session can safely commit it, so a participant waits while a user lock has the branch's name.
     */
    private void prepareInMariadb(boolean overlapped) throws SQLException {
        String body = String.join("; ", branch.prepareFor(transaction.id()));
        if (overlapped) {
            body = "DO GET_LOCK('" + name() + "', 0); " + body + "; DO RELEASE_LOCK('" + name() + "')";
        }
        holdsUserLock = overlapped;
        keepsWrites = execute(List.of("BEGIN NOT ATOMIC " + PROBE + body + "; END"));
        holdsUserLock = false;
    }

    /**
     * PREPARE TRANSACTION reports no error after a failed statement, and it would also prepare a new transaction that
     * the driver began after a COMMIT. If either can have happened, a query comes first that fails in those cases, and
     * the server then skips the rest.
     */
    private void prepareInPostgresql() throws SQLException {
        String check = sawError ? "SELECT 1; " : "";
        if (watched) {
            check = "SELECT CAST(CASE current_setting('assent.branch', true) WHEN '" + name() + "' THEN '0' ELSE '"
                    + ENDED + "' END AS int); ";
        }
        prepareSent = true;
        try {
            execute(List.of(check + String.join("; ", branch.prepare())));
        } catch (SQLException e) {
            endedByApplication = "22P02".equals(e.getSQLState()) && e.getMessage().contains(ENDED);
            prepareSent = !endedByApplication && !"25P02".equals(e.getSQLState());
            throw !endedByApplication ? e
                    : new SQLException("the application ran COMMIT, ROLLBACK or RESET ALL in " + source.database,
                            "2D000");
        }
    }

    private String marker() throws SQLException {
        try (Statement statement = connection.createStatement();
                ResultSet setting = statement.executeQuery("SELECT current_setting('assent.branch', true)")) {
            return setting.next() ? setting.getString(1) : null;
        }
    }

    /**
     * Leaves the branch to Assent, and returns the connection to its pool as soon as the prepare has ended. A prepare
     * that outlasts the branch timeout loses its connection.
     */
    void handOver() {
        if (background == null) {
            release();
            return;
        }
        Future<?> watchdog = transaction.manager.schedule(this::abortUnlessReleased, transaction.manager.branchTimeout);
        background = background.thenRunAsync(() -> {
            watchdog.cancel(false);
            release();
        }, transaction.manager.background);
    }

    /** Waits until the connection is released, and returns the error of a prepare in the background, or null. */
    Throwable awaitHandOver() {
        if (background != null) {
            long patienceMillis = 2 * transaction.manager.branchTimeout.toMillis();
            background.copy().completeOnTimeout(null, patienceMillis, TimeUnit.MILLISECONDS).join();
        }
        return backgroundError;
    }

    /**
     * A prepare that has reported an error may still have succeeded, and Assent may be committing the branch. A plain
     * ROLLBACK cannot affect a prepared branch, but XA ROLLBACK could, so such a connection is discarded instead.
     */
    private void release() {
        if (backgroundError == null) {
            end(() -> null);
        } else if (xa) {
            end(() -> {
                throw new SQLException("the prepare failed: " + backgroundError);
            });
        } else {
            end(this::rollbackOpenTransaction);
        }
    }

    private synchronized void abortUnlessReleased() {
        if (!released) {
            quietly(() -> connection.abort(Runnable::run));
        }
    }

    /**
     * Rolls the branch back from any thread. If that fails, the connection is discarded. The server then rolls
     * back a branch that is not prepared, and Assent rolls back one that is.
     */
    void rollback() {
        usable = false;
        end(() -> {
            if (prepared) {
                connection.setAutoCommit(true);
                rollbackByName(connection);
            } else if (xa) {
                // XA END fails if the branch is already idle or was undone. XA ROLLBACK is needed in any case.
                quietly(() -> execute(List.of("XA END '" + name() + "'")));
                rollbackByName(connection);
                if (holdsUserLock) {
                    execute(List.of("DO RELEASE_LOCK('" + name() + "')"));
                }
            } else {
                rollbackOpenTransaction();
            }
            return null;
        });
    }

    /** Rolls back a branch that was handed over but can never commit. If that fails, its timeout applies. */
    void takeBack() {
        quietly(() -> {
            try (Connection other = source.pool.getConnection()) {
                other.setAutoCommit(true);
                quietly(() -> rollbackByName(other));
                other.setAutoCommit(originalAutoCommit);
            }
        });
    }

    private void rollbackByName(Connection session) throws SQLException {
        try (Statement statement = session.createStatement()) {
            statement.execute((xa ? "XA ROLLBACK '" : "ROLLBACK PREPARED '") + name() + "'");
            for (SQLWarning each = statement.getWarnings(); each != null; each = each.getNextWarning()) {
                keepsWrites |= each.getErrorCode() == INCOMPLETE_ROLLBACK;
            }
        }
    }

    private Void rollbackOpenTransaction() throws SQLException {
        connection.rollback();
        connection.setAutoCommit(true);
        // PREPARE TRANSACTION also makes the first value visible, even if its response was lost.
        endedByApplication |= watched && !prepareSent && ("committed " + name()).equals(marker());
        return null;
    }

    private void end(Call<?> lastCall) {
        boolean interrupted = Thread.interrupted();
        interrupted |= takeConnection();
        try {
            if (!released) {
                synchronized (this) {
                    released = true;
                }
                closeStatements();
                lastCall.run();
                connection.setAutoCommit(originalAutoCommit);
                connection.close();
            }
        } catch (SQLException | RuntimeException | Error e) {
            AssentTransactionManager.LOG.log(Level.WARNING,
                    "discarding a connection to " + source.database + " after an error: " + e);
            discard();
        } finally {
            lock.unlock();
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Takes the lock, and cancels the work of a thread that holds it. Returns whether an interrupt arrived. */
    private boolean takeConnection() {
        boolean interrupted = false;
        for (int attempt = 0;; attempt++) {
            try {
                if (lock.tryLock(200, TimeUnit.MILLISECONDS)) {
                    return interrupted;
                }
            } catch (InterruptedException e) {
                interrupted = true;
            }
            Statement statement = running;
            // A connection that another thread is releasing may soon belong to a different transaction.
            synchronized (this) {
                if (!released && attempt >= CANCEL_ATTEMPTS) {
                    quietly(() -> connection.abort(Runnable::run));
                } else if (!released && statement != null) {
                    quietly(statement::cancel);
                }
            }
        }
    }

    private void discard() {
        quietly(() -> connection.abort(Runnable::run));
        // A pool evicts a connection only after it has seen a call on it fail.
        quietly(() -> execute(List.of("SELECT 1")));
        quietly(connection::close);
    }

    private void closeStatements() throws SQLException {
        for (Statement statement : statements) {
            statement.close();
        }
        statements.clear();
    }

    /** Returns whether the last command has returned rows. */
    private boolean execute(List<String> commands) throws SQLException {
        boolean hasRows = false;
        try (Statement statement = connection.createStatement()) {
            running = statement;
            for (String command : commands) {
                long start = System.nanoTime();
                hasRows = statement.execute(command);
                source.distance.noteStatement(start);
            }
            return hasRows;
        } finally {
            running = null;
        }
    }

    private static void quietly(Action action) {
        try {
            action.run();
        } catch (SQLException | RuntimeException e) {
            AssentTransactionManager.LOG.log(Level.DEBUG, "ignoring an error during cleanup", e);
        }
    }
}
