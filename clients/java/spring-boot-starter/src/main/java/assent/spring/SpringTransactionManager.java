package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.transaction.NotSupportedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.SystemException;
import jakarta.transaction.UserTransaction;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionTimedOutException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.jta.JtaTransactionObject;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Passes on the attributes of a transaction that Jakarta Transactions cannot express. With the one-phase setting, it
 * also has the savepoints, exceptions and persistence contexts of Spring's managers for a single database.
 */
class SpringTransactionManager extends JtaTransactionManager {
    private static final long serialVersionUID = 1;

    private final transient AssentTransactionManager manager;
    private final transient Iterable<PersistenceUnit> units;

    SpringTransactionManager(AssentTransactionManager manager, Iterable<PersistenceUnit> units) {
        super(manager, manager);
        this.manager = manager;
        this.units = units;
        if (manager.isOnePhase()) {
            manager.setTimeoutException(TransactionTimedOutException::new);
        }
    }

    @Override
    protected JtaTransactionObject doGetJtaTransaction(UserTransaction transaction) {
        return manager.isOnePhase() ? new SpringTransaction(manager) : super.doGetJtaTransaction(transaction);
    }

    @Override
    protected boolean useSavepointForNestedTransaction() {
        return manager.isOnePhase();
    }

    /** A nested transaction that is marked must return to its savepoint. Only a commit reports a failure's cause. */
    @Override
    protected boolean shouldCommitOnGlobalRollbackOnly() {
        return !manager.isOnePhase() || manager.hasTransactionFailed();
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
    }

    @Override
    protected void prepareSynchronization(DefaultTransactionStatus status, TransactionDefinition definition) {
        super.prepareSynchronization(status, definition);
        if (status.isNewTransaction() && status.isNewSynchronization()
                && status.getTransaction() instanceof SpringTransaction transaction) {
            try {
                for (PersistenceUnit unit : units) {
                    unit.join(definition.isReadOnly(), transaction.cleanups);
                }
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
        boolean translates = manager.isOnePhase() && !status.isGlobalRollbackOnly();
        try {
            super.doCommit(status);
        } catch (UnexpectedRollbackException e) {
            RuntimeException translated = translates && e.getCause() instanceof RollbackException rollback
                    ? CommitErrors.translate(rollback.getCause(), units) : null;
            throw translated == null ? e : translated;
        }
    }

    @Override
    protected void doCleanupAfterCompletion(Object transaction) {
        super.doCleanupAfterCompletion(transaction);
        if (transaction instanceof SpringTransaction own) {
            own.cleanups.forEach(Runnable::run);
        }
    }
}
