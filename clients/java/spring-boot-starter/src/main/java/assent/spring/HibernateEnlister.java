package assent.spring;

import assent.client.Snapshot;
import assent.jta.AssentTransactionManager;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.transaction.Status;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.Map;
import javax.sql.DataSource;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.engine.jdbc.connections.spi.ConnectionProvider;
import org.hibernate.engine.jdbc.connections.spi.MultiTenantConnectionProvider;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.transaction.jta.platform.spi.JtaPlatform;
import org.hibernate.jpa.HibernatePersistenceProvider;
import org.hibernate.resource.transaction.spi.TransactionCoordinatorBuilder;
import org.hibernate.service.Service;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.BeanUtils;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.JpaVendorAdapter;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Switches a Hibernate persistence unit to JTA, without which nothing would flush it. Hibernate then never commits or
 * rolls back a connection, so each connection that it obtains in a transaction must be one of Assent's.
 */
final class HibernateEnlister {
    private static final String TENANTS = "hibernate.multi_tenant_connection_provider";

    /** Marks a wrapper whose results this class sees. */
    public interface Observed {
    }

    private interface Listener {
        /** Returns the result for the caller. */
        Object returned(Method method, Object[] arguments, Object result) throws SQLException;
    }

    private final class CheckedSource extends DelegatingDataSource implements Observed {
        CheckedSource(DataSource target) {
            super(target);
        }

        @Override
        public Connection getConnection() throws SQLException {
            return check(super.getConnection());
        }

        @Override
        public Connection getConnection(String user, String password) throws SQLException {
            return check(super.getConnection(user, password));
        }
    }

    private final AssentTransactionManager manager;
    private final PersistenceUnit unit;
    private final String name;

    HibernateEnlister(AssentTransactionManager manager, PersistenceUnit unit, String name) {
        this.manager = manager;
        this.unit = unit;
        this.name = name;
    }

    /** A unit that names no provider here gets it from persistence.xml. The check at the start then applies. */
    static boolean isHibernate(LocalContainerEntityManagerFactoryBean factory) {
        Object provider = factory.getPersistenceProvider() != null || factory.getJpaVendorAdapter() == null
                ? factory.getPersistenceProvider() : factory.getJpaVendorAdapter().getPersistenceProvider();
        return provider == null || provider instanceof HibernatePersistenceProvider
                || factory.getJpaVendorAdapter() instanceof HibernateJpaVendorAdapter;
    }

    static boolean isHibernate(EntityManagerFactory factory) {
        return (factory instanceof EntityManagerFactoryInfo info ? info.getNativeEntityManagerFactory() : factory)
                instanceof SessionFactory;
    }

    static boolean hasTenants(LocalContainerEntityManagerFactoryBean factory) {
        return factory.getJpaPropertyMap().get(TENANTS) != null;
    }

    /** The map has the data source from which a transaction takes the connections of a router. */
    void enlist(LocalContainerEntityManagerFactoryBean factory, Map<DataSource, DataSource> routes) {
        Map<String, Object> properties = factory.getJpaPropertyMap();
        properties.put("hibernate.transaction.jta.platform", new HibernatePlatform(manager));
        properties.put("hibernate.jta.prefer_user_transaction", "true");
        properties.put("hibernate.transaction.coordinator_class", "jta");
        properties.put("jakarta.persistence.transactionType", "JTA");
        properties.putIfAbsent("hibernate.connection.handling_mode", "DELAYED_ACQUISITION_AND_RELEASE_AFTER_STATEMENT");
        DataSource source = factory.getDataSource();
        if (source != null) {
            factory.setJtaDataSource(source);
            properties.put("jakarta.persistence.jtaDataSource", new CheckedSource(routes.getOrDefault(source, source)));
        }
        if (hasTenants(factory)) {
            Object provider = properties.get(TENANTS) instanceof String type
                    ? ClassUtils.resolveClassName(type, factory.getBeanClassLoader()) : properties.get(TENANTS);
            Object tenants = provider instanceof Class<?> type ? BeanUtils.instantiateClass(type) : provider;
            properties.put(TENANTS, observe(tenants,
                    (method, arguments, result) -> result instanceof Connection connection ? check(connection) : result,
                    ClassUtils.getAllInterfaces(tenants)));
        }
        if (factory.getJpaVendorAdapter() != null) {
            factory.setJpaVendorAdapter((JpaVendorAdapter) observe(factory.getJpaVendorAdapter(),
                    (method, arguments, result) -> {
                        if (method.getName().equals("postProcessEntityManager") && isInSnapshot()) {
                            PersistenceUnit.bypassCache((EntityManager) arguments[0]);
                        }
                        return result;
                    }, JpaVendorAdapter.class));
        }
    }

    private static Object observe(Object target, Listener listener, Class<?>... types) {
        InvocationHandler calls = (self, method, arguments) -> {
            if (method.getName().equals("equals")) {
                return self == arguments[0];
            } else if (method.getName().equals("supportsAggressiveRelease")) {
                return true; // After the transaction, a provider could no longer undo its switch to a tenant's schema.
            }
            Object result = AopUtils.invokeJoinpointUsingReflection(target, method, arguments);
            return listener.returned(method, arguments, result);
        };
        Class<?>[] marked = Arrays.copyOf(types, types.length + 1);
        marked[types.length] = Observed.class;
        return Proxy.newProxyInstance(ClassUtils.getDefaultClassLoader(), marked, calls);
    }

    private boolean isInSnapshot() {
        return Snapshot.current().filter(unit::reads).isPresent();
    }

    /** A read-only transaction may use a replica that is not Assent's. */
    private Connection check(Connection connection) throws SQLException {
        if (!Routes.claim(connection)
                && (manager.getStatus() != Status.STATUS_NO_TRANSACTION
                        && !TransactionSynchronizationManager.isCurrentTransactionReadOnly() || isInSnapshot())) {
            connection.close();
            throw Routes.strayConnection("the persistence unit " + name);
        }
        return OwnEntityManager.guard(connection);
    }

    private static <T extends Service> T service(EntityManagerFactory factory, Class<T> type) {
        return factory.unwrap(SessionFactoryImplementor.class).getServiceRegistry().getService(type);
    }

    static boolean usesManager(EntityManagerFactory factory, AssentTransactionManager manager) {
        return service(factory, TransactionCoordinatorBuilder.class).isJta()
                && service(factory, JtaPlatform.class).retrieveTransactionManager() == manager;
    }

    /** Returns false if the unit obtains its connections where this class does not see them. */
    static boolean checksConnections(EntityManagerFactory factory) {
        Object tenants = service(factory, MultiTenantConnectionProvider.class);
        if (tenants != null) {
            return tenants instanceof Observed;
        }
        ConnectionProvider provider = service(factory, ConnectionProvider.class);
        return provider.isUnwrappableAs(DataSource.class) && provider.unwrap(DataSource.class) instanceof Observed;
    }

    static boolean mayHaveChanges(EntityManager entities) {
        return !(entities.getDelegate() instanceof Session session) || session.isDirty();
    }
}
