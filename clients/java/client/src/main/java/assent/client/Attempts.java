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
    /** However short its branch timeout is, a block waits this long for a response. */
    private static final long PATIENCE_MILLIS_MIN = 500;
    private static final long URGENT_PAUSE_MILLIS = 100;
    private static final Duration OUTAGE_LIMIT = Duration.ofSeconds(5);

    private final long start = System.nanoTime();
    private final long deadline;
    private final Duration within;
    private final boolean persists;
    private final Map<String, Instant> holds = new HashMap<>();
    private final Set<String> tlsFailed = new HashSet<>();
    private long pauseMillis = 10;

    Attempts(Duration timeout) {
        this(timeout, Duration.ZERO, true);
    }

    /**
     * Creates the attempts of one request.
     *
     * @param within a block's branch timeout, or zero. For that long, the request is urgent: it leaves a silent gateway
     *     early, and makes only short pauses.
     * @param persists false if each gateway gets only one attempt
     */
    Attempts(Duration timeout, Duration within, boolean persists) {
        this.deadline = start + timeout.toNanos();
        this.within = within;
        this.persists = persists;
    }

    boolean persists() {
        return persists;
    }

    boolean isForBlock() {
        return !within.isZero();
    }

    boolean isUrgent() {
        return System.nanoTime() - start < within.toNanos();
    }

    /** A block may hold locks, so it waits only briefly for a cluster that cannot commit. */
    boolean endsInOutage() {
        return isForBlock() && System.nanoTime() - start >= OUTAGE_LIMIT.toNanos();
    }

    /** Returns how long to wait for a gateway that has this timeout. It then reports the cause itself. */
    Duration patience(long timeoutMillis) {
        long limit = isUrgent() ? Math.max(within.toMillis() / 4, PATIENCE_MILLIS_MIN) : Long.MAX_VALUE;
        return Duration.ofMillis(Math.min(timeoutMillis + 1000, limit));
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

    /** Pauses until a gateway may be asked, and returns it. Returns null if no further attempt may begin. */
    String pauseFor(Transport transport) {
        while (pause()) {
            String url = transport.gateways.choose(each -> Instant.now().isBefore(holds.getOrDefault(each, Instant.MIN)));
            if (url != null) {
                return url;
            }
        }
        return null;
    }

    /** Pauses, and returns whether another attempt may begin. An interrupt ends the attempts and stays set. */
    boolean pause() {
        try {
            Thread.sleep(ThreadLocalRandom.current().nextLong(pauseMillis));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
        pauseMillis = Math.min(2 * pauseMillis, isUrgent() ? URGENT_PAUSE_MILLIS : 1000);
        return millisLeft() > 0;
    }
}
