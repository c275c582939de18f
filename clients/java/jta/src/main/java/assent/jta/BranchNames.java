package assent.jta;

import assent.client.AssentException;
import assent.client.Blocks;
import assent.client.Branch;
import java.security.SecureRandom;
import java.sql.SQLException;
import java.util.HexFormat;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Supplies the names of one database's branches. A branch that may never need the gateway derives its name from the
 * gateway's latest one.
 */
final class BranchNames {
    private static final long FRESH_MILLIS = 1000;
    private static final long FIRST_WAIT_MILLIS = 5000;
    private static final long LATER_WAIT_MILLIS = 200;
    private static final long AHEAD_MILLIS_MAX = 5000;
    private static final long BEHIND_MILLIS_MAX = 60_000;
    /** A name ends with these hexadecimal digits, of which the first are the time and some later ones are random. */
    private static final int ID_DIGITS = 32;
    private static final int TIME_DIGITS = 12;
    private static final int RANDOM_OFFSET = 17;
    private static final int RANDOM_DIGITS = 11;
    /** Participants ignore a name with this prefix, so its branch must never be prepared. */
    private static final String LOCAL = "one-phase-";
    private static final SecureRandom RANDOM = new SecureRandom();

    /** A name, and the value of nanoTime that corresponds to the time in it. */
    record TimedName(String name, long nanos) {
        /** A name is assent-CLUSTER-NODE-ID. The node may differ, because a new owner accepts its predecessor's names. */
        String clusterPrefix() {
            return name.substring(0, name.lastIndexOf('-', name.length() - ID_DIGITS - 2) + 1);
        }

        long millisAt(long laterNanos) {
            int id = name.length() - ID_DIGITS;
            return Long.parseLong(name, id, id + TIME_DIGITS, 16) + (laterNanos - nanos) / 1_000_000;
        }
    }

    private final AssentTransactionManager manager;
    private final String database;
    private final Distance distance;
    private long lastFetchMillis;
    private volatile TimedName latest;
    private CompletableFuture<Void> firstFetch;
    private CompletableFuture<Void> firstWait;

    BranchNames(AssentTransactionManager manager, String database, Distance distance) {
        this.manager = manager;
        this.database = database;
        this.distance = distance;
    }

    /** Returns a new name without a request, once the gateway has supplied one. */
    TimedName derive() {
        if (latest == null) {
            fetchFirst().join();
        }
        TimedName model = latest;
        long now = System.nanoTime();
        if (model == null) {
            return new TimedName(LOCAL + UUID.randomUUID(), now);
        }
        int id = model.name.length() - ID_DIGITS;
        int random = id + RANDOM_OFFSET;
        return new TimedName(new StringBuilder(model.name)
                .replace(id, id + TIME_DIGITS, HexFormat.of().toHexDigits(model.millisAt(now), TIME_DIGITS))
                .replace(random, random + RANDOM_DIGITS, HexFormat.of().toHexDigits(RANDOM.nextLong(), RANDOM_DIGITS))
                .toString(), now);
    }

    /** Tries at most once a second. Transactions wait only briefly, and a slow request continues in the background. */
    private synchronized CompletableFuture<Void> fetchFirst() {
        if (firstFetch == null || firstFetch.isDone() && !isFresh(lastFetchMillis, System.currentTimeMillis())) {
            long waitMillis = firstFetch == null ? FIRST_WAIT_MILLIS : LATER_WAIT_MILLIS;
            lastFetchMillis = System.currentTimeMillis();
            firstFetch = CompletableFuture.runAsync(() -> DatabaseBranch.quietly(() -> {
                Branch answer = manager.client.blocks().tryName(database, manager.branchTimeout);
                latest = new TimedName(answer.name(), System.nanoTime());
            }), manager.background);
            firstWait = firstFetch.copy().completeOnTimeout(null, waitMillis, TimeUnit.MILLISECONDS);
        }
        return firstWait;
    }

    /** Returns the statements of a fresh answer for a derived name, if the gateway could have chosen that name. */
    Branch confirm(TimedName derived, Branch answer) throws SQLException {
        String refusal = "cannot prepare the branch in " + database + ", because %s; repeat the transaction";
        if (derived.name.startsWith(LOCAL)) {
            throw new Failures.Repeatable(refusal.formatted("it began before any gateway had answered"));
        }
        TimedName fresh = latest;
        long aheadMillis = derived.millisAt(fresh.nanos) - fresh.millisAt(fresh.nanos);
        if (!answer.name().startsWith(derived.clusterPrefix()) || aheadMillis > AHEAD_MILLIS_MAX
                || -aheadMillis > BEHIND_MILLIS_MAX) {
            throw new Failures.Repeatable(refusal.formatted("the cluster or its clock has changed"));
        }
        return answer.renamed(derived.name);
    }

    Blocks.Name next() throws SQLException {
        try {
            Blocks.Name name = manager.client.blocks().takeName(database, manager.branchTimeout);
            latest = new TimedName(name.branch().name(), name.receivedNanos());
            distance.gatewayThreshold = name.overlap();
            return name;
        } catch (AssentException e) {
            throw new SQLException("cannot begin a branch in " + database + ": " + e.getMessage(),
                    manager.markIfTransient(e));
        }
    }

    private static boolean isFresh(long thenMillis, long nowMillis) {
        return Math.abs(nowMillis - thenMillis) < FRESH_MILLIS;
    }
}
