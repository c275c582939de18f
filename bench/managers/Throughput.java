import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;

/** Runs transfers on 64 threads, and reports their rate and the CPU time of all processes for each transfer. */
final class Throughput {
    private static final int THREADS = 64;
    private static final int WARM_UP_ROUNDS_MAX = 15;
    private static final ExecutorService POOL = Executors.newFixedThreadPool(THREADS);

    private Throughput() {
    }

    public static void main(String[] args) throws Exception {
        Rounds rounds = Rounds.of(args);
        List<Manager> managers = List.of(Manager.assent("Assent", THREADS, true), Manager.narayana(THREADS, false),
                Manager.atomikos(THREADS));
        warmUp(managers, rounds);
        rounds.run(managers, manager -> {
            Map<Long, Duration> before = cpuTimes();
            long start = System.nanoTime();
            long transfers = transfer(manager, rounds);
            Rounds.report("rate", manager, transfers * 1e9 / (System.nanoTime() - start));
            long nanos = cpuTimes().entrySet().stream().mapToLong(
                    now -> now.getValue().minus(before.getOrDefault(now.getKey(), Duration.ZERO)).toNanos()).sum();
            Rounds.report("cpu", manager, nanos / 1e3 / transfers);
        });
        Runtime.getRuntime().halt(0);
    }

    /** Runs unmeasured rounds until the JIT compiler is busy for less than a tenth of one. */
    private static void warmUp(List<Manager> managers, Rounds rounds) throws Exception {
        CompilationMXBean compiler = ManagementFactory.getCompilationMXBean();
        for (int round = 0; round < WARM_UP_ROUNDS_MAX; round++) {
            long compiledMillis = compiler.getTotalCompilationTime();
            for (Manager manager : managers) {
                transfer(manager, rounds);
            }
            if (compiler.getTotalCompilationTime() - compiledMillis < 100L * rounds.seconds() * managers.size()) {
                return;
            }
        }
    }

    /** Returns the number of committed transfers. Any failure ends the benchmark. */
    private static long transfer(Manager manager, Rounds rounds) throws Exception {
        long deadline = rounds.deadlineNanos();
        Callable<Long> loop = () -> {
            long count = 0;
            for (; System.nanoTime() < deadline; count++) {
                manager.beginTransfer(1 + ThreadLocalRandom.current().nextInt(rounds.accounts()));
                manager.transactions().commit();
            }
            return count;
        };
        long total = 0;
        for (Future<Long> result : POOL.invokeAll(Collections.nCopies(THREADS, loop))) {
            total += result.get();
        }
        return total;
    }

    /** The script's descendants are this JVM, the servers, Assent's nodes and the gateway. */
    private static Map<Long, Duration> cpuTimes() {
        Map<Long, Duration> times = new HashMap<>();
        ProcessHandle.current().parent().orElseThrow().descendants().forEach(
                process -> process.info().totalCpuDuration().ifPresent(time -> times.put(process.pid(), time)));
        return times;
    }
}
