import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;

/** Runs one transfer at a time, and reports the milliseconds of each. The first argument names the far database. */
final class Latency {
    private static final int WARM_UP_THREADS = 32;
    private static final AtomicInteger LAST_ACCOUNT = new AtomicInteger();

    private Latency() {
    }

    public static void main(String[] args) throws Exception {
        Rounds rounds = Rounds.of(args);
        List<Manager> managers = List.of(Manager.assent("Assent", WARM_UP_THREADS, true),
                Manager.narayana(WARM_UP_THREADS, true), Manager.atomikos(WARM_UP_THREADS),
                Manager.assent("Assent-nowait", WARM_UP_THREADS, false));
        warmUp(managers, rounds);
        rounds.run(managers, manager -> {
            for (long deadline = rounds.deadlineNanos(); System.nanoTime() < deadline;) {
                long start = System.nanoTime();
                manager.beginTransfer(nextAccount(rounds));
                long worked = System.nanoTime();
                manager.transactions().commit();
                long end = System.nanoTime();
                Rounds.report("commit-" + args[0], manager, (end - worked) / 1e6);
                Rounds.report("transfer-" + args[0], manager, (end - start) / 1e6);
            }
        });
        Thread.sleep(1000); // The last transfer may not have waited for the far database.
        Runtime.getRuntime().halt(0);
    }

    /** A single thread would need minutes until the JIT compiler has seen enough calls. */
    private static void warmUp(List<Manager> managers, Rounds rounds) throws Exception {
        long deadline = System.nanoTime() + 5_000_000_000L * rounds.seconds();
        List<Callable<Void>> loops = new ArrayList<>();
        for (Manager manager : managers) {
            loops.addAll(Collections.nCopies(WARM_UP_THREADS, () -> {
                while (System.nanoTime() < deadline) {
                    manager.beginTransfer(nextAccount(rounds));
                    manager.transactions().commit();
                }
                return null;
            }));
        }
        ExecutorService pool = Executors.newCachedThreadPool();
        for (Future<Void> result : pool.invokeAll(loops)) {
            result.get();
        }
        pool.shutdown();
    }

    private static int nextAccount(Rounds rounds) {
        return 1 + LAST_ACCOUNT.incrementAndGet() % rounds.accounts();
    }
}
