package assent.jta;

import assent.client.AssentException;
import assent.client.MixedException;
import assent.client.UnknownException;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.HeuristicRollbackException;
import jakarta.transaction.SystemException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Decides whether a transaction that was rolled back may succeed if it runs again. */
final class Failures {
    static final String LOCK_NOT_KEPT = "LOCK_NOT_KEPT";
    private static final int CAUSES_MAX = 20;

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
            return failure.isRepeatable() || failure.retryAfter().isPresent();
        }
        return error instanceof SQLException sql
                && (Rules.CONFLICT_STATE.matcher(Session.state(sql)).matches()
                        || Rules.LOSS_STATE.matcher(Session.state(sql)).matches()
                        || Rules.CONFLICT_NUMBERS.contains(sql.getErrorCode())
                        || Rules.LOSS_NUMBERS.contains(sql.getErrorCode()));
    }

    /** Returns the pause that an overloaded cluster has asked for, or zero. */
    static Duration retryAfter(Throwable error) {
        return causesOf(error).stream()
                .flatMap(cause -> cause instanceof AssentException failure ? failure.retryAfter().stream() : Stream.empty())
                .findFirst().orElse(Duration.ZERO);
    }
}
