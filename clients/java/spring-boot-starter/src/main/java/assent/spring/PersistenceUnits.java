package assent.spring;

import assent.client.Snapshot;
import assent.jta.AssentTransactionManager;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Accounts for every persistence unit. A unit either takes part in transactions, or stays outside them, or stops the
 * start. Nothing flushes a unit that stays outside, so a transaction that leaves changes in one rolls back.
 */
final class PersistenceUnits implements Persistence, BeanPostProcessor, SmartInitializingSingleton {
    private static final boolean HAS_HIBERNATE =
            ClassUtils.isPresent("org.hibernate.Session", PersistenceUnits.class.getClassLoader());

    private final ListableBeanFactory beans;
    private final Map<Object, PersistenceUnit> starting = new ConcurrentHashMap<>();
    private final List<PersistenceUnit> enlisted = new CopyOnWriteArrayList<>();
    private final Map<String, EntityManagerFactory> outside = new ConcurrentHashMap<>();
    private final Map<String, EntityManagerFactory> enlistedByApplication = new ConcurrentHashMap<>();

    PersistenceUnits(ListableBeanFactory beans) {
        this.beans = beans;
    }

    /** Only a connection shows where a provider for tenants leads. Its unit may also belong to a local manager. */
    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (HAS_HIBERNATE && bean instanceof LocalContainerEntityManagerFactoryBean factory
                && HibernateEnlister.isHibernate(factory)
                && (Routes.reachesAssent(factory.getDataSource()) || factory.getDataSource() == null
                        && HibernateEnlister.hasTenants(factory) && !ManagerCheck.hasOtherManagers(beans))) {
            PersistenceUnit unit = new PersistenceUnit(factory);
            new HibernateEnlister(beans.getBean(AssentTransactionManager.class), unit, name)
                    .enlist(factory, beans.getBean(DataSourceEnlister.class).enlisted);
            starting.put(bean, unit);
        }
        return bean;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof LocalContainerEntityManagerFactoryBean factory && starting.containsKey(bean)) {
            OwnEntityManager.watchAll(factory, beans.getBean(AssentTransactionManager.class));
            enlisted.add(starting.remove(bean));
        }
        return bean;
    }

    @Override
    public void afterSingletonsInstantiated() {
        beans.getBeansOfType(EntityManagerFactory.class).forEach(this::check);
    }

    private void check(String name, EntityManagerFactory factory) {
        AssentTransactionManager manager = beans.getBean(AssentTransactionManager.class);
        boolean isHibernate = HAS_HIBERNATE && HibernateEnlister.isHibernate(factory);
        boolean joins = isHibernate ? HibernateEnlister.usesManager(factory, manager)
                : ManagerCheck.holdsInTransaction(manager, () -> {
                    try (EntityManager entities = factory.createEntityManager()) {
                        return entities.isJoinedToTransaction();
                    }
                });
        DataSource source = dataSource(factory);
        String unit = "the persistence unit " + name;
        if (enlisted.stream().anyMatch(each -> each.isBehind(factory))) {
            if (!isHibernate || !joins || !HibernateEnlister.checksConnections(factory)) {
                throw new IllegalStateException(unit + " has not accepted the settings with which it would take part in"
                        + " transactions; let Hibernate take its connections from the unit's data source, or from a"
                        + " provider in the property hibernate.multi_tenant_connection_provider");
            }
        } else if (joins && source != null && !ManagerCheck.takesPart(manager, source)) {
            throw new IllegalStateException(unit + " uses JTA, but its data source does not take part in transactions,"
                    + " so a rollback would not undo its writes; name the data source in assent.data-sources, or define"
                    + " the unit without JTA and give it a JpaTransactionManager");
        } else if (joins) {
            enlistedByApplication.put(name, factory);
        } else if (!ManagerCheck.hasOtherManagers(beans) && (Routes.reachesAssent(source)
                || beans.getBeanProvider(EntityManagerFactory.class).getIfUnique() == factory)) {
            throw new IllegalStateException(unit + " would have no transaction manager, so its changes would be lost; "
                    + remedy(factory));
        } else {
            outside.put(name, factory);
        }
        if (joins) {
            requireNoLocalManager(unit, factory);
        }
    }

    /** In a unit that uses JTA, such a manager would silently ignore REQUIRES_NEW and NOT_SUPPORTED. */
    private void requireNoLocalManager(String unit, EntityManagerFactory factory) {
        beans.getBeansOfType(PlatformTransactionManager.class).forEach((name, other) -> {
            if (other instanceof ResourceTransactionManager local && local.getResourceFactory() == factory) {
                throw new IllegalStateException(unit + " uses Assent's transactions, which the manager " + name
                        + " cannot control; remove that bean and all references to its name");
            }
        });
    }

    private static DataSource dataSource(EntityManagerFactory factory) {
        return factory instanceof EntityManagerFactoryInfo info ? info.getDataSource()
                : factory.getProperties().get("hibernate.connection.datasource") instanceof DataSource source
                        ? source : null;
    }

    private static String remedy(EntityManagerFactory factory) {
        return (HAS_HIBERNATE && HibernateEnlister.isHibernate(factory)
                ? "define it as a LocalContainerEntityManagerFactoryBean on a data source in assent.data-sources"
                : "configure its provider for JTA with the AssentTransactionManager bean")
                + ", or " + ManagerCheck.OWN_MANAGER;
    }

    @Override
    public DataSource dataSourceOf(Object resource) {
        return resource instanceof EntityManagerFactory factory ? dataSource(factory) : null;
    }

    @Override
    public boolean hasEnlistedUnits() {
        return !enlisted.isEmpty();
    }

    @Override
    public void join(boolean readOnly, List<Runnable> cleanups) {
        enlisted.forEach(unit -> unit.join(readOnly, cleanups));
    }

    @Override
    public void watchForLostChanges(Consumer<RuntimeException> handler) {
        if (outside.isEmpty()) {
            return;
        }
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            /** Spring closes the entity managers in the next step. */
            @Override
            public int getOrder() {
                return EntityManagerFactoryUtils.ENTITY_MANAGER_SYNCHRONIZATION_ORDER - 1;
            }

            @Override
            public void beforeCompletion() {
                try {
                    outside.forEach(PersistenceUnits::requireNoChanges);
                } catch (RuntimeException e) {
                    handler.accept(e);
                }
            }
        });
    }

    /** JPA has no method that tells whether there are changes, so with another provider any use counts. */
    private static void requireNoChanges(String name, EntityManagerFactory factory) {
        if (TransactionSynchronizationManager.getResource(factory) instanceof EntityManagerHolder holder
                && holder.isSynchronizedWithTransaction() && !holder.getEntityManager().getTransaction().isActive()
                && (!HAS_HIBERNATE || HibernateEnlister.mayHaveChanges(holder.getEntityManager()))) {
            throw new InvalidDataAccessApiUsageException("the transaction was rolled back, because the persistence unit "
                    + name + " does not take part in it and would lose its changes; " + remedy(factory));
        }
    }

    @Override
    public RuntimeException translate(RuntimeException error) {
        return enlisted.isEmpty() ? null : enlisted.get(0).translate(error);
    }

    @Override
    public void begun(Snapshot snapshot, Consumer<Runnable> atClose) {
        enlisted.stream().filter(unit -> unit.reads(snapshot)).forEach(unit -> unit.hideLoadedEntities(atClose));
        for (Map<String, EntityManagerFactory> others : List.of(outside, enlistedByApplication)) {
            others.forEach((name, factory) -> {
                DataSource source = dataSource(factory);
                if (Routes.reaches(source, snapshot)) {
                    PersistenceUnit.hideLoadedEntities(factory, atClose);
                } else if (source != null && snapshot.sources().containsValue(source)) {
                    refuseReads(name, factory, atClose);
                }
            });
        }
    }

    private static void refuseReads(String name, EntityManagerFactory factory, Consumer<Runnable> atClose) {
        Class<?> type = factory instanceof EntityManagerFactoryInfo info && info.getEntityManagerInterface() != null
                ? info.getEntityManagerInterface() : EntityManager.class;
        InvocationHandler refusal = (self, method, arguments) -> {
            throw new IllegalStateException("the persistence unit " + name + " cannot read at the snapshot's point;"
                    + " name its data source in assent.data-sources");
        };
        Object refusing = Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, refusal);
        Object previous = Bindings.replace(factory, new EntityManagerHolder((EntityManager) refusing));
        atClose.accept(() -> Bindings.replace(factory, previous));
    }
}
