package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.transaction.RollbackException;
import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import jakarta.transaction.SystemException;
import jakarta.transaction.Transaction;
import jakarta.transaction.TransactionManager;
import jakarta.transaction.UserTransaction;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import org.hibernate.engine.transaction.jta.platform.spi.JtaPlatform;
import org.hibernate.engine.transaction.jta.platform.spi.JtaPlatformException;
import org.springframework.aop.support.AopUtils;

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

    /**
     * If a query fails in a transaction that is marked for rollback, Hibernate's find() returns null, as if the row did
     * not exist (HHH-12472). This view therefore hides a mark that a failure has caused. The commit still fails.
     */
    @Override
    public UserTransaction retrieveUserTransaction() {
        InvocationHandler calls = (self, method, arguments) -> {
            Object result = AopUtils.invokeJoinpointUsingReflection(manager, method, arguments);
            boolean isMark = method.getName().equals("getStatus") && result.equals(Status.STATUS_MARKED_ROLLBACK);
            return isMark && manager.hasTransactionFailed() ? Integer.valueOf(Status.STATUS_ACTIVE) : result;
        };
        return (UserTransaction) Proxy.newProxyInstance(UserTransaction.class.getClassLoader(),
                new Class<?>[] {UserTransaction.class}, calls);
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
