package assent.spring;

import assent.client.Snapshot;
import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.CacheStoreMode;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.RollbackException;
import java.util.List;
import java.util.function.Consumer;
import org.hibernate.Session;
import org.springframework.core.InfrastructureProxy;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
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

    boolean isBehind(EntityManagerFactory factory) {
        return factory instanceof EntityManagerFactoryInfo info
                && info.getNativeEntityManagerFactory() == bean.getNativeEntityManagerFactory();
    }

    /** A provider for tenants may lead to any database. */
    boolean reads(Snapshot snapshot) {
        return HibernateEnlister.hasTenants(bean) || Routes.reaches(bean.getDataSource(), snapshot);
    }

    void hideLoadedEntities(Consumer<Runnable> atClose) {
        hideLoadedEntities(bean.getObject(), atClose);
    }

    /** Replaces an entity manager that is open for a whole web request, until the end of a snapshot. */
    static void hideLoadedEntities(EntityManagerFactory factory, Consumer<Runnable> atClose) {
        if (TransactionSynchronizationManager.hasResource(factory)) {
            EntityManager entities = factory.createEntityManager();
            bypassCache(entities);
            Object previous = Bindings.replace(factory, new EntityManagerHolder(entities));
            atClose.accept(() -> {
                Bindings.replace(factory, previous);
                EntityManagerFactoryUtils.closeEntityManager(entities);
            });
        }
    }

    /** The shared cache has other values than a snapshot, and must not receive the snapshot's. */
    static void bypassCache(EntityManager entities) {
        entities.setProperty("jakarta.persistence.cache.storeMode", CacheStoreMode.BYPASS);
        entities.setProperty("jakarta.persistence.cache.retrieveMode", CacheRetrieveMode.BYPASS);
    }

    /** Joins the thread's entity manager to a new transaction, or opens one and adds its closing to the cleanups. */
    void join(boolean readOnly, List<Runnable> cleanups) {
        // Spring would otherwise unwrap the watched factory for each of the calls below.
        EntityManagerFactory factory = (EntityManagerFactory) ((InfrastructureProxy) bean.getObject()).getWrappedObject();
        if (!bean.getNativeEntityManagerFactory().isOpen()) {
            return;
        }
        // An OwnHolder is still bound if this transaction begins in a callback after another one.
        Object previous = TransactionSynchronizationManager.getResource(factory);
        if (previous == null || previous instanceof OwnHolder) {
            EntityManager entities = bean.createNativeEntityManager(null);
            cleanups.add(() -> {
                Bindings.replace(factory, previous);
                EntityManagerFactoryUtils.closeEntityManager(entities);
            });
            if (readOnly && entities instanceof Session session) {
                session.setDefaultReadOnly(true);
            }
            Bindings.replace(factory, new OwnHolder(entities));
        }
        EntityManagerFactoryUtils.getTransactionalEntityManager(factory);
    }

    /** Translates an error from the flush before a commit. */
    RuntimeException translate(RuntimeException error) {
        RuntimeException translated = bean.translateExceptionIfPossible(error);
        return translated != null ? translated
                : new TransactionSystemException("the transaction was rolled back", new RollbackException(error));
    }
}
