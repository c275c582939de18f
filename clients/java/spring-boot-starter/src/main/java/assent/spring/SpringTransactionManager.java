package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.transaction.InvalidTransactionException;
import jakarta.transaction.NotSupportedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.SystemException;
import jakarta.transaction.UserTransaction;
import java.util.Map;
import javax.sql.DataSource;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionTimedOutException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.jta.JtaTransactionObject;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Passes on the attributes of a transaction that Jakarta Transactions cannot express. It also has the savepoints,
 * exceptions and persistence contexts of Spring's managers for a single database.
 */
class SpringTransactionManager extends JtaTransactionManager {
    private static final long serialVersionUID = 1;

    private record Suspended(Object transaction, Runnable rebinding) {
    }

    private final transient AssentTransactionManager manager;
    private final transient Map<DataSource, DataSource> sources;
    private final transient Persistence persistence;
    private transient volatile Runnable atBegin = () -> { };

    SpringTransactionManager(AssentTransactionManager manager, Map<DataSource, DataSource> sources,
            Persistence persistence) {
        super(manager, manager);
        this.manager = manager;
        this.sources = sources;
        this.persistence = persistence;
        manager.setTransientException(TemporaryFailureException::new);
        manager.setTimeoutException(TransactionTimedOutException::new);
    }

    /** Sets an action for each new transaction. It can register synchronizations. */
    void atBegin(Runnable action) {
        atBegin = action;
    }

    @Override
    protected JtaTransactionObject doGetJtaTransaction(UserTransaction transaction) {
        return new SpringTransaction(manager);
    }

    @Override
    protected boolean useSavepointForNestedTransaction() {
        return true;
    }

    /**
     * Spring's manager for JPA runs the callbacks before a commit even in a marked transaction, and that for JDBC does
     * not. Only a commit reports a failure's cause.
     */
    @Override
    protected boolean shouldCommitOnGlobalRollbackOnly() {
        return persistence.hasEnlistedUnits() || manager.hasTransactionFailed();
    }

    @Override
    protected void doJtaBegin(JtaTransactionObject transaction, TransactionDefinition definition)
            throws NotSupportedException, SystemException {
        super.doJtaBegin(transaction, definition);
        if (definition.getIsolationLevel() != TransactionDefinition.ISOLATION_DEFAULT) {
            manager.setTransactionIsolation(definition.getIsolationLevel());
        }
        if (definition.isReadOnly()) {
            manager.setTransactionReadOnly();
        }
        if (definition.getClass().getName().startsWith("org.springframework.test.")) {
            manager.setTransactionForTest(rollback -> new UnexpectedRollbackException(rollback.getMessage(), rollback));
        }
        if (Routes.HAS_JDBC) {
            BoundConnections connections = new BoundConnections(manager, sources,
                    definition.getPropagationBehavior() == TransactionDefinition.PROPAGATION_REQUIRES_NEW);
            ((SpringTransaction) transaction).connections = connections;
            manager.putResource(BoundConnections.class, connections);
            manager.allowLocalTransactions(connections::isSuspendedIn);
            connections.bind();
        }
    }

    @Override
    protected Object doJtaSuspend(JtaTransactionObject transaction) throws SystemException {
        Runnable rebinding = Routes.HAS_JDBC
                && manager.getResource(BoundConnections.class) instanceof BoundConnections bound
                ? bound.suspend() : () -> { };
        return new Suspended(super.doJtaSuspend(transaction), rebinding);
    }

    @Override
    protected void doJtaResume(JtaTransactionObject transaction, Object suspended)
            throws InvalidTransactionException, SystemException {
        ((Suspended) suspended).rebinding.run();
        super.doJtaResume(transaction, ((Suspended) suspended).transaction);
    }

    @Override
    protected void prepareSynchronization(DefaultTransactionStatus status, TransactionDefinition definition) {
        if (!status.isNewTransaction() && status.hasTransaction()) {
            ((SpringTransaction) status.getTransaction()).requireJoinable();
        }
        super.prepareSynchronization(status, definition);
        if (status.isNewTransaction() && status.isNewSynchronization()
                && status.getTransaction() instanceof SpringTransaction transaction) {
            try {
                persistence.join(definition.isReadOnly(), transaction.cleanups);
                if (!definition.isReadOnly()) {
                    persistence.watchForLostChanges(error -> transaction.refusal = error);
                }
                atBegin.run();
            } catch (RuntimeException | Error e) {
                // Spring resumes a suspended transaction by itself, so its own rollback cannot be used here.
                TransactionSynchronizationManager.clear();
                doRollback(status);
                doCleanupAfterCompletion(transaction);
                throw e;
            }
        }
    }

    @Override
    protected void doCommit(DefaultTransactionStatus status) {
        SpringTransaction transaction = beginEnd(status.getTransaction());
        if (transaction.refusal != null) {
            throw transaction.refusal; // Spring then rolls back.
        }
        boolean translates = !status.isGlobalRollbackOnly();
        try {
            super.doCommit(status);
        } catch (UnexpectedRollbackException e) {
            RuntimeException translated = translates && e.getCause() instanceof RollbackException rollback
                    ? CommitErrors.translate(rollback.getCause(), persistence) : null;
            throw translated == null ? e : translated;
        }
    }

    @Override
    protected void doRollback(DefaultTransactionStatus status) {
        beginEnd(status.getTransaction());
        super.doRollback(status);
    }

    /** The callbacks of JTA run inside the commit or rollback, and obtain their connections anew. */
    private static SpringTransaction beginEnd(Object own) {
        SpringTransaction transaction = (SpringTransaction) own;
        transaction.ended = true;
        if (transaction.connections != null) {
            transaction.connections.release();
        }
        return transaction;
    }

    /**
     * If a callback before the commit throws a TransactionException, Spring neither commits nor rolls back. The thread's
     * later transactions would then join this one, and never commit.
     */
    @Override
    protected void doCleanupAfterCompletion(Object own) {
        SpringTransaction transaction = (SpringTransaction) own;
        if (!transaction.ended) {
            beginEnd(transaction);
            try {
                manager.rollback();
            } catch (SystemException | IllegalStateException e) {
                logger.error("cannot roll back after a callback has failed", e);
            }
        }
        super.doCleanupAfterCompletion(transaction);
        transaction.cleanups.forEach(Runnable::run);
    }
}
