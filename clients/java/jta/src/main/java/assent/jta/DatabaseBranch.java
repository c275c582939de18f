package assent.jta;

import assent.client.Blocks;
import assent.client.Reports;
import java.lang.System.Logger.Level;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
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

    interface Action {
        void run() throws SQLException;
    }

    private static final int CANCEL_ATTEMPTS = 10;

    final AssentTransaction transaction;
    final AssentDataSource source;
    final Connection connection;
    final Set<Statement> statements = ConcurrentHashMap.newKeySet();
    /** This is null if the pool leads to another Assent data source, which then has the branch. */
    final Session session;
    /** Whether the server has reported changed rows, which saves asking it. */
    volatile boolean changedRows;
    /** The gateway's answer, which the branch gets only for its prepare. */
    volatile Blocks.Name supplied;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile boolean usable = true;
    private volatile CompletableFuture<Void> background;
    private volatile Throwable backgroundError;
    private boolean overlapped;
    private boolean madeReadOnly;
    private volatile boolean mayBePrepared;
    private volatile boolean prepared;
    private boolean released;
    /** A cancellation holds this branch's monitor while it waits for the server, so a separate lock guards `returned`. */
    private final Object returning = new Object();
    private boolean returned;

    /** Takes a connection from the pool, and begins the branch. */
    DatabaseBranch(AssentTransaction transaction, AssentDataSource source) throws SQLException {
        this.transaction = transaction;
        this.source = source;
        this.connection = source.pool.getConnection();
        try {
            // A pool that connects lazily chooses a replica by this setting, so it precedes every other use.
            if (transaction.readOnly && !source.isReadOnly(connection)) {
                madeReadOnly = true;
                connection.setReadOnly(true);
            }
            if (connection.isWrapperFor(AssentDataSource.class)) {
                session = null;
                return;
            }
            session = Session.of(transaction, source, connection);
            session.begin();
        } catch (SQLException | RuntimeException | Error e) {
            discard();
            throw e;
        }
    }

    Connection newHandle() {
        return new Handle(source, this, connection).proxy;
    }

    /** Asks the gateway for the statements of the prepare, and fails if the branch must not be prepared. */
    void obtainName() throws SQLException {
        supplied = source.names.next();
        run(() -> session.setName(supplied));
    }

    int isolationLevel() throws SQLException {
        return transaction.isolation == null ? connection.getTransactionIsolation() : transaction.isolation.level();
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
            session.running = statement;
            return call.run();
        } catch (SQLException e) {
            session.noteError(e);
            if (session.isUndoneBy(e)) {
                usable = false;
                transaction.markForRollback(e);
            }
            // A prepare keeps its error, because a cancellation does not prove that it has failed.
            throw mayBePrepared ? e : transaction.explain(e, session);
        } finally {
            session.running = null;
            lock.unlock();
        }
    }

    void run(Action action) throws SQLException {
        use(null, () -> {
            action.run();
            return null;
        });
    }

    /** A branch that has become unusable has already doomed its transaction. */
    void runIfUsable(Action action) throws SQLException {
        if (usable) {
            action.run();
        }
    }

    /** Closes a statement or a result set, unless the connection has already returned to its pool. */
    void close(Action call) throws SQLException {
        lock.lock();
        try {
            if (!released) {
                call.run();
            }
        } finally {
            lock.unlock();
        }
    }

    boolean hasWritten() throws SQLException {
        return use(null, () -> {
            closeStatements();
            return session.hasWritten();
        });
    }

    /** A branch that will not be prepared keeps its locks until it commits or rolls back. */
    void endWork(boolean staysUnprepared) throws SQLException {
        run(() -> {
            closeStatements();
            if (staysUnprepared) {
                usable = false;
                session.endWork();
            }
        });
    }

    /**
     * Commits in one phase, and releases the connection.
     *
     * @return null, or the error with which the server has refused to commit
     * @throws SQLException if the outcome is unknown
     */
    SQLException commit() throws SQLException {
        boolean hasCommitted = false;
        lock.lock();
        try {
            session.commit();
            hasCommitted = true;
            return null;
        } catch (SQLException e) {
            if (!session.provesRollback(e)) {
                throw e;
            }
            return e;
        } finally {
            lock.unlock();
            if (!hasCommitted) {
                rollback();
            } else if (session.hasCleanup() && source.names.isDistant()) {
                transaction.manager.background.execute(this::release);
            } else {
                release();
            }
        }
    }

    private void release() {
        end(() -> { });
    }

    /** Begins the prepare on another thread. The future gets an error that proves that the branch cannot commit. */
    void prepareInBackground(boolean mayOverlap, CompletableFuture<SQLException> rejection) {
        overlapped = mayOverlap && session.canOverlap();
        background = CompletableFuture.runAsync(() -> {
            try {
                prepare();
            } catch (SQLException | RuntimeException | Error e) {
                backgroundError = e;
                if (e instanceof SQLException error && session.isRejection(error)) {
                    rejection.complete(error);
                }
            }
        }, transaction.manager.background);
    }

    void prepare() throws SQLException {
        run(() -> {
            usable = false;
            mayBePrepared = true;
            session.prepare(overlapped);
            prepared = true;
        });
    }

    /** Returns whether its rollback may have to wait for the gateway, or for the session's rest. */
    boolean mayRest() {
        return mayBePrepared && !session.template.rest().isZero();
    }

    boolean isNear() {
        return background == null;
    }

    boolean isOverlapped() {
        return overlapped;
    }

    boolean isPreparingInBackground() {
        return background != null && !prepared && backgroundError == null;
    }

    /** Returns this branch's entry in a report, or null. A connection that is released may be another's already. */
    synchronized Reports.Session describe() {
        long mark = released || prepared ? 0 : session.mark;
        boolean isPooled = session instanceof PostgresqlSession && mark != 0;
        long number = released || prepared || isPooled ? 0 : Drivers.numberOf(connection);
        String name = released && !prepared ? null : session.reportedName();
        return number <= 0 && mark == 0 && name == null ? null : new Reports.Session(source.database, number, name, mark);
    }

    /**
     * Cancels the running statement and rolls back. It does not wait, so a silent server delays no other branch. Such a
     * server loses its connection after the branch timeout.
     */
    void interrupt() {
        usable = false;
        Future<?> watchdog = transaction.manager.schedule(this::abortUnlessReturned, transaction.manager.branchTimeout);
        transaction.manager.background.execute(() -> {
            cancel();
            rollback();
            watchdog.cancel(false);
        });
    }

    synchronized void cancelPrepare() {
        if (isPreparingInBackground()) {
            cancel();
        }
    }

    /** The connection cannot be released, and belong to a different transaction, until the server has answered. */
    private synchronized void cancel() {
        Statement statement = session.running;
        if (released || statement == null) {
            return;
        }
        try {
            session.cancel(statement);
        } catch (SQLException | RuntimeException e) {
            if (session.running == statement) {
                quietly(() -> Drivers.sever(connection));
                transaction.manager.background.execute(() -> cancelAfterClose(e));
            }
        }
    }

    private void cancelAfterClose(Exception failure) {
        try {
            session.cancelAfterClose(failure);
        } catch (Exception e) {
            Drivers.warnOnce(source.driver, "could not cancel a statement, so it closes the connection. A waiting "
                    + "statement keeps its locks until the server's lock timeout", failure);
        }
    }

    private void abortUnlessReturned() {
        synchronized (returning) {
            if (!returned) {
                quietly(() -> Drivers.sever(connection));
            }
        }
    }

    private void close() throws SQLException {
        synchronized (returning) {
            returned = true;
        }
        connection.close();
    }

    /** Waits for a prepare in the background, and returns its error or null. The transaction's timeout cancels it. */
    Throwable awaitPrepare() {
        background.join();
        return backgroundError;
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
            if (!needsOutcome()) {
                end(backgroundError == null ? () -> { } : session::rollback);
            }
        }, transaction.manager.background);
    }

    /**
     * A prepare that has reported an error may still have succeeded, and Assent may be committing the branch. A plain
     * ROLLBACK cannot affect a prepared branch, but XA ROLLBACK could, so such a connection waits for the outcome.
     */
    private boolean needsOutcome() {
        return backgroundError != null && session instanceof XaSession;
    }

    /**
     * Waits for the prepare of a branch that was handed over, and returns its error or null.
     *
     * @param rollsBack whether it is certain that no request can commit the branch
     */
    Throwable afterAbort(boolean rollsBack) {
        if (background != null) {
            long patienceMillis = 2 * transaction.manager.branchTimeout.toMillis();
            background.copy().completeOnTimeout(null, patienceMillis, TimeUnit.MILLISECONDS).join();
        }
        if (rollsBack && needsOutcome()) {
            rollback();
        } else if (rollsBack && backgroundError == null) {
            takeBack();
        }
        return backgroundError;
    }

    /** Discards a connection that has waited for the outcome, unless an abort has released it. */
    void afterOutcome() {
        if (overlapped) {
            background.thenRun(() -> {
                if (needsOutcome()) {
                    end(() -> {
                        throw new SQLException("the prepare failed: " + backgroundError);
                    });
                }
            });
        }
    }

    private synchronized void abortUnlessReleased() {
        if (!released) {
            quietly(() -> Drivers.sever(connection));
        }
    }

    /**
     * Rolls the branch back from any thread. If that fails, the connection is discarded. The server then rolls
     * back a branch that is not prepared, and Assent rolls back one that is.
     */
    void rollback() {
        usable = false;
        end(() -> {
            if (prepared && !session.delegateRollback()) {
                connection.setAutoCommit(true);
                session.rollbackPrepared(connection);
            } else if (!prepared) {
                session.rollback();
                if (supplied != null && !mayBePrepared && !session.outlastsRollback) {
                    transaction.manager.client.blocks().keep(supplied);
                }
            }
        });
    }

    /**
     * Rolls back a branch that was handed over, because a participant cannot do so in another server or PostgreSQL
     * database than its own. If that fails, the branch's timeout applies.
     */
    private void takeBack() {
        if (session.delegateRollback()) {
            return;
        }
        quietly(() -> {
            try (Connection other = source.pool.getConnection()) {
                boolean originalAutoCommit = other.getAutoCommit();
                other.setAutoCommit(true);
                quietly(() -> session.rollbackPrepared(other));
                other.setAutoCommit(originalAutoCommit);
            }
        });
    }

    private void end(Action lastCall) {
        boolean interrupted = Thread.interrupted();
        interrupted |= takeConnection();
        try {
            if (!released) {
                synchronized (this) {
                    released = true;
                }
                closeStatements();
                lastCall.run();
                session.restore();
                if (madeReadOnly) {
                    connection.setReadOnly(false);
                }
                close();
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
            if (attempt >= CANCEL_ATTEMPTS) {
                abortUnlessReleased();
            } else {
                cancel();
            }
        }
    }

    private void discard() {
        quietly(() -> connection.abort(Runnable::run));
        // A pool evicts a connection only after it has seen a call on it fail.
        quietly(() -> Session.query(connection, "SELECT 1", 1));
        quietly(this::close);
    }

    private void closeStatements() throws SQLException {
        for (Statement statement : statements) {
            closeStatement(statement);
        }
    }

    void closeStatement(Statement statement) throws SQLException {
        statements.remove(statement);
        try (statement) {
            session.locks.finish(statement);
        }
    }

    static void quietly(Action action) {
        try {
            action.run();
        } catch (SQLException | RuntimeException e) {
            AssentTransactionManager.LOG.log(Level.DEBUG, "ignoring an error during cleanup", e);
        }
    }
}
