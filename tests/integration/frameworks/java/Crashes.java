import assent.client.AssentClient;
import jakarta.transaction.RollbackException;
import java.io.IOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Fails one transaction at each step, where a step is the moment before or after a statement or an HTTP request.
 * It first throws an exception at each step. It then halts one thread at each step, prints HALTED, and waits to be
 * killed. It does the same for every combination of steps at which a request and the prepares can overlap. The script
 * checks afterwards that the databases and the keys agree.
 */
final class Crashes {
    private static final Duration SHORT = Relay.SHORT_FOR_PARTICIPANTS;

    private final Relay relay = new Relay(Bank.GATEWAY);
    private final Map<String, Bank.Hook> hooks = new ConcurrentHashMap<>();

    private Crashes() throws IOException {
        relay.hook = (step, path) -> {
            hooks.get(path.split("/")[1]).at(step);
            return 0;
        };
    }

    private List<String> steps() throws Exception {
        List<String> steps = new CopyOnWriteArrayList<>();
        Checks.equal(attempt("whole", Bank.PATIENT, steps::add), true);
        return steps;
    }

    /** Returns whether the transaction committed. The path of its requests tells the relay which hook to call. */
    private boolean attempt(String id, Duration branchTimeout, Bank.Hook hook) throws Exception {
        hooks.put(id, hook);
        Bank.HOOK.set(step -> {
            if (!step.contains("pg_backend_pid() = ")) { // Only a data source's first transaction asks for that.
                hook.at(step);
            }
        });
        AssentClient client = AssentClient.builder(relay.url + "/" + id).timeout(Duration.ofHours(1)).build();
        Bank bank = new Bank(client, branchTimeout);
        bank.manager.setOverlapThreshold(Bank.NEVER); // The steps need a fixed order.
        try {
            bank.begin(id);
        } catch (SQLException e) {
            bank.manager.rollback();
            return false;
        }
        try {
            bank.manager.commit();
            return true;
        } catch (RollbackException e) {
            return false;
        }
    }

    /** Halts the prepares in PostgreSQL and MariaDB and the request, each "before" or "after" it is executed. */
    private void haltOverlapped(String ledger, String shop, String request, Semaphore halted) {
        String id = String.join("-", "overlap", ledger, shop, request);
        Bank.Hook hook = step -> {
            if (step.matches("(" + ledger + " ledger|" + shop + " shop) .*PREPARE .*|" + request + " PUT")) {
                halted.release();
                new CountDownLatch(1).await();
            }
        };
        hooks.put(id, hook);
        Bank bank = new Bank(AssentClient.builder(relay.url + "/" + id).timeout(Duration.ofHours(1)).build(), SHORT);
        bank.manager.setOverlapThreshold(Duration.ZERO);
        bank.background = hook;
        new Thread(() -> Checks.check(id + " halts", () -> {
            bank.begin(id);
            bank.manager.commit();
            throw new AssertionError("the transaction ended");
        })).start();
    }

    static Bank.Hook atStep(int wanted, Checks.Body action) {
        AtomicInteger count = new AtomicInteger();
        return step -> {
            if (count.getAndIncrement() == wanted) {
                action.run();
            }
        };
    }

    public static void main(String[] args) throws Exception {
        Crashes crashes = new Crashes();
        List<String> steps = crashes.steps();
        int decision = steps.indexOf("after PUT");
        Checks.check("an exception at each of " + steps.size() + " steps gives the outcome that commit reports", () -> {
            for (int i = 0; i < steps.size(); i++) {
                // The client repeats a failed request, so a failure in HTTP must not prevent the commit.
                boolean commits = i >= decision || steps.get(i).matches("\\w+ (POST|PUT)");
                boolean committed = crashes.attempt("thrown-" + i, commits ? Bank.PATIENT : SHORT, atStep(i, () -> {
                    throw new SQLException("injected");
                }));
                Checks.equal(steps.get(i) + " " + committed, steps.get(i) + " " + commits);
                Checks.equal(Bank.CLIENT.get("dc1/item/thrown-" + i).isPresent(), committed);
            }
        });
        Semaphore halted = new Semaphore(0);
        for (int i = 0; i < steps.size(); i++) {
            boolean decided = i >= decision;
            boolean optional = i > decision;
            String id = decided ? "halted-after-commit-" + (i - decision) : "halted-" + i;
            Bank.Hook halt = atStep(i, () -> {
                halted.release();
                new CountDownLatch(1).await();
            });
            new Thread(() -> Checks.check(id + " halts", () -> {
                Checks.equal(crashes.attempt(id, decided ? Bank.PATIENT : SHORT, halt) && optional, true);
                halted.release();
            })).start();
            halted.acquire();
        }
        List<String> moments = List.of("before", "after");
        int overlaps = 8;
        for (int i = 0; i < overlaps; i++) {
            crashes.haltOverlapped(moments.get(i % 2), moments.get(i / 2 % 2), moments.get(i / 4), halted);
        }
        halted.acquire(3 * overlaps);
        System.out.println("HALTED");
    }
}
