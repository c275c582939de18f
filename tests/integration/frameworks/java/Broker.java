import assent.client.AssentClient;
import assent.client.Level;
import assent.client.Range;
import assent.jta.XaRecovery;
import jakarta.jms.JMSContext;
import jakarta.jms.Message;
import jakarta.jms.XAJMSContext;
import java.time.Duration;
import java.util.Enumeration;
import java.util.List;
import java.util.function.Supplier;
import org.apache.activemq.artemis.core.config.impl.ConfigurationImpl;
import org.apache.activemq.artemis.core.server.ActiveMQServer;
import org.apache.activemq.artemis.core.server.ActiveMQServers;
import org.apache.activemq.artemis.jms.client.ActiveMQXAConnectionFactory;

/** Runs ActiveMQ Artemis at the URL in BROKER, and supplies the recovery for it. */
public final class Broker implements Supplier<XaRecovery> {
    static final ActiveMQXAConnectionFactory FACTORY = new ActiveMQXAConnectionFactory(System.getenv("BROKER"));
    private static final String PREFIX = "dc1/jta/";

    static XaRecovery recovery(AssentClient client) {
        return new XaRecovery(client, PREFIX, Duration.ofSeconds(1)).register("broker", () -> {
            XAJMSContext context = FACTORY.createXAContext();
            return new XaRecovery.Link(context.getXAResource(), context);
        });
    }

    @Override
    public XaRecovery get() {
        return recovery(Bank.CLIENT);
    }

    /** When a line arrives on standard input, it waits for recovery to finish, prints the messages, and exits. */
    public static void main(String[] args) throws Exception {
        ActiveMQServer server = ActiveMQServers.newActiveMQServer(new ConfigurationImpl().setPersistenceEnabled(false)
                .setSecurityEnabled(false).setJMXManagementEnabled(false).setMaxDiskUsage(-1)
                .addAcceptorConfiguration("tcp", System.getenv("BROKER") + "?protocols=CORE"), false);
        server.start();
        System.out.println("READY");
        System.in.read();
        // A process that was halted after the broker's commit leaves a decision that only expires.
        List<String> prepared = server.getResourceManager().getPreparedTransactions().stream()
                .map(id -> new String(id.getGlobalTransactionId())).toList();
        Checks.eventually(() -> server.getResourceManager().getPreparedTransactions().isEmpty()
                && Bank.CLIENT.scan(Range.prefix(PREFIX), Level.STRONG).allMatch(entry ->
                        entry.value().toString().startsWith("committed")
                        && prepared.stream().noneMatch(entry.key().toString()::endsWith)));
        try (JMSContext context = FACTORY.createContext()) {
            Enumeration<?> messages = context.createBrowser(context.createQueue("items")).getEnumeration();
            while (messages.hasMoreElements()) {
                System.out.println(((Message) messages.nextElement()).getBody(String.class));
            }
        }
        System.exit(0);
    }
}
