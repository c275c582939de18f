package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.transaction.Status;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.ReactiveTransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionSynchronizationUtils;

/**
 * Rejects a transactional method that leaves all of its work to a publisher, which would run after the transaction.
 * A method that does its work first and only returns a publisher is atomic. A future cannot be rejected in this way:
 * its work has already started, so an error would falsely suggest that nothing has committed.
 */
final class DeferredWorkCheck implements BeanPostProcessor, MethodInterceptor {
    private static final Set<String> DEFERRED = Set.of("org.reactivestreams.Publisher", "kotlinx.coroutines.flow.Flow",
            "java.util.concurrent.Flow$Publisher");
    private static final Set<String> CONSTANT = Set.of("reactor.core.Fuseable$ScalarCallable");

    private final ListableBeanFactory beans;

    DeferredWorkCheck(ListableBeanFactory beans) {
        this.beans = beans;
    }

    /** The advisor is the proxy's last, so it runs inside the transaction. */
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof Advised proxy && !proxy.isFrozen() && Stream.of(proxy.getAdvisors())
                .anyMatch(advisor -> advisor.getAdvice() instanceof TransactionInterceptor)) {
            proxy.addAdvisor(new StaticMethodMatcherPointcutAdvisor(this) {
                @Override
                public boolean matches(Method method, Class<?> type) {
                    return isAny(method.getReturnType(), DEFERRED)
                            && expectsTransaction(AopUtils.getMostSpecificMethod(method, type));
                }
            });
        }
        return bean;
    }

    /** An annotation on the class also covers methods that use no database, so it counts only in a reactive program. */
    private boolean expectsTransaction(Method method) {
        return beans.getBeanNamesForType(ReactiveTransactionManager.class).length > 0
                || AnnotatedElementUtils.hasAnnotation(method, Transactional.class)
                || AnnotatedElementUtils.hasAnnotation(method, jakarta.transaction.Transactional.class);
    }

    @Override
    public Object invoke(MethodInvocation invocation) throws Throwable {
        Object result = invocation.proceed();
        AssentTransactionManager manager = beans.getBean(AssentTransactionManager.class);
        if (isPending(result) && manager.getStatus() == Status.STATUS_ACTIVE && manager.isTransactionEmpty()
                && !TransactionSynchronizationManager.isCurrentTransactionReadOnly()) {
            TransactionSynchronizationUtils.triggerFlush();
            if (manager.isTransactionEmpty()) {
                throw new IllegalTransactionStateException(invocation.getMethod().getName() + " leaves its work to a"
                        + " publisher that runs outside the transaction; begin the transaction where the work runs");
            }
        }
        return result;
    }

    private static boolean isPending(Object result) {
        return result != null && isAny(result.getClass(), DEFERRED) && !isAny(result.getClass(), CONSTANT);
    }

    /** The types are compared by name, because their libraries are optional. */
    private static boolean isAny(Class<?> type, Set<String> names) {
        return type != null && (names.contains(type.getName()) || isAny(type.getSuperclass(), names)
                || Stream.of(type.getInterfaces()).anyMatch(each -> isAny(each, names)));
    }
}
