package assent.jta;

import java.time.Duration;
import java.util.Objects;

/**
 * Decides whether a database is distant, so that the commit request should overlap its prepare. That saves a round
 * trip, but the participant has to poll for the branch. A busy machine delays many requests, but only distance delays
 * all of them, so the fastest recent request counts.
 */
final class Distance {
    private static final long RECENT_NANOS = Duration.ofMinutes(1).toNanos();
    /** A participant waits this long for a prepare that it does not see running. */
    static final long PATIENCE_NANOS = Duration.ofSeconds(1).toNanos();

    /** Each branch name replaces this default. */
    volatile Duration gatewayThreshold = Duration.ofMillis(5);
    private final AssentTransactionManager manager;
    private volatile long fastestNanos;
    private long expiryNanos = System.nanoTime();

    Distance(AssentTransactionManager manager) {
        this.manager = manager;
    }

    /** Notes the duration of one of the manager's own requests. */
    synchronized void noteRequest(long nanos) {
        long now = System.nanoTime();
        if (nanos <= fastestNanos || now - expiryNanos >= 0) {
            fastestNanos = nanos;
            expiryNanos = now + RECENT_NANOS;
        }
    }

    /**
     * A statement of the application can show only that the database is near. In PostgreSQL, the manager's only request
     * is usually the prepare, so a slow disk would otherwise pass for distance.
     */
    void noteStatement(long nanos) {
        if (nanos < fastestNanos) {
            noteRequest(nanos);
        }
    }

    /** A slow prepare may have caused the abort although it succeeded, so a retry should not overlap it. */
    void noteAbort(long prepareNanos) {
        if (prepareNanos > PATIENCE_NANOS) {
            noteRequest(0);
        }
    }

    boolean isDistant() {
        Duration threshold = Objects.requireNonNullElse(manager.overlapThreshold, gatewayThreshold);
        return Duration.ofNanos(fastestNanos).compareTo(threshold) >= 0;
    }
}
