package assent.spring;

import assent.jta.AssentTransactionManager;
import assent.jta.XaRecovery;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.XAConnection;
import jakarta.jms.XAConnectionFactory;
import org.messaginghub.pooled.jms.JmsPoolXAConnectionFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.jms.XAConnectionFactoryWrapper;

/** Pools the sessions of one broker, enlists them in the thread's transaction, and starts their recovery. */
final class JmsEnlister implements XAConnectionFactoryWrapper, SmartInitializingSingleton, AutoCloseable {
    /** Decisions refer to the broker by this name, so it must not change. */
    private static final String RESOURCE_NAME = "jms";

    private final JmsPoolXAConnectionFactory pool = new JmsPoolXAConnectionFactory();
    private final XaRecovery recovery;

    JmsEnlister(AssentTransactionManager manager, XaRecovery recovery) {
        this.recovery = recovery;
        pool.setTransactionManager(manager);
    }

    @Override
    public synchronized ConnectionFactory wrapConnectionFactory(XAConnectionFactory factory) {
        if (pool.getConnectionFactory() != null) {
            throw new IllegalStateException("the starter can enlist only one JMS connection factory; register a second"
                    + " broker with the XaRecovery bean under a name of its own");
        }
        pool.setConnectionFactory(factory);
        recovery.register(RESOURCE_NAME, () -> connect(factory));
        return pool;
    }

    @Override
    public void afterSingletonsInstantiated() {
        recovery.start();
    }

    @Override
    public void close() {
        pool.stop();
    }

    private static XaRecovery.Link connect(XAConnectionFactory factory) throws JMSException {
        XAConnection connection = factory.createXAConnection();
        try {
            return new XaRecovery.Link(connection.createXASession().getXAResource(), connection);
        } catch (JMSException | RuntimeException e) {
            connection.close();
            throw e;
        }
    }
}
