package assent.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/** Spaces attempts by growing random pauses until a deadline. */
final class Attempts {
    private final long deadline;
    private final Map<String, Instant> holds = new HashMap<>();
    private final Set<String> tlsFailed = new HashSet<>();
    private long pauseMillis = 10;

    Attempts(Duration timeout) {
        deadline = System.nanoTime() + timeout.toNanos();
    }

    long millisLeft() {
        return (deadline - System.nanoTime()) / 1_000_000;
    }

    /** Notes a gateway's header Retry-After, which is empty if there was none. */
    void hold(String url, String retryAfter) {
        try {
            if (retryAfter.matches("[0-9]{1,12}")) {
                holds.put(url, Instant.now().plusSeconds(Long.parseLong(retryAfter)));
            } else if (!retryAfter.isEmpty()) {
                holds.put(url, DateTimeFormatter.RFC_1123_DATE_TIME.parse(retryAfter, Instant::from));
            }
        } catch (DateTimeParseException e) {
            // A malformed header asks for no pause.
        }
    }

    /**
     * Returns whether a queue that was too long for one attempt can be expected to drain before the deadline. It then
     * holds back the attempts at all gateways.
     */
    boolean awaitQueue(Transport transport, JsonNode refusal) {
        int seconds = refusal.path("retry_after").asInt();
        transport.urls.forEach(url -> holds.put(url, Instant.now().plusSeconds(seconds)));
        return !refusal.path("sustained").asBoolean() && 2000L * seconds < millisLeft();
    }

    /** Notes a failed TLS handshake, and returns whether the handshake has now failed with every gateway. */
    boolean tlsFailedEverywhere(Transport transport, String url) {
        tlsFailed.add(url);
        return tlsFailed.containsAll(transport.urls);
    }

    /** Like {@link #pause}, but continues until the transport's current gateway may be asked again. */
    boolean pauseFor(Transport transport) {
        while (pause()) {
            String url = transport.url();
            if (Instant.now().isAfter(holds.getOrDefault(url, Instant.MIN))) {
                return true;
            }
            transport.passOver(url);
        }
        return false;
    }

    /** Pauses, and returns whether another attempt may begin. An interrupt ends the attempts and stays set. */
    boolean pause() {
        try {
            Thread.sleep(ThreadLocalRandom.current().nextLong(pauseMillis));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
        pauseMillis = Math.min(2 * pauseMillis, 1000);
        return millisLeft() > 0;
    }
}
