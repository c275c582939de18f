package assent.spring;

import assent.jta.AssentTransactionManager;
import assent.jta.TransactionSavepoint;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.ArrayList;
import java.util.List;
import org.springframework.transaction.CannotCreateTransactionException;
import org.springframework.transaction.NestedTransactionNotSupportedException;
import org.springframework.transaction.SavepointManager;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.jta.JtaTransactionObject;

/** Spring's view of the thread's transaction, with savepoints. */
final class SpringTransaction extends JtaTransactionObject implements SavepointManager {
    /** These run after all callbacks of the transaction. */
    final List<Runnable> cleanups = new ArrayList<>();
    private final AssentTransactionManager manager;

    SpringTransaction(AssentTransactionManager manager) {
        super(manager);
        this.manager = manager;
    }

    @Override
    public Object createSavepoint() {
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
