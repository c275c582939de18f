import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;

/** The Java application of cost.py, which describes the commands and the answers. The arguments name the managers. */
final class Throughput {
    private static final int THREADS_MAX = 64;
    private static final ExecutorService POOL = Executors.newFixedThreadPool(THREADS_MAX);

    private Throughput() {
    }

    public static void main(String[] args) throws Exception {
        Rounds.exitOnFailure();
        Map<String, Manager> managers = new HashMap<>();
        for (String name : args) {
            managers.put(name, Manager.named(name, THREADS_MAX));
        }
        CompilationMXBean compiler = ManagementFactory.getCompilationMXBean();
        for (Scanner commands = new Scanner(System.in); commands.hasNext();) {
            long compiledMillis = compiler.getTotalCompilationTime();
            long transfers =
                    transfer(managers.get(commands.next()), commands.nextInt(), commands.nextInt(), commands.nextInt());
            System.out.println("done " + transfers + " " + (compiler.getTotalCompilationTime() - compiledMillis));
        }
        Runtime.getRuntime().halt(0);
    }

    /** Returns the number of committed transfers. Any failure ends the benchmark. */
    private static long transfer(Manager manager, int threads, int seconds, int accounts) throws Exception {
        long deadline = System.nanoTime() + seconds * 1_000_000_000L;
        Callable<Long> loop = () -> {
            long count = 0;
            for (; System.nanoTime() < deadline; count++) {
                manager.beginTransfer(1 + ThreadLocalRandom.current().nextInt(accounts));
                manager.transactions().commit();
            }
            return count;
        };
        long total = 0;
        for (Future<Long> result : POOL.invokeAll(Collections.nCopies(threads, loop))) {
            total += result.get();
        }
        return total;
    }
}
