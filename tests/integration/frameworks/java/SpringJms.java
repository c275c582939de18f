import assent.jta.AssentTransactionManager;
import assent.spring.AssentAutoConfiguration;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.TextMessage;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.apache.activemq.artemis.api.core.ActiveMQNotConnectedException;
import org.apache.activemq.artemis.jms.client.ActiveMQConnection;
import org.messaginghub.pooled.jms.JmsPoolConnection;
import org.springframework.boot.artemis.autoconfigure.ArtemisAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.jms.XAConnectionFactoryWrapper;
import org.springframework.boot.jms.autoconfigure.JmsAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jms.JmsException;
import org.springframework.jms.config.DefaultJmsListenerContainerFactory;
import org.springframework.jms.config.SimpleJmsListenerEndpoint;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the starter with ActiveMQ Artemis. As a program, it is an instance of an application that only recovers. */
final class SpringJms {
    @ImportAutoConfiguration({AssentAutoConfiguration.class, ArtemisAutoConfiguration.class, JmsAutoConfiguration.class})
    static class JmsOnly {
    }

    private final ConfigurableApplicationContext context;
    private final JmsTemplate jms;
    private final JdbcTemplate ledger;
    private final PlatformTransactionManager manager;
    private final TransactionTemplate required;

    SpringJms(ConfigurableApplicationContext context) {
        this.context = context;
        jms = context.getBean(JmsTemplate.class);
        ledger = new JdbcTemplate(context.getBean(DataSource.class));
        manager = context.getBean(PlatformTransactionManager.class);
        required = new TransactionTemplate(manager);
    }

    public static void main(String[] args) throws InterruptedException {
        start(args);
        Thread.currentThread().join();
    }

    private static ConfigurableApplicationContext start(String... options) {
        return new SpringApplicationBuilder(JmsOnly.class).properties("spring.config.name=none",
                "spring.artemis.embedded.enabled=false", "spring.artemis.broker-url=" + System.getenv("BROKER"),
                "logging.level.root=off").run(options);
    }

    /** Writes a row and sends a message. The queue and the row's prefix have the same name. */
    private void send(String queue, String body) {
        ledger.update("INSERT INTO note VALUES (?)", queue + " " + body);
        jms.convertAndSend(queue, body);
    }

    private List<String> messages(String queue) {
        return jms.browse(queue, (session, browser) -> Collections.list((Enumeration<?>) browser
                .getEnumeration()).stream().map(SpringJms::body).sorted().toList());
    }

    private static String body(Object message) {
        try {
            return ((TextMessage) message).getText();
        } catch (JMSException e) {
            throw new IllegalStateException(e);
        }
    }

    private void expect(String queue, String... bodies) throws Exception {
        Checks.equal(messages(queue), List.of(bodies));
        Checks.equal(Bank.query("ledger", "SELECT split_part(id, ' ', 2) FROM note WHERE id LIKE '" + queue
                + " %' ORDER BY 1"), List.of(bodies));
    }

    private void rolledBack(Runnable work) {
        Checks.fails(IllegalStateException.class, "undo", () -> required.executeWithoutResult(status -> {
            work.run();
            throw new IllegalStateException("undo");
        }));
    }

    void run() {
        Checks.check("JMS: JmsTemplate commits and rolls back with a database, and works without a transaction", () -> {
            required.executeWithoutResult(status -> send("basic", "committed"));
            rolledBack(() -> send("basic", "thrown"));
            Checks.fails(UnexpectedRollbackException.class, "", () -> required.executeWithoutResult(status -> {
                send("basic", "aborted");
                context.getBean(AssentTransactionManager.class).operations().checkExists("dc1/none", true);
            }));
            send("basic", "outside");
            expect("basic", "committed", "outside");
        });
        Checks.check("JMS: a received message returns after a rollback, and is gone after a commit", () -> {
            jms.convertAndSend("received", "first");
            rolledBack(() -> Checks.equal(jms.receiveAndConvert("received"), "first"));
            Checks.equal(required.execute(status -> jms.receiveAndConvert("received")), "first");
            jms.convertAndSend("received", "second");
            Checks.equal(jms.receiveAndConvert("received"), "second");
            jms.convertAndSend("received", "third");
            Checks.equal(jms.receiveAndConvert("received"), "third");
        });
        Checks.check("JMS: messages of a suspended transaction stay apart from those of an inner one", this::suspended);
        Checks.check("JMS: twelve concurrent listeners lose no message when they roll back", this::listeners);
        Checks.check("JMS: after a timeout nothing is sent, and the session returns to the pool", this::timeout);
        Checks.check("JMS: a broken connection rolls back, and is replaced", this::brokenConnection);
        Checks.check("JMS: a listener on an excluded factory gets its message again after a failure", this::excluded);
        Checks.check("JMS: a factory that is neither enlisted nor excluded, or a second broker, is refused", () -> {
            Checks.fails(RuntimeException.class, "set assent.jms.recovery-prefix", SpringJms::start);
            Checks.fails(IllegalStateException.class, "only one",
                    () -> context.getBean(XAConnectionFactoryWrapper.class).wrapConnectionFactory(Broker.FACTORY));
        });
    }

    /** See https://github.com/quarkusio/quarkus/issues/25088. */
    private void suspended() throws Exception {
        TransactionTemplate inner = new TransactionTemplate(manager);
        rolledBack(() -> {
            send("suspended", "outer");
            inner.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
            inner.executeWithoutResult(status -> send("suspended", "new"));
            inner.setPropagationBehavior(TransactionDefinition.PROPAGATION_NOT_SUPPORTED);
            inner.executeWithoutResult(status -> send("suspended", "none"));
            send("suspended", "resumed");
        });
        expect("suspended", "new", "none");
    }

    /**
     * See https://github.com/spring-projects/spring-boot/issues/43277 and
     * https://github.com/spring-projects/spring-framework/issues/32191.
     */
    private void listeners() throws Exception {
        Set<String> failed = ConcurrentHashMap.newKeySet();
        SimpleJmsListenerEndpoint endpoint = new SimpleJmsListenerEndpoint();
        endpoint.setDestination("requests");
        endpoint.setConcurrency("12-12");
        endpoint.setMessageListener(message -> {
            send("replies", body(message));
            if (failed.add(body(message))) {
                throw new IllegalStateException("the first delivery fails");
            }
        });
        String[] bodies = IntStream.range(10, 22).mapToObj(Integer::toString).toArray(String[]::new);
        List.of(bodies).forEach(body -> jms.convertAndSend("requests", body));
        DefaultMessageListenerContainer container =
                context.getBean(DefaultJmsListenerContainerFactory.class).createListenerContainer(endpoint);
        container.afterPropertiesSet();
        container.start();
        Checks.eventually(() -> messages("replies").size() >= bodies.length);
        container.shutdown();
        expect("replies", bodies);
        Checks.equal(messages("requests"), List.of());
    }

    private void excluded() throws Exception {
        Semaphore deliveries = new Semaphore(0);
        Semaphore first = new Semaphore(1);
        SimpleJmsListenerEndpoint endpoint = new SimpleJmsListenerEndpoint();
        endpoint.setDestination("excluded");
        endpoint.setMessageListener(message -> {
            deliveries.release();
            if (first.tryAcquire()) {
                throw new IllegalStateException("the first delivery fails");
            }
        });
        jms.convertAndSend("excluded", "once");
        try (ConfigurableApplicationContext other = start("--assent.jms.excluded-connection-factories=jmsConnectionFactory")) {
            DefaultMessageListenerContainer container =
                    other.getBean(DefaultJmsListenerContainerFactory.class).createListenerContainer(endpoint);
            container.afterPropertiesSet();
            container.start();
            deliveries.acquire(2);
            container.shutdown();
        }
    }

    /** See https://github.com/frankframework/frankframework/issues/4508. */
    private void timeout() throws Exception {
        AssentTransactionManager assent = context.getBean(AssentTransactionManager.class);
        TransactionTemplate brief = new TransactionTemplate(manager);
        brief.setTimeout(1);
        Checks.fails(UnexpectedRollbackException.class, "", () -> brief.executeWithoutResult(status -> {
            SpringReports.ignoringErrors(() -> send("late", "before"));
            SpringReports.awaitTimeout(assent);
            SpringReports.ignoringErrors(() -> jms.convertAndSend("late", "after"));
            Checks.fails(JMSException.class, "marked for rollback", () -> {
                try (Connection connection = context.getBean(ConnectionFactory.class).createConnection()) {
                    connection.createSession();
                }
            });
        }));
        expect("late");
        try (JmsPoolConnection pooled = pooledConnection()) {
            Checks.equal(pooled.getNumActiveSessions(), 0);
        }
    }

    /** See https://github.com/atomikos/transactions-essentials/issues/116 for a connection that stayed broken. */
    private void brokenConnection() throws Exception {
        Checks.fails(UnexpectedRollbackException.class, "", () -> required.executeWithoutResult(status -> {
            send("broken", "lost");
            try (JmsPoolConnection pooled = pooledConnection()) {
                ((ActiveMQConnection) pooled.getConnection()).getSessionFactory().getConnection()
                        .fail(new ActiveMQNotConnectedException("injected"));
            } catch (JMSException e) {
                throw new AssertionError(e);
            }
        }));
        // The pool learns of the failure on another thread.
        Checks.eventually(() -> {
            try {
                required.executeWithoutResult(status -> send("broken", "repaired"));
                return true;
            } catch (JmsException | UnexpectedRollbackException e) {
                return false;
            }
        });
        expect("broken", "repaired");
    }

    private JmsPoolConnection pooledConnection() throws JMSException {
        return (JmsPoolConnection) context.getBean(ConnectionFactory.class).createConnection();
    }
}
