package assent.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Reports transactions that have run for long, so that the cluster can find deadlocks between databases. */
public final class Reports {
    /**
     * A transaction's part in one database.
     *
     * @param number the server's number for the connection, or 0 unless the transaction holds that connection
     * @param branch the branch's name, or null
     * @param mark the random number that the session shows, or 0
     */
    public record Session(String database, long number, String branch, long mark) {
    }

    /**
     * A gateway's answer.
     *
     * @param token the next report includes it, as proof that it is younger than this answer
     * @param deadlock null, or the message with which the transaction must fail
     */
    public record Answer(String token, Duration pause, String deadlock) {
    }

    private static final Duration PATIENCE = Duration.ofSeconds(2);

    private final Transport transport;

    Reports(Transport transport) {
        this.transport = transport;
    }

    /** Makes one attempt, and returns nothing if that fails. The token is null in a transaction's first report. */
    public Optional<Answer> send(Duration age, Operations operations, String token, List<Session> sessions) {
        ObjectNode report = Transport.object().put("age_ms", age.toMillis());
        Optional.ofNullable(operations.label).ifPresent(label -> report.put("label", label));
        Optional.ofNullable(token).ifPresent(text -> report.put("token", text));
        ArrayNode list = report.putArray("sessions");
        for (Session session : sessions) {
            ObjectNode entry = list.addObject().put("database", session.database);
            if (session.number > 0) {
                entry.put("session", session.number);
            }
            if (session.mark > 0) {
                entry.put("mark", session.mark);
            }
            if (session.branch != null) {
                entry.put("branch", session.branch);
            }
        }
        byte[] body = report.toString().getBytes(UTF_8);
        return transport.callOnce("POST", "/v1/blocks", body, PATIENCE).map(this::answerOf);
    }

    private Answer answerOf(Transport.Response response) {
        JsonNode json = Transport.parse(response, false);
        return !json.has("token") ? null : new Answer(json.get("token").asText(),
                Duration.ofMillis(json.path("pause_ms").asLong()), json.path("deadlock").textValue());
    }
}
