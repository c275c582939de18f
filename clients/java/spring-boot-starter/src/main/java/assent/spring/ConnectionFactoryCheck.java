package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.jms.ConnectionFactory;
import org.messaginghub.pooled.jms.JmsPoolXAConnectionFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.util.ClassUtils;

/** Rejects a configuration in which a rollback would silently leave messages sent or consumed. */
final class ConnectionFactoryCheck implements SmartInitializingSingleton {
    private static final boolean HAS_POOL = ClassUtils.isPresent(
            "org.messaginghub.pooled.jms.JmsPoolXAConnectionFactory", ConnectionFactoryCheck.class.getClassLoader());

    /** Spring Boot offers this bean next to the enlisted one, for messages that must not wait for a commit. */
    private static final String NON_XA_BEAN = "nonXaJmsConnectionFactory";

    private final ListableBeanFactory beans;

    ConnectionFactoryCheck(ListableBeanFactory beans) {
        this.beans = beans;
    }

    /** This also creates lazy factories, so that recovery does not wait for the first message. */
    @Override
    public void afterSingletonsInstantiated() {
        AssentProperties.Jms settings = beans.getBean(AssentProperties.class).jms();
        for (String name : beans.getBeanNamesForType(ConnectionFactory.class)) {
            if (!name.equals(NON_XA_BEAN) && !settings.excludedConnectionFactories().contains(name)
                    && !isEnlisted(beans.getBean(name))) {
                throw new IllegalStateException("the JMS connection factory " + name + " would not take part in"
                        + " transactions; " + remedy(settings)
                        + ", or add it to assent.jms.excluded-connection-factories");
            }
        }
    }

    private boolean isEnlisted(Object factory) {
        return HAS_POOL && factory instanceof JmsPoolXAConnectionFactory pool
                && pool.getTransactionManager() instanceof AssentTransactionManager;
    }

    private static String remedy(AssentProperties.Jms settings) {
        if (!HAS_POOL) {
            return "add the dependency org.messaginghub:pooled-jms and set assent.jms.recovery-prefix";
        }
        return settings.recoveryPrefix() == null ? "set assent.jms.recovery-prefix"
                : "create it with the XAConnectionFactoryWrapper bean";
    }
}
