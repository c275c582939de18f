package assent.jta;

import assent.client.AssentException;
import assent.client.MixedException;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.Status;
import jakarta.transaction.SystemException;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** Runs work in one transaction after another, until one commits or fails in a way that would recur. */
final class Retries {
    private static final long MILLI = 1_000_000;
    private static final long PAUSE_FIRST = 10 * MILLI;
    private static final long PAUSE_MAX = 1000 * MILLI;
    /** As in rule A7, a manager may make 250 retries a second and four for each commit, and can save up 1,000. */
    private static final long RETRY_COST = 4 * MILLI;
    private static final long COMMIT_CREDIT = 4 * RETRY_COST;
    private static final long SAVED_MAX = 1000 * RETRY_COST;
    private static final long DEBT_MAX = 1000 * MILLI;

    /** What the attempts of one call have learned. */
    static final class Lessons {
        /** A retried transaction keeps the age of its first attempt, and so wins a deadlock in the end. */
        final long firstBeganNanos = System.nanoTime();
        volatile boolean keepsLocks;
        volatile boolean awaitsPrepares;
    }

    private final AssentTransactionManager manager;
    private long spentUntilNanos = System.nanoTime();

    Retries(AssentTransactionManager manager) {
        this.manager = manager;
    }

    /** The id is null unless the caller has chosen one. */
    <T> T run(String id, Callable<T> work) throws Exception {
        Long deadlineNanos = null;
        Lessons lessons = new Lessons();
        for (long spreadNanos = PAUSE_FIRST;; spreadNanos = Math.min(2 * spreadNanos, PAUSE_MAX)) {
            AssentTransaction transaction = manager.begin(lessons);
            try {
                T result = attempt(transaction, id, work);
                earn();
                return result;
            } catch (Exception e) {
                boolean isUndone = transaction.getStatus() == Status.STATUS_ROLLEDBACK && !transaction.hasTimedOut();
                if (!isUndone || !Failures.isTransient(e)) {
                    throw e;
                }
                if (deadlineNanos == null) {
                    deadlineNanos = System.nanoTime() + manager.client.blocks().timeout().toNanos();
                }
                long debtNanos = spend();
                long waitNanos = Math.max(debtNanos, Failures.retryAfter(e).toNanos())
                        + ThreadLocalRandom.current().nextLong(spreadNanos);
                if (debtNanos > DEBT_MAX || waitNanos >= deadlineNanos - System.nanoTime() || !pause(waitNanos)) {
                    throw e;
                }
            }
        }
    }

    /** Throws if the lookup has shown that the work need not run. An id of other databases depends on its operations. */
    private static void requireFree(ChosenId id, AssentTransaction transaction)
            throws RollbackException, HeuristicMixedException {
        if (id.obstacleFor(transaction) instanceof AlreadyCommittedException committed) {
            throw committed;
        } else if (id.failure() instanceof MixedException) {
            throw AssentTransaction.failure(HeuristicMixedException::new, AssentTransaction.EARLIER_MIXED, id.failure());
        } else if (id.failure() != null) {
            throw AssentTransaction.failure(RollbackException::new, "cannot use the id", id.failure());
        }
    }

    /**
     * Looks up the id, because the work may have failed after it has seen the writes of another call with that id. If the
     * lookup fails, the work's exception is still true of this call.
     */
    private void refuseIfCommitted(AssentTransaction transaction, Throwable failure)
            throws AlreadyCommittedException, HeuristicMixedException {
        try {
            requireFree(ChosenId.lookUp(manager, transaction.chosenId), transaction);
        } catch (AlreadyCommittedException | HeuristicMixedException decided) {
            decided.addSuppressed(failure);
            throw decided;
        } catch (RollbackException unanswered) {
            failure.addSuppressed(unanswered);
        }
    }

    private static boolean isOwnAndFinal(Throwable failure) {
        return failure instanceof Exception && !(failure instanceof AssentException)
                && !(failure instanceof InterruptedException) && !Thread.currentThread().isInterrupted()
                && !Failures.isTransient(failure);
    }

    private <T> T attempt(AssentTransaction transaction, String id, Callable<T> work) throws Exception {
        T result;
        boolean hasRun = false;
        try {
            if (id != null) {
                transaction.setId(id);
                requireFree(transaction.lookup, transaction);
            }
            hasRun = true;
            result = work.call();
        } catch (Exception | Error e) {
            try {
                if (!transaction.isCompleted()) {
                    transaction.rollback();
                }
            } catch (SystemException incomplete) {
                throw AssentTransaction.failure(HeuristicMixedException::new, incomplete.getMessage(), e);
            }
            if (hasRun && transaction.chosenId != null && transaction.getStatus() == Status.STATUS_ROLLEDBACK
                    && isOwnAndFinal(e)) {
                refuseIfCommitted(transaction, e);
            }
            throw e;
        }
        try {
            transaction.commit();
        } catch (RollbackException e) {
            throw e.getCause() instanceof AlreadyCommittedException committed ? committed : e;
        }
        return result;
    }

    /** Returns false after an interrupt, which stays set. */
    private static boolean pause(long nanos) {
        try {
            TimeUnit.NANOSECONDS.sleep(nanos + 1);
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** Returns the wait for the next retry. The budget does not allow that retry if the wait exceeds DEBT_MAX. */
    private synchronized long spend() {
        long now = System.nanoTime();
        long spentNanos = Math.max(0, spentUntilNanos - now);
        if (spentNanos - SAVED_MAX <= DEBT_MAX) {
            spentUntilNanos = now + spentNanos + RETRY_COST;
        }
        return Math.max(0, spentNanos - SAVED_MAX);
    }

    private synchronized void earn() {
        spentUntilNanos -= COMMIT_CREDIT;
    }
}
