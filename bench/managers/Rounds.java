import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;

/** The settings that the script passes as a program's last three arguments, and the order of the measurements. */
record Rounds(int accounts, int seconds, int count) {
    interface Load {
        void run(Manager manager) throws Exception;
    }

    static Rounds of(String[] args) {
        exitOnFailure();
        int end = args.length;
        return new Rounds(Integer.parseInt(args[end - 3]), Integer.parseInt(args[end - 2]),
                Integer.parseInt(args[end - 1]));
    }

    /** The managers' threads would otherwise keep the JVM alive after a failure. */
    static void exitOnFailure() {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
    }

    /** Runs the load for each manager in turn. Each round begins with a different one. */
    void run(List<Manager> managers, Load load) throws Exception {
        List<Manager> order = new ArrayList<>(managers);
        for (int round = 0; round < count; round++) {
            for (Manager manager : order) {
                load.run(manager);
            }
            Collections.rotate(order, 1);
        }
    }

    long deadlineNanos() {
        return System.nanoTime() + seconds * 1_000_000_000L;
    }

    static void report(String figure, Manager manager, double value) {
        System.out.printf(Locale.ROOT, "result %s %s %.3f%n", figure, manager.name(), value);
    }
}
