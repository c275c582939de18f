package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.EntityTransaction;
import jakarta.persistence.Query;
import jakarta.persistence.SynchronizationType;
import jakarta.transaction.Status;
import java.io.Serializable;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import org.hibernate.SessionBuilder;
import org.hibernate.SessionEventListener;
import org.hibernate.SessionFactory;
import org.hibernate.StatelessSessionBuilder;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.InfrastructureProxy;
import org.springframework.orm.jpa.AbstractEntityManagerFactoryBean;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Watches a session or an entity manager of the application's own. Without JTA, it would be independent of Spring's
 * transaction until it calls joinTransaction(). With JTA, Hibernate always joins it, and ignores its own begin() and
 * commit(). It may therefore read in Spring's transaction, but may write only where both would store the same.
 */
@SuppressWarnings("serial")
final class OwnEntityManager implements SessionEventListener {
    private static final String REFUSAL = "an entity manager or a session that the application has created cannot commit"
            + " separately inside a transaction; use the injected one in a method with the propagation REQUIRES_NEW, or"
            + " call joinTransaction() instead of getTransaction() to commit together";
    private static final Set<String> OPENS = Set.of("createEntityManager", "openSession", "openStatelessSession", "open");
    /** Outside a transaction, these calls fail or store nothing, so their caller relies on Spring's. */
    private static final Set<String> NEEDS_TRANSACTION =
            Set.of("joinTransaction", "persist", "remove", "flush", "executeUpdate");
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
            Object result = manager == null ? forward(self, target, method, arguments) : call(self, target, method, arguments);
            // Spring Data unwraps to EntityManagerFactory until it has no proxy, so that call must make progress.
            return result == target && arguments != null && arguments[0] == SessionFactory.class ? self : result;
        }

        /** Calls the factory or one of its builders, and watches the session that this opens. */
        @SuppressWarnings("unchecked")
        private Object call(Object self, Object callee, Method method, Object[] arguments) throws Throwable {
            Class<?> takes = callee == target && method.getParameterCount() == 1 ? method.getParameterTypes()[0] : null;
            if (takes == Function.class) {
                Function<Object, Object> work = (Function<Object, Object>) arguments[0];
                arguments[0] = (Function<Object, Object>) session -> lend(session, method, work);
            } else if (takes == Consumer.class) {
                Consumer<Object> work = (Consumer<Object>) arguments[0];
                arguments[0] = (Consumer<Object>) session -> lend(session, method, watched -> {
                    work.accept(watched);
                    return null;
                });
            }
            Object result = forward(self, callee, method, arguments);
            if (result instanceof SessionBuilder || result instanceof StatelessSessionBuilder) {
                return wrap((builder, next, given) -> call(builder, result, next, given), ClassUtils.getAllInterfaces(result));
            }
            return OPENS.contains(method.getName()) && (arguments == null || !(arguments[0] instanceof SynchronizationType))
                    ? new OwnEntityManager(manager, target, result).proxy : result;
        }

        /** Runs the callback of a method such as inSession() or inTransaction(). */
        private Object lend(Object session, Method method, Function<Object, Object> work) {
            OwnEntityManager own = new OwnEntityManager(manager, target, session);
            if (method.getName().endsWith("Transaction")) {
                own.enclosing = own.springTransaction();
            }
            Object result = work.apply(own.proxy);
            own.beforeOwnCommit();
            return result;
        }
    }

    private final AssentTransactionManager manager;
    private final EntityManagerFactory factory;
    /** An entity manager or a stateless session. */
    private final Object target;
    private final Object proxy;
    /** Whether Spring has bound it to a thread, and so manages its transactions. */
    private boolean wasBound;
    /** The transaction of Spring's that it has asked for, or null. */
    private Object joined;
    /** The transaction of Spring's in which its own is open, or null. */
    private Object enclosing;

    private OwnEntityManager(AssentTransactionManager manager, EntityManagerFactory factory, Object target) {
        this.manager = manager;
        this.factory = factory;
        this.target = target;
        this.proxy = watchCalls(target);
        Object session = target instanceof EntityManager entities ? entities.getDelegate() : target;
        ((SharedSessionContractImplementor) session).getEventListenerManager().addListener(this);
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
        return user == null || user.mayWrite() ? connection : new WriteGuard(user::mayWrite, REFUSAL).around(connection);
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

    private boolean mayWrite() {
        Object current = isSprings() ? null : springTransaction();
        return current == null || current != enclosing && current == joined;
    }

    /** The callee is the session or one of its queries. */
    private Object watchCalls(Object callee) {
        return wrap((self, method, arguments) -> {
            if (isSprings()) {
                return forward(self, callee, method, arguments);
            } else if (NEEDS_TRANSACTION.contains(method.getName()) && enclosing != springTransaction()) {
                joined = springTransaction();
            }
            Object result = forward(self, callee, method, arguments);
            if (method.getName().equals("beginTransaction")) {
                enclosing = springTransaction();
            } else if (result instanceof Query && method.getReturnType().isInterface() && !mayWrite()) {
                return result == callee ? self : watchCalls(result);
            }
            return result instanceof EntityTransaction own ? watch(own) : result;
        }, ClassUtils.getAllInterfaces(callee));
    }

    /** The flush brings the refusal forward, because the enclosing transaction may roll back without one. */
    private void beforeOwnCommit() {
        if (enclosing != null && enclosing == springTransaction()) {
            if (target instanceof EntityManager entities) {
                entities.flush();
            }
            enclosing = null;
        }
    }

    private Object watch(EntityTransaction own) {
        return wrap((self, method, arguments) -> {
            if (method.getName().equals("begin")) {
                enclosing = springTransaction();
            } else if (method.getName().equals("commit")) {
                beforeOwnCommit();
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
