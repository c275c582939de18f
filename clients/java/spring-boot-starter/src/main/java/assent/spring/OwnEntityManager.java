package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.EntityTransaction;
import jakarta.persistence.SynchronizationType;
import jakarta.transaction.Status;
import java.io.Serializable;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Set;
import java.util.regex.Pattern;
import org.hibernate.Session;
import org.hibernate.SessionEventListener;
import org.hibernate.SessionFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.InfrastructureProxy;
import org.springframework.orm.jpa.AbstractEntityManagerFactoryBean;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Watches an entity manager that the application has created. Without JTA, it would be independent of Spring's
 * transaction until it calls joinTransaction(). With JTA, Hibernate always joins it, and ignores its own begin() and
 * commit(). It may therefore read in Spring's transaction, but may write only where both would store the same.
 */
@SuppressWarnings("serial")
final class OwnEntityManager implements SessionEventListener {
    private static final Pattern QUERY = Pattern.compile("(?is)(?:[\\s(]|/\\*.*?\\*/)*+"
            + "(?:SELECT\\b|WITH\\b(?!.*\\b(?:INSERT|DELETE|MERGE|(?<!FOR )UPDATE)\\b))");
    private static final Set<String> TAKES_SQL = Set.of("prepareStatement", "prepareCall", "createStatement");
    private static final Set<String> OPENS = Set.of("createEntityManager", "openSession");
    /** The entity manager for which Hibernate is obtaining a connection. */
    private static final ThreadLocal<OwnEntityManager> CONNECTING = new ThreadLocal<>();

    /** A shared entity manager is serialized with its factory, and then needs no watch. */
    private static final class Factory implements InvocationHandler, Serializable {
        private final EntityManagerFactory target;
        private final transient AssentTransactionManager manager;

        Factory(EntityManagerFactory target, AssentTransactionManager manager) {
            this.target = target;
            this.manager = manager;
        }

        @Override
        public Object invoke(Object self, Method method, Object[] arguments) throws Throwable {
            if (method.getDeclaringClass() == InfrastructureProxy.class) {
                return target;
            }
            Object result = forward(self, target, method, arguments);
            if (manager != null && result instanceof EntityManager entities && OPENS.contains(method.getName())
                    && (arguments == null || !(arguments[0] instanceof SynchronizationType))) {
                return new OwnEntityManager(manager, target, entities).proxy;
            }
            // Spring Data unwraps to EntityManagerFactory until it has no proxy, so that call must make progress.
            return result == target && arguments != null && arguments[0] == SessionFactory.class ? self : result;
        }
    }

    private final AssentTransactionManager manager;
    private final EntityManagerFactory factory;
    private final EntityManager target;
    private final Object proxy;
    /** Whether Spring has bound it to a thread, and so manages its transactions. */
    private boolean wasBound;
    /** The transaction of Spring's in which it has called joinTransaction(), or null. */
    private Object joined;
    /** The transaction of Spring's in which its own is open, or null. */
    private Object enclosing;

    private OwnEntityManager(AssentTransactionManager manager, EntityManagerFactory factory, EntityManager target) {
        this.manager = manager;
        this.factory = factory;
        this.target = target;
        this.proxy = wrap(this::onEntityManager, ClassUtils.getAllInterfaces(target));
        target.unwrap(Session.class).addEventListeners(this);
    }

    /**
     * Replaces the bean's factory by one whose entity managers are watched. A post-processor could replace it only for
     * injection, and not for callers of getObject().
     */
    static void watchAll(AbstractEntityManagerFactoryBean bean, AssentTransactionManager manager) {
        EntityManagerFactory original = bean.getObject();
        Set<Class<?>> types = ClassUtils.getAllInterfacesAsSet(original);
        types.add(InfrastructureProxy.class); // Spring then binds the same resources for both factories.
        Object watched = wrap(new Factory(original, manager), ClassUtils.toClassArray(types));
        Field field = ReflectionUtils.findField(bean.getClass(), "entityManagerFactory", EntityManagerFactory.class);
        if (field != null && field.trySetAccessible()) {
            ReflectionUtils.setField(field, bean, watched);
        }
        if (bean.getObject() != watched) {
            throw new IllegalStateException("cannot watch the entity managers of " + bean.getClass().getName()
                    + "; use a version of Spring Boot that the starter supports, and do not override getObject()");
        }
    }

    /** Returns the connection that Hibernate gets in place of this one. */
    static Connection guard(Connection connection) {
        OwnEntityManager user = CONNECTING.get();
        return user == null || user.mayWrite() ? connection : (Connection) wrap((self, method, arguments) -> {
            if (TAKES_SQL.contains(method.getName()) && !user.mayWrite()
                    && !(arguments != null && arguments[0] instanceof String sql && QUERY.matcher(sql).lookingAt())) {
                throw new SQLException("an entity manager that the application has created cannot commit separately"
                        + " inside a transaction; use the injected one in a method with the propagation REQUIRES_NEW,"
                        + " or call joinTransaction() instead of getTransaction() to commit together", "25000");
            }
            return forward(self, connection, method, arguments);
        }, Connection.class);
    }

    private static Object wrap(InvocationHandler calls, Class<?>... types) {
        return Proxy.newProxyInstance(ClassUtils.getDefaultClassLoader(), types, calls);
    }

    private static Object forward(Object self, Object target, Method method, Object[] arguments) throws Throwable {
        return method.getName().equals("equals") ? self == arguments[0]
                : AopUtils.invokeJoinpointUsingReflection(target, method, arguments);
    }

    /** Returns an object that identifies the thread's transaction if Spring has begun it, and otherwise null. */
    private Object springTransaction() {
        return manager.getStatus() == Status.STATUS_NO_TRANSACTION ? null : manager.getResource(BoundConnections.class);
    }

    private boolean isSprings() {
        wasBound = wasBound || TransactionSynchronizationManager.getResource(factory) instanceof EntityManagerHolder holder
                && holder.getEntityManager() == proxy;
        return wasBound;
    }

    /** Without the one-phase setting, the application can rely on JTA's rule that every entity manager joins. */
    private boolean mayWrite() {
        Object current = isSprings() ? null : springTransaction();
        return current == null || current != enclosing && (current == joined || !manager.isOnePhase());
    }

    private Object onEntityManager(Object self, Method method, Object[] arguments) throws Throwable {
        Object result = forward(self, target, method, arguments);
        if (isSprings()) {
            return result;
        }
        switch (method.getName()) {
            case "joinTransaction" -> joined = springTransaction();
            case "beginTransaction" -> enclosing = springTransaction();
            default -> { }
        }
        return result instanceof EntityTransaction own ? watch(own) : result;
    }

    /** The flush brings the refusal forward, because the enclosing transaction may roll back without one. */
    private Object watch(EntityTransaction own) {
        return wrap((self, method, arguments) -> {
            if (method.getName().equals("begin")) {
                enclosing = springTransaction();
            } else if (method.getName().equals("commit") && enclosing != null && enclosing == springTransaction()) {
                target.flush();
                enclosing = null;
            }
            return forward(self, own, method, arguments);
        }, ClassUtils.getAllInterfaces(own));
    }

    @Override
    public void jdbcConnectionAcquisitionStart() {
        CONNECTING.set(this);
    }

    @Override
    public void jdbcConnectionAcquisitionEnd() {
        CONNECTING.remove();
    }
}
