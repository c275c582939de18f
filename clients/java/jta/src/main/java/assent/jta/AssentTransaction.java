package assent.jta;

import static jakarta.transaction.Status.STATUS_ACTIVE;
import static jakarta.transaction.Status.STATUS_MARKED_ROLLBACK;

import assent.client.AbortedException;
import assent.client.AssentException;
import assent.client.Blocks;
import assent.client.MixedException;
import assent.client.Operations;
import assent.client.RefusedException;
import assent.client.Reports;
import assent.client.UnknownException;
import assent.jta.ResourceBranch.Outcome;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.HeuristicRollbackException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.Synchronization;
import jakarta.transaction.SystemException;
import jakarta.transaction.Transaction;
import java.lang.System.Logger.Level;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLTransactionRollbackException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Predicate;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;

/**
 * One transaction. The move to REQUESTED is the point of no return: until then any failure rolls back every branch,
 * and afterwards only Assent decides what happens to them, or the one database that has written.
 */
final class AssentTransaction implements Transaction, Blocks.Running {
    static final String EARLIER_MIXED = "a part of an earlier transaction with this id may not have committed";
    private static final AtomicInteger OPEN_TESTS = new AtomicInteger();

    final AssentTransactionManager manager;
    final Map<Object, Object> values = Collections.synchronizedMap(new HashMap<>());
    final Retries.Lessons lessons;
    final Savepoints savepoints = new Savepoints(this);
    final List<TransactionSavepoint> nested = new ArrayList<>();
    final Watchdog watchdog;
    final Operations operations = new Operations();
    final DatabaseBranches databases = new DatabaseBranches(this);
    /** This is null unless a framework allows local transactions. */
    volatile Predicate<AssentDataSource> isSuspendedIn;
    /** This is null unless the transaction wraps a test. */
    volatile Rehearsal rehearsal;
    /** If this is null, each connection keeps the level of its pool. */
    volatile Isolation isolation;
    volatile boolean readOnly;
    /** This is null unless the application has chosen an id. */
    volatile String chosenId;
    volatile ChosenId lookup;
    /** The id of the commit request, which is fixed when the prepare begins. It stays null in a direct commit. */
    volatile String finalId;
    private final List<Synchronization> synchronizations = new CopyOnWriteArrayList<>();
    private final List<Synchronization> interposed = new CopyOnWriteArrayList<>();
    private final ResourceBranches resources;
    private final Duration limit;
    private final boolean isRetried;
    private volatile State state = State.OPEN;
    private volatile boolean rollbackOnly;
    private volatile Throwable rollbackCause;
    /** This is set once the gateway has chosen this transaction as the victim of a deadlock. */
    private volatile SQLException deadlock;
    private volatile boolean interrupted;
    private volatile boolean unconfirmed;
    private UUID key;
    /** The application's operations, and those that the manager adds for the commit request. */
    private Operations request;
    private Thread completingThread;

    AssentTransaction(AssentTransactionManager manager, Duration limit, Retries.Lessons lessons) {
        this.manager = manager;
        this.isRetried = lessons != null;
        this.lessons = isRetried ? lessons : new Retries.Lessons();
        this.resources = new ResourceBranches(manager, this::key);
        this.limit = limit;
        this.watchdog = new Watchdog(this, limit);
    }

    /** Changes the state, and returns true. A transaction that is marked for rollback can move only to an answer. */
    private synchronized boolean move(State next) {
        if (rollbackOnly && next.precedes(State.COMMITTED)) {
            return false;
        } else if (!Rules.BLOCK_STATES.get(state.word).contains(next.word)) {
            throw new IllegalStateException("a transaction cannot move from " + state.word + " to " + next.word);
        }
        operations.seal();
        state = next;
        return true;
    }

    @Override
    public int getStatus() {
        State now = state;
        return rollbackOnly && now.precedes(State.REQUESTED) ? STATUS_MARKED_ROLLBACK : now.status;
    }

    /** Most transactions never need their key, and random numbers take time. */
    synchronized UUID key() {
        if (key == null) {
            key = BranchId.newTransaction();
        }
        return key;
    }

    boolean isCompleted() {
        return State.REQUESTED.precedes(state);
    }

    boolean isConfirmed() {
        return state == State.COMMITTED && !unconfirmed;
    }

    Operations operations() {
        requireOpen();
        return operations;
    }

    void setIsolation(Isolation level) {
        requireNoConnection("the isolation level");
        isolation = level;
    }

    void setReadOnly() {
        requireNoConnection("the read-only mode");
        readOnly = true;
    }

    private void requireNoConnection(String setting) {
        requireOpen();
        if (!databases.all.isEmpty()) {
            throw new IllegalStateException("set " + setting + " before the transaction obtains a connection");
        }
    }

    boolean hasOnlyDatabases() {
        return chosenId == null && operations.isEmpty() && resources.isEmpty();
    }

    boolean isEmpty() {
        return hasOnlyDatabases() && databases.all.isEmpty();
    }

    boolean supportsSavepoints() {
        return resources.isEmpty() && synchronizations.isEmpty() && interposed.isEmpty();
    }

    TransactionSavepoint setSavepoint() throws SQLException {
        if (!supportsSavepoints()) {
            throw new SQLFeatureNotSupportedException(TransactionSavepoint.UNSUPPORTED);
        } else if (getStatus() != STATUS_ACTIVE) {
            throw inactive();
        }
        TransactionSavepoint savepoint = new TransactionSavepoint(this);
        for (DatabaseBranch branch : databases.all) {
            savepoint.setIn(branch);
        }
        nested.add(savepoint);
        return savepoint;
    }

    /** Revokes the application's own mark, but not one that a failure has caused. */
    synchronized void clearRollbackOnly() {
        rollbackOnly &= !acceptsWork();
    }

    synchronized boolean acceptsWork() {
        return state == State.OPEN && (!rollbackOnly || rollbackCause == null && completingThread == null);
    }

    void rehearse(Rehearsal test) {
        OPEN_TESTS.addAndGet(rehearsal == null ? 1 : 0);
        rehearsal = test;
    }

    /** The commit reports an obstacle. A test looks its last id up only if it commits its transaction after all. */
    void setId(String id) {
        requireOpen();
        ChosenId.checked(id);
        if (rehearsal != null) {
            rehearsal.setId(id);
        }
        lookup = rehearsal == null ? ChosenId.lookUp(manager, id) : null;
        chosenId = id;
    }

    @Override
    public void setRollbackOnly() {
        if (rehearsal != null && getStatus() == STATUS_ACTIVE) {
            rehearsal.noteRollback();
        }
        if (!markForRollback(null)) {
            throw new IllegalStateException("the transaction is committing or has completed");
        }
    }

    @Override
    public synchronized boolean refuse(Exception refusal) {
        return state == State.OPEN && markForRollback(refusal);
    }

    /** Returns false if it is too late. */
    synchronized boolean markForRollback(Throwable cause) {
        if (!state.precedes(State.REQUESTED)) {
            return false;
        }
        rollbackCause = rollbackCause == null ? cause : rollbackCause;
        rollbackOnly = true;
        return true;
    }

    @Override
    public synchronized void registerSynchronization(Synchronization synchronization) throws RollbackException {
        requireOpen();
        requireNotMarked();
        synchronizations.add(Objects.requireNonNull(synchronization));
    }

    synchronized void registerInterposed(Synchronization synchronization) {
        requireOpen();
        interposed.add(Objects.requireNonNull(synchronization));
    }

    @Override
    public boolean enlistResource(XAResource resource) throws RollbackException, SystemException {
        requireOpen();
        requireNotMarked();
        try {
            resources.enlist(resource, limit.plus(manager.branchTimeout));
            return true;
        } catch (SystemException | XAException | RuntimeException e) {
            SystemException refusal =
                    failure(SystemException::new, "cannot enlist " + resource.getClass().getName(), e);
            markForRollback(refusal);
            throw refusal;
        }
    }

    @Override
    public boolean delistResource(XAResource resource, int flag) throws SystemException {
        requireOpen();
        if (flag == XAResource.TMFAIL) {
            markForRollback(null);
        }
        try {
            return resources.delist(resource, flag);
        } catch (XAException | RuntimeException e) {
            markForRollback(e);
            throw failure(SystemException::new, "cannot delist " + resource.getClass().getName(), e);
        }
    }

    /** Returns a connection to this transaction's branch in a data source, and begins the branch on first use. */
    Connection connect(AssentDataSource source) throws SQLException {
        reportTimeout();
        for (DatabaseBranch branch : databases.all) {
            if (branch.source == source) {
                branch.requireUsable();
                return branch.newHandle();
            }
        }
        if (!acceptsWork()) {
            throw inactive();
        }
        try {
            DatabaseBranch branch = new DatabaseBranch(this, source);
            if (branch.session == null) {
                return branch.connection;
            }
            add(branch);
            for (TransactionSavepoint savepoint : nested) {
                savepoint.setIn(branch);
            }
            return branch.newHandle();
        } catch (SQLException | RuntimeException | Error e) {
            markForRollback(e);
            throw e;
        }
    }

    private void add(DatabaseBranch branch) throws SQLException {
        synchronized (this) {
            if (acceptsWork()) {
                databases.all.add(branch);
                return;
            }
        }
        branch.rollback();
        throw inactive();
    }

    /** Throws the framework's exception, if there is one and the transaction has timed out. */
    void reportTimeout() {
        if (hasTimedOut() && manager.timeoutException != null) {
            throw manager.timeoutException.apply(rollbackCause.getMessage());
        }
    }

    boolean hasTimedOut() {
        return rollbackCause instanceof TimeoutException;
    }

    /** Returns the error to throw for a failed statement, which the end of a deadlock may have cancelled. */
    SQLException explain(SQLException error, Session session) {
        return deadlock == null ? error : session.deadlock(deadlock.getMessage());
    }

    SQLException inactive() {
        if (deadlock != null) {
            return new SQLTransactionRollbackException(deadlock.getMessage(), deadlock.getSQLState(),
                    deadlock.getErrorCode());
        }
        return new SQLException("the transaction is no longer active" + because(rollbackCause), "25000", rollbackCause);
    }

    @Override
    public void commit()
            throws RollbackException, HeuristicMixedException, HeuristicRollbackException, SystemException {
        AssentTransaction outer = beginCompletion();
        try {
            if (!prepare()) {
                reportRollback(rollbackBranches(), rollbackCause);
            } else if (finalId != null) {
                decide();
            } else {
                commitInOnePhase();
            }
        } finally {
            databases.finishReaders(state == State.COMMITTED);
            endCompletion(outer);
        }
    }

    @Override
    public void rollback() throws SystemException {
        AssentTransaction outer = beginCompletion();
        try {
            if (!rollbackBranches()) {
                throw new SystemException("the rollback is incomplete: a part of the transaction may have committed");
            }
            move(State.FAILED);
        } finally {
            endCompletion(outer);
        }
    }

    /** Returns whether the transaction has passed the point of no return. Branches may still be preparing. */
    private boolean prepare() {
        try {
            beforeCompletion();
            if (move(State.ENDING)) {
                requireCommittable();
                if (databases.chooseWriters()) {
                    prepareBranches();
                }
            }
        } catch (Exception | Error e) {
            markForRollback(e);
        }
        return move(State.REQUESTED);
    }

    private void requireCommittable() throws Exception {
        savepoints.requireWhole();
        if (rehearsal == null && OPEN_TESTS.get() > 0 && (!hasOnlyDatabases() || databases.hasEntered())
                && !Handle.isForSequence()) {
            throw new SQLException("a test's transaction is open, and its rollback would not undo this one; join that"
                    + " transaction, or test REQUIRES_NEW and other threads in a test that has none", "25001");
        }
        lookup = lookup == null && chosenId != null ? ChosenId.lookUp(manager, chosenId) : lookup;
        if (lookup != null && lookup.obstacleFor(this) instanceof Exception obstacle) {
            throw obstacle;
        }
    }

    private void prepareBranches() throws SQLException, XAException, InterruptedException {
        finalId = chosenId == null ? resources.newId() : lookup.attempt().id();
        request = operations.copy();
        manager.client.blocks().admit(finalId, request);
        databases.preflight(request);
        if (move(State.PREPARING)) {
            resources.prepare(request);
            // If an overlapped prepare failed, it would use up a chosen id as aborted.
            databases.prepareWriters(chosenId == null && !lessons.awaitsPrepares);
        }
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedException("the thread was interrupted");
        }
    }

    private void commitInOnePhase() throws RollbackException, HeuristicMixedException, SystemException {
        SQLException refusal;
        try {
            refusal = databases.writers.isEmpty() ? null : databases.writers.get(0).commit();
        } catch (SQLException | RuntimeException e) {
            throw failure(SystemException::new, "the outcome of the transaction is unknown", e);
        }
        if (refusal != null) {
            reportRollback(rollbackBranches(), refusal);
        }
        move(State.COMMITTED);
    }

    private void decide()
            throws RollbackException, HeuristicMixedException, HeuristicRollbackException, SystemException {
        MixedException mixed = null;
        try {
            unconfirmed = !submit();
        } catch (SQLException e) {
            reportRollback(resources.rollback() && !databases.outlastRollback(), e);
        } catch (AbortedException | RefusedException e) {
            reportAbort(e);
        } catch (MixedException e) {
            mixed = e;
        } catch (RuntimeException e) {
            throw failure(SystemException::new, "the outcome of the transaction is unknown", e);
        } finally {
            databases.writers.forEach(DatabaseBranch::afterOutcome);
        }
        Set<Outcome> outcomes = resources.commit();
        if (mixed != null) {
            outcomes.add(databases.writers.size() == 1 ? Outcome.ROLLED_BACK : Outcome.DAMAGED);
        }
        if (!operations.isEmpty() || mixed == null && !databases.writers.isEmpty()) {
            outcomes.add(Outcome.COMMITTED);
        }
        if (outcomes.equals(Set.of(Outcome.ROLLED_BACK))) {
            move(State.FAILED);
            throw failure(HeuristicRollbackException::new, "every branch was rolled back against the decision", mixed);
        } else if (outcomes.contains(Outcome.ROLLED_BACK) || outcomes.contains(Outcome.DAMAGED)) {
            throw mixed("a part of the transaction may not have committed", mixed);
        }
        move(State.COMMITTED);
    }

    /** Returns whether the commit is confirmed. */
    private boolean submit() throws SQLException {
        long firstNanos = System.nanoTime();
        try {
            return databases.submit(finalId, request, chosenId == null);
        } catch (UnknownException e) {
            if (!isRetried || Thread.currentThread().isInterrupted()) {
                throw e;
            }
            try {
                Duration age = Duration.ofNanos(System.nanoTime() - firstNanos);
                return manager.client.blocks().settle(finalId, request, manager.branchTimeout, age);
            } catch (RefusedException refusal) {
                throw refusal.reason().equals("ID_REUSED") ? refusal : e;
            }
        }
    }

    private void reportAbort(AssentException abort) throws RollbackException, HeuristicMixedException, SystemException {
        boolean leavesToRecovery = abort.isRepeated() && abort instanceof RefusedException;
        Throwable cause = databases.afterAbort(abort); // This comes first, because it does not need the cluster.
        boolean complete = (leavesToRecovery || resources.rollbackIfAborted()) && !databases.outlastRollback();
        if (complete && abort.reason().equals("ID_REUSED")) {
            cause = switch (abort.otherOutcome().orElse("")) {
                case "committed" -> new ChosenId(Blocks.commitOf(abort), null).obstacleFor(this);
                case "aborted" -> Blocks.abort("CONFLICT", "a concurrent call has aborted the id " + finalId);
                case "mixed" -> throw mixed(EARLIER_MIXED, abort);
                default -> throw failure(SystemException::new,
                        "another call has used the id " + finalId + ", and its outcome is unknown", abort);
            };
        }
        reportRollback(complete, cause);
    }

    private void reportRollback(boolean complete, Throwable cause) throws RollbackException, HeuristicMixedException {
        if (!complete || lookup != null && lookup.failure() instanceof MixedException) {
            throw mixed(complete ? EARLIER_MIXED : "a part of the transaction may have committed", cause);
        }
        move(State.FAILED);
        throw failure(RollbackException::new, "the transaction was rolled back",
                manager.markIfTransient(deadlock == null ? cause : deadlock));
    }

    private HeuristicMixedException mixed(String message, Throwable cause) {
        move(State.MIXED);
        return failure(HeuristicMixedException::new, message, cause);
    }

    /** Returns false if a part may have committed. */
    private boolean rollbackBranches() {
        markForRollback(null);
        databases.rollBackAll();
        return resources.rollback() && !databases.outlastRollback();
    }

    /** Returns whether the transaction can still hold up others without a decision, or wait for them. */
    boolean mayWait() {
        if (state == State.REQUESTED) {
            return finalId == null || databases.all.stream().anyMatch(DatabaseBranch::isPreparingInBackground);
        }
        return !isCompleted() && !interrupted;
    }

    List<Reports.Session> describe() {
        return databases.all.stream().map(DatabaseBranch::describe).filter(Objects::nonNull).toList();
    }

    void expire() {
        if (markForRollback(new TimeoutException("the transaction timed out after " + limit.toMillis() + " ms"))) {
            interrupt();
        }
    }

    /** After the point of no return, this can only cancel an overlapped prepare. The gateway's answer then decides. */
    void endDeadlock(String message) {
        DatabaseBranch waiting = databases.all.stream().filter(branch -> branch.session.running != null).findFirst()
                .orElse(databases.all.get(0));
        SQLException error = waiting.session.deadlock(message);
        boolean isMarked;
        synchronized (this) {
            isMarked = markForRollback(error);
            if (isMarked ? rollbackCause == error : waiting.isPreparingInBackground()) {
                deadlock = error;
            }
        }
        if (isMarked) {
            interrupt();
        } else {
            databases.all.forEach(DatabaseBranch::cancelPrepare);
        }
    }

    /**
     * Releases the databases' locks at once. The synchronizations and XAResources are left to the application's
     * thread, because further work on a resource whose branch has ended would commit by itself.
     */
    private void interrupt() {
        interrupted = true;
        databases.all.forEach(DatabaseBranch::interrupt);
    }

    /** A callback may register further callbacks and use further databases, so the lists can grow meanwhile. */
    private void beforeCompletion() {
        int ordinaryDone = 0;
        int interposedDone = 0;
        while (!rollbackOnly) {
            if (ordinaryDone < synchronizations.size()) {
                synchronizations.get(ordinaryDone++).beforeCompletion();
            } else if (interposedDone < interposed.size()) {
                interposed.get(interposedDone++).beforeCompletion();
            } else {
                return;
            }
        }
    }

    /** Associates the transaction with the calling thread, and returns the transaction to restore afterwards. */
    private synchronized AssentTransaction beginCompletion() {
        if (completingThread != null) {
            boolean insideCallback = completingThread == Thread.currentThread() && !isCompleted();
            if (manager.current() == this && !insideCallback) {
                AssentTransactionManager.associate(null);
            }
            throw new IllegalStateException("commit or rollback has already been called for this transaction");
        }
        completingThread = Thread.currentThread();
        AssentTransaction previous = AssentTransactionManager.associate(this);
        return previous == this ? null : previous;
    }

    private void endCompletion(AssentTransaction outer) {
        watchdog.stop();
        OPEN_TESTS.addAndGet(rehearsal == null ? 0 : -1);
        if (!isCompleted()) {
            move(state == State.REQUESTED ? State.UNKNOWN : State.MIXED);
        }
        AssentTransactionManager.associate(null);
        try {
            interposed.forEach(this::afterCompletion);
            synchronizations.forEach(this::afterCompletion);
        } finally {
            AssentTransactionManager.associate(outer);
        }
    }

    private void afterCompletion(Synchronization synchronization) {
        try {
            synchronization.afterCompletion(state.status);
        } catch (RuntimeException | Error e) {
            AssentTransactionManager.LOG.log(Level.WARNING, "afterCompletion failed; the outcome is unchanged", e);
        }
    }

    private void requireOpen() {
        if (state != State.OPEN) {
            throw new IllegalStateException("the transaction is no longer active");
        }
    }

    private void requireNotMarked() throws RollbackException {
        if (rollbackOnly) {
            throw failure(RollbackException::new, "the transaction is marked for rollback", rollbackCause);
        }
    }

    static <T extends Exception> T failure(Function<String, T> type, String message, Throwable cause) {
        T exception = type.apply(message + because(cause));
        exception.initCause(cause);
        return exception;
    }

    private static String because(Throwable cause) {
        if (cause instanceof XAException xa) {
            return ": a resource returned XA error " + xa.errorCode;
        }
        if (cause instanceof SQLException sql
                && Rules.NOTIFY_REJECTION.matcher(sql.getSQLState() + " " + sql.getMessage()).find()) {
            return ": " + sql.getMessage() + "; " + Rules.NOTIFY_ADVICE;
        }
        return cause == null ? "" : ": " + Objects.requireNonNullElse(cause.getMessage(), cause.toString());
    }
}
