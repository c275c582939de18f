package assent.spring;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The settings under {@code assent}.
 *
 * @param url the gateways, in the order of preference
 * @param onePhase whether a transaction that writes to at most one database commits without the cluster
 * @param combine whether concurrent transactions share their votes
 * @param token the bearer token for the gateways
 * @param sslBundle the name of the SSL bundle that holds the trusted certificates
 * @param requestTimeout the time for which a request to the gateways is repeated
 * @param transactionTimeout the time after which a transaction without a timeout of its own is rolled back
 * @param branchTimeout the time after which Assent rolls back a prepared branch that got no commit request
 * @param waitForDatabases whether a commit waits until the databases have applied it
 * @param overlapThreshold the round-trip time from which a database is distant; by default, the gateway decides
 * @param idPrefix the prefix of generated idempotency keys
 * @param dataSources the name of the Assent participant for each DataSource bean
 * @param excludedDataSources the DataSource beans that do not take part in transactions
 * @param jms the settings for JMS
 */
@ConfigurationProperties(prefix = "assent")
public record AssentProperties(
        @DefaultValue("http://127.0.0.1:7080") List<String> url,
        @DefaultValue("true") boolean onePhase,
        @DefaultValue("true") boolean combine,
        String token,
        String sslBundle,
        @DefaultValue("30s") Duration requestTimeout,
        Duration transactionTimeout,
        @DefaultValue("10s") Duration branchTimeout,
        @DefaultValue("true") boolean waitForDatabases,
        Duration overlapThreshold,
        @DefaultValue("") String idPrefix,
        @DefaultValue Map<String, String> dataSources,
        @DefaultValue Set<String> excludedDataSources,
        @DefaultValue Jms jms) {
    /** Spring's own managers have no default timeout, but a broker needs one to end the branch of a dead process. */
    public AssentProperties {
        if (transactionTimeout == null) {
            transactionTimeout = jms.recoveryPrefix() == null ? Duration.ofDays(7) : Duration.ofSeconds(60);
        }
    }

    /**
     * The settings under {@code assent.jms}.
     *
     * @param recoveryPrefix the prefix of the keys that hold the decisions; JMS sessions are enlisted only if it is set
     * @param recoveryInterval the pause between recovery runs, and the time for which they leave a transaction alone
     * @param excludedConnectionFactories the ConnectionFactory beans that do not take part in transactions
     */
    public record Jms(
            String recoveryPrefix,
            @DefaultValue("10s") Duration recoveryInterval,
            @DefaultValue Set<String> excludedConnectionFactories) {
    }

    /** Omits the token. */
    @Override
    public String toString() {
        return "AssentProperties[url=" + url + ", dataSources=" + dataSources + "]";
    }
}
