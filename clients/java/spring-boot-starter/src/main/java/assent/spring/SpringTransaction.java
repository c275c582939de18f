package assent.spring;

import assent.jta.AssentTransactionManager;
import assent.jta.TransactionSavepoint;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.ArrayList;
import java.util.List;
import org.springframework.transaction.CannotCreateTransactionException;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.NestedTransactionNotSupportedException;
import org.springframework.transaction.SavepointManager;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.jta.JtaTransactionObject;

/** Spring's view of the thread's transaction. */
final class SpringTransaction extends JtaTransactionObject implements SavepointManager {
    /** These run after all callbacks of the transaction. */
    final List<Runnable> cleanups = new ArrayList<>();
    /** This is null without Spring JDBC, and for a method that joins an existing transaction. */
    BoundConnections connections;
    /** Whether Spring has asked for the commit or the rollback. */
    boolean ended;
    /** The reason for which the transaction must not commit, or null. */
    RuntimeException refusal;
    private final AssentTransactionManager manager;

    SpringTransaction(AssentTransactionManager manager) {
        super(manager);
        this.manager = manager;
    }

    /** The work would belong to the local manager's scope in one database, and to this transaction in the others. */
    void requireJoinable() {
        if (Routes.HAS_JDBC && manager.getResource(BoundConnections.class) instanceof BoundConnections bound
                && bound.isPartlySuspended()) {
            throw new IllegalTransactionStateException("cannot join a transaction that another transaction manager has"
                    + " suspended; use Assent's manager for both, or the propagation REQUIRES_NEW");
        }
    }

    @Override
    public Object createSavepoint() {
        requireJoinable();
        try {
            return manager.setSavepoint();
        } catch (SQLFeatureNotSupportedException e) {
            throw new NestedTransactionNotSupportedException("cannot begin a nested transaction: " + e.getMessage(), e);
        } catch (SQLException e) {
            throw new CannotCreateTransactionException("cannot set a savepoint", e);
        }
    }

    @Override
    public void rollbackToSavepoint(Object savepoint) {
        try {
            ((TransactionSavepoint) savepoint).rollback();
        } catch (SQLException e) {
            throw new TransactionSystemException("cannot roll back to the savepoint", e);
        }
    }

    @Override
    public void releaseSavepoint(Object savepoint) {
        try {
            ((TransactionSavepoint) savepoint).release();
        } catch (SQLException e) {
            throw new TransactionSystemException("cannot release the savepoint", e);
        }
    }
}
