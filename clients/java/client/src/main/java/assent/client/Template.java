package assent.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;

/** The part of a gateway's answer from which a transaction manager makes names and statements. It is immutable. */
public final class Template {
    private static final SecureRandom RANDOM = new SecureRandom();

    private final JsonNode members;
    private final long receivedNanos = System.nanoTime();

    Template(JsonNode members) {
        this.members = members;
    }

    /** Returns a new name of the same kind, without a request. */
    public String deriveName() {
        HexFormat hex = HexFormat.of();
        return members.get("name").asText().replace("{time}", hex.toHexDigits(millisAt(System.nanoTime()), 12))
                .replace("{random}", hex.toHexDigits(RANDOM.nextLong(), 11));
    }

    /** Returns whether a branch may be prepared now under a name that was derived from an earlier template. */
    public boolean accepts(Template earlier) {
        long millis = earlier.millisAt(receivedNanos);
        return earlier.members.get("prefix").equals(members.get("prefix"))
                && millis >= members.get("earliest_ms").asLong() && millis <= members.get("latest_ms").asLong();
    }

    private long millisAt(long nanos) {
        return members.get("time_ms").asLong() + (nanos - receivedNanos) / 1_000_000;
    }

    /** Returns whether the database is distant. If the threshold is null, the gateway decides. */
    public boolean isDistant(Duration threshold) {
        return threshold == null ? members.path("distant").asBoolean()
                : Duration.ofMillis(members.path("round_trip_ms").asLong()).compareTo(threshold) >= 0;
    }

    /** Returns whether the server is MySQL, whose prepare frees no lock. */
    public boolean keepsLocks() {
        return members.has("keeps_locks");
    }

    /** Returns whether the commit request may leave during the prepare. */
    public boolean canOverlap() {
        return members.has("overlapped");
    }

    /** Returns whether the server takes several statements as one. */
    public boolean hasCompounds() {
        return members.has("compound");
    }

    /** Returns for how long after a transaction of its own a session must not roll back a prepared branch. */
    public Duration rest() {
        return Duration.ofMillis(members.path("rest_ms").asLong());
    }

    /** Returns the statements that prepare a branch. One returns a row if a rollback would be incomplete. */
    public List<String> prepare(String name, String id, boolean overlapped) {
        return Transport.list(members.get(overlapped ? "overlapped" : "prepare"),
                sql -> Branch.withId(sql.asText().replace("{name}", name), id));
    }
}
