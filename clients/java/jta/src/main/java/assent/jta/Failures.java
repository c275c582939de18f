package assent.jta;

import assent.client.AssentException;
import assent.client.MixedException;
import assent.client.UnknownException;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.HeuristicRollbackException;
import jakarta.transaction.SystemException;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Decides whether a transaction that was rolled back may succeed if it runs again. */
final class Failures {
    /** These are the statuses in the class "retry" of docs/reference/status-codes.md, and an unreachable gateway. */
    private static final Set<String> REASONS = Set.of("CONFLICT", "TIMED_OUT", "RESTARTED", "RECOVERED", "UNREACHABLE",
            "OVERLOADED", "STALE_TXID", "STOPPING", "CHANGED", "MAP_CHANGED", "NO_LEASE", "NOT_SENT", "READ_TIMED_OUT",
            "TOO_STALE", "NO_POINT", "CONNECTION");
    /** These states mean a deadlock, a serialization failure, a lock timeout, or a lost connection. */
    private static final Pattern STATES = Pattern.compile("40001|40P01|55P03|0800[016]|08S01|57P0[1235]");
    /** MariaDB and MySQL have no specific state for these conflicts, or for a killed connection. */
    private static final Set<Integer> NUMBERS = Set.of(1020, 1205, 1614, 1927, 3572);
    private static final int CAUSES_MAX = 20;

    /** The manager has found that another attempt can succeed, although the cause does not say so. */
    static final class Repeatable extends SQLTransientException {
        private static final long serialVersionUID = 1;

        Repeatable(String message) {
            super(message);
        }
    }

    private Failures() {
    }

    private static List<Throwable> causesOf(Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES_MAX).toList();
    }

    /** The error may also be that of another transaction, which the work has run. */
    static boolean isTransient(Throwable error) {
        List<Throwable> causes = causesOf(error);
        return causes.stream().noneMatch(Failures::mayHideCommit) && causes.stream().anyMatch(Failures::mayPass);
    }

    private static boolean mayHideCommit(Throwable error) {
        return error instanceof SystemException || error instanceof HeuristicMixedException
                || error instanceof HeuristicRollbackException || error instanceof MixedException
                || error instanceof UnknownException unknown && unknown.id().isPresent();
    }

    private static boolean mayPass(Throwable error) {
        if (error instanceof AssentException failure) {
            return REASONS.contains(failure.reason()) || failure.retryAfter().isPresent()
                    || failure.reason().equals("HTTP") && failure.getMessage().matches("(?s)HTTP: status (5|408|429).*")
                    || Stream.of(failure.getSuppressed()).anyMatch(Repeatable.class::isInstance);
        }
        return error instanceof Repeatable || error instanceof SQLException sql
                && (STATES.matcher(Session.state(sql)).matches() || NUMBERS.contains(sql.getErrorCode()));
    }

    /** Returns the pause that an overloaded cluster has asked for, or zero. */
    static Duration retryAfter(Throwable error) {
        return causesOf(error).stream()
                .flatMap(cause -> cause instanceof AssentException failure ? failure.retryAfter().stream() : Stream.empty())
                .findFirst().orElse(Duration.ZERO);
    }
}
