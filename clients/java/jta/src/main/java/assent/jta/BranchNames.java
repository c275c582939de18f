package assent.jta;

import assent.client.AssentException;
import assent.client.Blocks;
import assent.client.Template;
import java.sql.SQLException;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Supplies the names of one database's branches. A branch may never need the gateway, so it derives its name from the
 * gateway's latest one.
 */
final class BranchNames {
    private static final long FRESH_MILLIS = 1000;
    private static final long FIRST_WAIT_MILLIS = 5000;
    private static final long LATER_WAIT_MILLIS = 200;
    /** Participants ignore a name with this prefix, so its branch must never be prepared. */
    private static final String LOCAL = "one-phase-";

    /** A name, and the template from which it was derived, or null. */
    record Derived(String name, Template from) {
    }

    private final AssentTransactionManager manager;
    private final String database;
    private long lastFetchMillis;
    private volatile Template latest;
    private CompletableFuture<Void> firstFetch;
    private CompletableFuture<Void> firstWait;

    BranchNames(AssentTransactionManager manager, String database) {
        this.manager = manager;
        this.database = database;
    }

    boolean isDistant() {
        return latest != null && latest.isDistant(manager.overlapThreshold);
    }

    /** Returns a new name without a request, once the gateway has supplied one. */
    Derived derive(boolean needsCluster) throws SQLException {
        if (latest == null && needsCluster) {
            manager.client.blocks().keep(next());
        } else if (latest == null) {
            fetchFirst().join();
        }
        Template model = latest;
        return new Derived(model == null ? LOCAL + UUID.randomUUID() : model.deriveName(), model);
    }

    /** Tries at most once a second. Transactions wait only briefly, and a slow request continues in the background. */
    private synchronized CompletableFuture<Void> fetchFirst() {
        if (firstFetch == null
                || firstFetch.isDone() && Math.abs(System.currentTimeMillis() - lastFetchMillis) >= FRESH_MILLIS) {
            long waitMillis = firstFetch == null ? FIRST_WAIT_MILLIS : LATER_WAIT_MILLIS;
            lastFetchMillis = System.currentTimeMillis();
            firstFetch = CompletableFuture.runAsync(() -> DatabaseBranch.quietly(() -> {
                latest = manager.client.blocks().tryTakeName(database, manager.branchTimeout).template();
            }), manager.background);
            firstWait = firstFetch.copy().completeOnTimeout(null, waitMillis, TimeUnit.MILLISECONDS);
        }
        return firstWait;
    }

    /** Fails unless a branch may be prepared under the derived name. */
    void confirm(Derived derived, Template fresh) {
        if (derived.from == null || !fresh.accepts(derived.from)) {
            throw Blocks.abort("UNREACHABLE", "cannot prepare the branch in " + database + ", because "
                    + (derived.from == null ? "it began before any gateway had answered"
                            : "the cluster or its clock has changed") + "; repeat the transaction");
        }
    }

    Blocks.Name next() throws SQLException {
        try {
            Blocks.Name name = manager.client.blocks().takeName(database, manager.branchTimeout);
            latest = name.template();
            return name;
        } catch (AssentException e) {
            throw new SQLException("cannot name a branch in " + database + ": " + e.getMessage(),
                    manager.markIfTransient(e));
        }
    }
}
