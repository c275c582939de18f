package assent.spring;

import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.RollbackException;
import java.util.List;
import org.hibernate.Session;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Makes a persistence unit behave as it does under JpaTransactionManager. Under JTA alone, Spring would close the entity
 * manager before the commit, so that a listener could not load lazily, and would not flush one that it has not seen used.
 */
final class PersistenceUnit {
    /** Distinguishes a transaction's own entity manager from one that is open for a whole web request. */
    private static final class OwnHolder extends EntityManagerHolder {
        OwnHolder(EntityManager entities) {
            super(entities);
        }
    }

    private final LocalContainerEntityManagerFactoryBean bean;

    PersistenceUnit(LocalContainerEntityManagerFactoryBean bean) {
        this.bean = bean;
    }

    /** Joins the thread's entity manager to a new transaction, or opens one and adds its closing to the cleanups. */
    void join(boolean readOnly, List<Runnable> cleanups) {
        EntityManagerFactory factory = bean.getObject();
        if (!bean.getNativeEntityManagerFactory().isOpen()) {
            return;
        }
        // An OwnHolder is still bound if this transaction begins in a callback after another one.
        Object previous = TransactionSynchronizationManager.getResource(factory);
        if (previous == null || previous instanceof OwnHolder) {
            EntityManager entities = bean.createNativeEntityManager(null);
            cleanups.add(() -> {
                bind(factory, previous);
                EntityManagerFactoryUtils.closeEntityManager(entities);
            });
            if (readOnly && entities instanceof Session session) {
                session.setDefaultReadOnly(true);
            }
            bind(factory, new OwnHolder(entities));
        }
        EntityManagerFactoryUtils.getTransactionalEntityManager(factory);
    }

    private static void bind(EntityManagerFactory factory, Object holder) {
        TransactionSynchronizationManager.unbindResourceIfPossible(factory);
        if (holder != null) {
            TransactionSynchronizationManager.bindResource(factory, holder);
        }
    }

    /** Translates an error from the flush before a commit. */
    RuntimeException translate(RuntimeException error) {
        RuntimeException translated = bean.translateExceptionIfPossible(error);
        return translated != null ? translated
                : new TransactionSystemException("the transaction was rolled back", new RollbackException(error));
    }
}
