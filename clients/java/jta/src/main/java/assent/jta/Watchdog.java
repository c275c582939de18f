package assent.jta;

import assent.client.Reports;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;

/**
 * Watches a transaction that runs for long. It reports the transaction's sessions, and enforces its timeout. A short
 * transaction pays for one task in the manager's timer.
 */
final class Watchdog {
    private static final Duration FIRST_REPORT = Duration.ofSeconds(1);
    private static final Duration PAUSE_AFTER_FAILURE = Duration.ofSeconds(1);

    private final AssentTransaction transaction;
    private final Duration limit;
    private final long beganNanos = System.nanoTime();
    private Future<?> timeout;
    private Future<?> nextReport;
    private boolean stopped;
    private String token;

    Watchdog(AssentTransaction transaction, Duration limit) {
        this.transaction = transaction;
        this.limit = limit;
    }

    synchronized void start() {
        if (limit.compareTo(FIRST_REPORT) <= 0) {
            scheduleTimeout();
        } else {
            nextReport = transaction.manager.schedule(this::report, FIRST_REPORT);
        }
    }

    synchronized void stop() {
        stopped = true;
        if (timeout != null) {
            timeout.cancel(false);
        }
        if (nextReport != null) {
            nextReport.cancel(false);
        }
    }

    private Duration age() {
        return Duration.ofNanos(System.nanoTime() - beganNanos);
    }

    private synchronized void scheduleTimeout() {
        if (timeout == null && !stopped) {
            timeout = transaction.manager.schedule(transaction::expire, limit.minus(age()));
        }
    }

    private void report() {
        scheduleTimeout();
        if (!transaction.mayWait()) {
            return;
        }
        List<Reports.Session> sessions = transaction.describe();
        Duration age = Duration.ofNanos(System.nanoTime() - transaction.lessons.firstBeganNanos);
        Optional<Reports.Answer> answer = sessions.isEmpty() ? Optional.empty()
                : transaction.manager.client.blocks().reports().send(age, transaction.operations, token, sessions);
        token = answer.map(Reports.Answer::token).orElse(token);
        answer.map(Reports.Answer::deadlock).ifPresent(transaction::endDeadlock);
        synchronized (this) {
            if (!stopped) {
                Duration pause = answer.map(Reports.Answer::pause).orElse(PAUSE_AFTER_FAILURE);
                nextReport = transaction.manager.schedule(this::report, pause);
            }
        }
    }
}
