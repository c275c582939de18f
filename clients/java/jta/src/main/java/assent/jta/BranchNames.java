package assent.jta;

import assent.client.AssentClient;
import assent.client.Branch;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * Supplies the names of one database's branches. Under load it fetches many with one request. A name contains the time
 * at which it was chosen, and participants keep less evidence about old names, so a spare one expires after a second.
 */
final class BranchNames {
    private static final long FRESH_MILLIS = 1000;
    private static final int BATCH_MAX = 64;

    private record Spare(Branch branch, long fetchedMillis) {
    }

    private final AssentClient client;
    private final String database;
    private final Duration timeout;
    private final Deque<Spare> spares = new ArrayDeque<>();
    private long lastFetchMillis;
    private int batch = 1;

    BranchNames(AssentClient client, String database, Duration timeout) {
        this.client = client;
        this.database = database;
        this.timeout = timeout;
    }

    Branch next() {
        long now;
        int count;
        synchronized (this) {
            // Unlike nanoTime, this clock also shows the time during which the machine was suspended.
            now = System.currentTimeMillis();
            while (!spares.isEmpty()) {
                Spare spare = spares.remove();
                if (isFresh(spare.fetchedMillis, now)) {
                    return spare.branch;
                }
            }
            batch = isFresh(lastFetchMillis, now) ? Math.min(2 * batch, BATCH_MAX) : Math.max(batch / 2, 1);
            lastFetchMillis = now;
            count = batch;
        }
        List<Branch> fetched = client.newBranches(database, timeout, count);
        synchronized (this) {
            fetched.subList(1, fetched.size()).forEach(branch -> spares.add(new Spare(branch, now)));
        }
        return fetched.get(0);
    }

    private static boolean isFresh(long thenMillis, long nowMillis) {
        return Math.abs(nowMillis - thenMillis) < FRESH_MILLIS;
    }
}
