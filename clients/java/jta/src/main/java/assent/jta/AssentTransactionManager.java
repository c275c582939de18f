package assent.jta;

import assent.client.AssentClient;
import assent.client.AssentException;
import assent.client.Blocks;
import assent.client.Operations;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.HeuristicRollbackException;
import jakarta.transaction.InvalidTransactionException;
import jakarta.transaction.NotSupportedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import jakarta.transaction.SystemException;
import jakarta.transaction.Transaction;
import jakarta.transaction.TransactionManager;
import jakarta.transaction.TransactionSynchronizationRegistry;
import jakarta.transaction.UserTransaction;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import javax.sql.DataSource;

/** A transaction manager that leaves the decision and its recovery to Assent, and so needs no log and no name. */
public final class AssentTransactionManager
        implements TransactionManager, UserTransaction, TransactionSynchronizationRegistry {
    static final System.Logger LOG = System.getLogger(AssentTransactionManager.class.getName());

    final AssentClient client;
    final Duration branchTimeout;
    final Executor background = Executors.newCachedThreadPool(this::daemon);
    final Set<String> databases = ConcurrentHashMap.newKeySet();
    volatile XaRecovery recovery;
    volatile boolean onePhase = true;
    volatile boolean combines = true;
    volatile Function<String, RuntimeException> timeoutException;
    volatile boolean waitsForDatabases = true;
    volatile Duration overlapThreshold;
    private volatile UnaryOperator<Throwable> transientException;
    private final Retries retries = new Retries(this);
    private final Duration defaultTimeout;
    private final ThreadLocal<Duration> threadTimeout = new ThreadLocal<>();
    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1, this::daemon);
    private volatile Future<?> tick = CompletableFuture.completedFuture(null);

    /** Creates a manager with a transaction timeout of 60 seconds and a branch timeout of 10 seconds. */
    public AssentTransactionManager(AssentClient client) {
        this(client, Duration.ofSeconds(60), Duration.ofSeconds(10));
    }

    /**
     * Creates a manager.
     *
     * @param defaultTimeout the time from {@code begin} after which a transaction is rolled back
     * @param branchTimeout the time after which Assent rolls back a prepared branch that got no commit request
     */
    public AssentTransactionManager(AssentClient client, Duration defaultTimeout, Duration branchTimeout) {
        if (defaultTimeout.toMillis() <= 0 || branchTimeout.toMillis() <= 0) {
            throw new IllegalArgumentException("timeouts must be greater than 0");
        }
        this.client = Objects.requireNonNull(client);
        this.defaultTimeout = defaultTimeout;
        this.branchTimeout = branchTimeout;
        timer.setRemoveOnCancelPolicy(true);
        timer.setKeepAliveTime(1, TimeUnit.MINUTES);
        timer.allowCoreThreadTimeOut(true);
    }

    /**
     * Returns a data source whose connections take part in the calling thread's transaction.
     *
     * @param database the name of the Assent participant that manages the database
     * @param pool an ordinary data source for the same database, usually a connection pool
     */
    public DataSource dataSource(String database, DataSource pool) {
        databases.add(database);
        return new AssentDataSource(this, database, pool);
    }

    /** Allows transactions to enlist XAResources of the resource managers that are registered with this recovery. */
    public void setRecovery(XaRecovery recovery) {
        if (recovery.client != client) {
            throw new IllegalArgumentException("the recovery and the manager must use the same AssentClient");
        }
        this.recovery = recovery;
    }

    /**
     * Sets whether a transaction commits without the cluster if it writes to at most one database, and has no
     * operations, no other XAResource and no chosen id. Such a commit has no outcome that could be looked up. The default
     * is true.
     */
    public void setOnePhase(boolean onePhase) {
        this.onePhase = onePhase;
    }

    /** Sets whether concurrent transactions that have only branches share their votes. The default is true. */
    public void setCombine(boolean combines) {
        this.combines = combines;
    }

    /** Lets a framework replace the SQLException for a new connection or statement after the transaction's timeout. */
    public void setTimeoutException(Function<String, RuntimeException> fromMessage) {
        timeoutException = fromMessage;
    }

    /** Lets a framework wrap the cause of a rollback or of a refused branch, if {@link #retry} would repeat it. */
    public void setTransientException(UnaryOperator<Throwable> fromCause) {
        transientException = fromCause;
    }

    /**
     * Sets whether {@code commit} waits until the databases have applied the outcome, which is the default. If it
     * does not wait, a read that follows may not see the transaction yet, and a mixed outcome is not reported.
     */
    public void setWaitForDatabases(boolean wait) {
        waitsForDatabases = wait;
    }

    /**
     * Sets the round-trip time from the gateway to a participant from which {@code commit} sends its request while that
     * database is still preparing. This saves one round trip. Zero means always, and a very long time means never. The
     * default is null, which lets the gateway decide.
     */
    public void setOverlapThreshold(Duration roundTrip) {
        if (roundTrip != null && roundTrip.isNegative()) {
            throw new IllegalArgumentException("the threshold must not be negative");
        }
        overlapThreshold = roundTrip;
    }

    /**
     * Runs the work in a new transaction, commits that, and returns the work's result. After a deadlock, a serialization
     * failure, a lock timeout, a lost connection, or a temporary refusal or abort, it runs the work again. It resolves an
     * unknown outcome first, so at most one attempt commits. It gives up when the client's timeout has passed since the
     * first failure. If the thread already has a transaction, the work runs once as a part of it, and its exception marks
     * that transaction for rollback.
     *
     * @throws Exception that of the last attempt's work, or of its {@link #commit}
     */
    public <T> T retry(Callable<T> work) throws Exception {
        AssentTransaction outer = current();
        if (outer == null) {
            return retries.run(null, work);
        }
        try {
            return work.call();
        } catch (Exception | Error e) {
            outer.markForRollback(e);
            throw e;
        }
    }

    /**
     * Does the same as {@link #retry(Callable)} under an idempotency key.
     *
     * @throws IllegalArgumentException if the key ends with a reserved suffix, such as {@code ~attempt-2}
     * @throws AlreadyCommittedException if another call has committed under this key
     * @throws NotSupportedException if the thread already has a transaction, unless that is a test's
     */
    public <T> T retry(String id, Callable<T> work) throws Exception {
        Objects.requireNonNull(id);
        AssentTransaction outer = current();
        return outer != null && outer.rehearsal != null ? outer.rehearsal.run(id, work) : retries.run(id, work);
    }

    /** Returns the operations on keys and the events that commit together with the current transaction. */
    public Operations operations() {
        return required().operations();
    }

    /**
     * Returns a test for the current transaction, which you can call after it has ended. The test is true if the
     * transaction has committed, and all its databases and services have confirmed that the commit is visible.
     */
    public BooleanSupplier confirmation() {
        return required()::isConfirmed;
    }

    /** Sets the idempotency key of the current transaction. If the key has committed or is cancelled, commit rolls back. */
    public void setTransactionId(String id) {
        required().setId(Objects.requireNonNull(id));
    }

    /**
     * Declares that the current transaction wraps a test. The code under test can then use several ids in it,
     * each of them once. If the test commits after all, it does so under the last id. Until it ends, no other
     * transaction in the process can commit a write.
     *
     * @param refusal returns the exception with which {@link #setTransactionId} refuses a used id, in place of the commit
     */
    public void setTransactionForTest(Function<RollbackException, RuntimeException> refusal) {
        required().rehearse(new Rehearsal(required(), Objects.requireNonNull(refusal)));
    }

    /**
     * Sets the isolation level of the current transaction in each database.
     *
     * @param level one of the levels that {@link java.sql.Connection} defines
     * @throws IllegalStateException if the transaction has already obtained a connection
     */
    public void setTransactionIsolation(int level) {
        required().setIsolation(Isolation.of(level));
    }

    /**
     * Declares that the current transaction only reads. Its connections become read-only.
     *
     * @throws IllegalStateException if the transaction has already obtained a connection
     */
    public void setTransactionReadOnly() {
        required().setReadOnly();
    }

    /**
     * Lets code inside the current transaction end a local transaction in which it has only read, as it can under a
     * framework's manager for a single database. Otherwise every such call fails the transaction.
     *
     * @param isSuspendedIn whether a local transaction manager has suspended the transaction in a data source
     */
    public void allowLocalTransactions(Predicate<AssentDataSource> isSuspendedIn) {
        required().isSuspendedIn = Objects.requireNonNull(isSuspendedIn);
    }

    /**
     * Sets a savepoint in the current transaction.
     *
     * @throws java.sql.SQLFeatureNotSupportedException if the transaction has an XAResource or a Synchronization
     */
    public TransactionSavepoint setSavepoint() throws SQLException {
        return required().setSavepoint();
    }

    /** Returns whether the current transaction has no database, operation, XAResource or chosen id so far. */
    public boolean isTransactionEmpty() {
        return required().isEmpty();
    }

    /** Returns whether an error or a timeout, and not only {@link #setRollbackOnly}, has doomed the transaction. */
    public boolean hasTransactionFailed() {
        AssentTransaction transaction = current();
        return transaction != null && !transaction.acceptsWork();
    }

    @Override
    public void begin() throws NotSupportedException {
        begin(null);
    }

    /** The lessons are null unless this is an attempt of {@link #retry}. */
    AssentTransaction begin(Retries.Lessons lessons) throws NotSupportedException {
        if (Blocks.RUNNING.get() != null) {
            NotSupportedException refusal = new NotSupportedException("the thread already has a transaction; join it,"
                    + " or suspend it first, as Spring's propagation REQUIRES_NEW does");
            Blocks.RUNNING.get().refuse(refusal);
            throw refusal;
        }
        AssentTransaction transaction =
                new AssentTransaction(this, Objects.requireNonNullElse(threadTimeout.get(), defaultTimeout), lessons);
        Blocks.RUNNING.set(transaction);
        transaction.watchdog.start();
        return transaction;
    }

    @Override
    public void commit()
            throws RollbackException, HeuristicMixedException, HeuristicRollbackException, SystemException {
        required().commit();
    }

    @Override
    public void rollback() throws SystemException {
        required().rollback();
    }

    @Override
    public int getStatus() {
        AssentTransaction transaction = current();
        return transaction == null ? Status.STATUS_NO_TRANSACTION : transaction.getStatus();
    }

    @Override
    public Transaction getTransaction() {
        return current();
    }

    @Override
    public void setRollbackOnly() {
        required().setRollbackOnly();
    }

    @Override
    public void setTransactionTimeout(int seconds) throws SystemException {
        if (seconds < 0) {
            throw new SystemException("the timeout must not be negative");
        }
        threadTimeout.set(seconds == 0 ? null : Duration.ofSeconds(seconds));
    }

    @Override
    public Transaction suspend() {
        return current() == null ? null : associate(null);
    }

    @Override
    public void resume(Transaction transaction) throws InvalidTransactionException {
        if (current() != null || transaction != null && Blocks.RUNNING.get() != null) {
            throw new IllegalStateException("the thread already has a transaction");
        }
        if (transaction instanceof AssentTransaction own && own.manager == this && !own.isCompleted()) {
            associate(own);
        } else if (transaction != null) {
            throw new InvalidTransactionException("the transaction has completed, or belongs to another manager");
        }
    }

    @Override
    public Object getTransactionKey() {
        AssentTransaction transaction = current();
        return transaction == null ? null : transaction.key();
    }

    @Override
    public void putResource(Object key, Object value) {
        required().values.put(Objects.requireNonNull(key), value);
    }

    @Override
    public Object getResource(Object key) {
        return required().values.get(Objects.requireNonNull(key));
    }

    @Override
    public void registerInterposedSynchronization(Synchronization synchronization) {
        required().registerInterposed(synchronization);
    }

    @Override
    public int getTransactionStatus() {
        return getStatus();
    }

    @Override
    public boolean getRollbackOnly() {
        return required().getStatus() == Status.STATUS_MARKED_ROLLBACK;
    }

    AssentTransaction current() {
        return Blocks.RUNNING.get() instanceof AssentTransaction transaction && transaction.manager == this
                ? transaction : null;
    }

    /** Only {@link #retry} raises the isolation level, so a framework would repeat a lost lock in vain. */
    Throwable markIfTransient(Throwable cause) {
        boolean needsLevel = cause instanceof AssentException abort && abort.reason().equals(Failures.LOCK_NOT_KEPT);
        return transientException != null && !needsLevel && Failures.isTransient(cause)
                ? transientException.apply(cause) : cause;
    }

    /** Replaces the thread's transaction, and returns the previous one. */
    static AssentTransaction associate(AssentTransaction transaction) {
        AssentTransaction previous = (AssentTransaction) Blocks.RUNNING.get();
        Blocks.RUNNING.set(transaction);
        return previous;
    }

    /** Runs a task later on a thread of its own, so that a blocked task does not delay the others. */
    Future<?> schedule(Runnable task, Duration delay) {
        if (tick.isDone()) {
            // A task that becomes the earliest one wakes the timer's thread, which every transaction would pay for.
            tick = timer.schedule(() -> { }, 1, TimeUnit.SECONDS);
        }
        return timer.schedule(() -> background.execute(task), delay.toMillis(), TimeUnit.MILLISECONDS);
    }

    private AssentTransaction required() {
        AssentTransaction transaction = current();
        if (transaction == null) {
            throw new IllegalStateException("the thread has no transaction");
        }
        return transaction;
    }

    private Thread daemon(Runnable task) {
        Thread thread = new Thread(task, "assent-jta");
        thread.setDaemon(true);
        return thread;
    }
}
