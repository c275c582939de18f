package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.transaction.RollbackException;
import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import jakarta.transaction.SystemException;
import jakarta.transaction.Transaction;
import jakarta.transaction.TransactionManager;
import jakarta.transaction.UserTransaction;
import org.hibernate.engine.transaction.jta.platform.spi.JtaPlatform;
import org.hibernate.engine.transaction.jta.platform.spi.JtaPlatformException;

/** Gives Hibernate access to Assent's manager. Spring Boot has such a class, but its name depends on the version. */
final class HibernatePlatform implements JtaPlatform {
    private static final long serialVersionUID = 1;

    private final transient AssentTransactionManager manager;

    HibernatePlatform(AssentTransactionManager manager) {
        this.manager = manager;
    }

    @Override
    public TransactionManager retrieveTransactionManager() {
        return manager;
    }

    @Override
    public UserTransaction retrieveUserTransaction() {
        return manager;
    }

    @Override
    public Object getTransactionIdentifier(Transaction transaction) {
        return transaction;
    }

    @Override
    public boolean canRegisterSynchronization() {
        return manager.getStatus() == Status.STATUS_ACTIVE;
    }

    @Override
    public void registerSynchronization(Synchronization synchronization) {
        try {
            manager.getTransaction().registerSynchronization(synchronization);
        } catch (RollbackException | SystemException e) {
            throw new JtaPlatformException("cannot join the transaction", e);
        }
    }

    @Override
    public int getCurrentStatus() {
        return manager.getStatus();
    }
}
