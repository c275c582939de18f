package assent.jta;

import java.time.Duration;

/**
 * Decides from recent transactions whether the commit request should overlap a database's prepare. That saves a round
 * trip, but the participant has to poll for the branch, and it aborts if the branch has not appeared within a second.
 */
final class Distance {
    /** A busy machine delays many statements for a moment, but only distance delays all of them for long. */
    private static final int STATEMENTS = 16;
    private static final long PERIOD_NANOS = Duration.ofSeconds(1).toNanos();
    private static final long SLOW_PREPARE_NANOS = Duration.ofMillis(500).toNanos();
    private static final long CAUTION_NANOS = Duration.ofMinutes(1).toNanos();

    private final AssentTransactionManager manager;
    private int slowStatements;
    private long firstSlowNanos;
    private long cautiousUntilNanos = System.nanoTime();
    private boolean far;

    Distance(AssentTransactionManager manager) {
        this.manager = manager;
    }

    /** Notes that a statement has ended, which began at this value of nanoTime. */
    synchronized void noteStatement(long startNanos) {
        long now = System.nanoTime();
        if (slowStatements == 0) {
            firstSlowNanos = now;
        }
        boolean slow = Duration.ofNanos(now - startNanos).compareTo(manager.overlapThreshold) >= 0;
        slowStatements = slow ? Math.min(slowStatements + 1, STATEMENTS) : 0;
        far = slowStatements == STATEMENTS && now - firstSlowNanos >= PERIOD_NANOS;
    }

    /** Notes that a prepare has ended, which began at this value of nanoTime. */
    synchronized void notePrepare(long startNanos) {
        long now = System.nanoTime();
        if (now - startNanos >= SLOW_PREPARE_NANOS) {
            cautiousUntilNanos = now + CAUTION_NANOS;
        }
    }

    synchronized boolean isFar() {
        return far || manager.overlapThreshold.isZero();
    }

    /** Returns false if a recent prepare has come close to the participant's limit. */
    synchronized boolean preparesInTime() {
        return System.nanoTime() - cautiousUntilNanos >= 0 || manager.overlapThreshold.isZero();
    }
}
