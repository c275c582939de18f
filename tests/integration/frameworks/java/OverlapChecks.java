import assent.client.AbortedException;
import assent.client.AssentClient;
import assent.client.Branch;
import assent.client.Operations;
import assent.jta.AssentTransactionManager;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.SystemException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;

/** Tests a commit request that overlaps the prepares in PostgreSQL and MariaDB. ManagerChecks runs these checks. */
final class OverlapChecks {
    private static final Duration HOUR = Duration.ofHours(1);

    private final Relay relay;
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private Bank bank;
    private AssentTransactionManager manager;

    OverlapChecks(Relay relay) {
        this.relay = relay;
    }

    void run() {
        commits();
        failures();
        choice();
    }

    /** Also requires that the body leaves no prepared branch and no borrowed connection. */
    private void check(String sentence, Checks.Body body) {
        Checks.check("overlap: " + sentence, () -> {
            useBank(HOUR);
            requests.clear();
            relay.hook = (step, path) -> {
                requests.add(step);
                return 0;
            };
            body.run();
            Checks.eventually(() -> Bank.prepared().isEmpty() && Bank.POOLS.values().stream()
                    .allMatch(pool -> pool.getHikariPoolMXBean().getActiveConnections() == 0));
        });
    }

    private void useBank(Duration branchTimeout) {
        bank = new Bank(AssentClient.builder(relay.url).timeout(Bank.PATIENT).build(), branchTimeout);
        manager = bank.manager;
        manager.setOverlapThreshold(Duration.ZERO);
    }

    /**
     * Lets the two prepares begin only when the request has reached the relay and onRequest has run. The relay
     * forwards the request after the prepares, so that a slow machine cannot use up the participants' patience.
     */
    private void prepareAfterRequest(Checks.Body onRequest, Bank.Hook afterPrepare) {
        CountDownLatch sent = new CountDownLatch(1);
        CountDownLatch prepared = new CountDownLatch(2);
        bank.background = step -> {
            if (step.matches("before .*PREPARE .*")) {
                sent.await();
            } else if (step.matches("after .*PREPARE .*")) {
                prepared.countDown();
                afterPrepare.at(step);
            }
        };
        relay.hook = (step, path) -> {
            if (step.equals("before PUT")) {
                onRequest.run();
                sent.countDown();
                prepared.await();
            }
            return 0;
        };
    }

    private void commits() {
        check("the request is sent before the prepares have ended, and the user lock is released", () -> {
            String id = bank.begin();
            List<String> locks = new CopyOnWriteArrayList<>();
            prepareAfterRequest(() -> { }, step -> {
                if (step.startsWith("after shop")) {
                    locks.add(step.replaceAll(".*GET_LOCK\\(('[^']*').*", "$1"));
                }
            });
            manager.commit();
            Bank.expect(id, true);
            Checks.eventually(() -> !locks.isEmpty());
            Checks.equal(Bank.query("shop", "SELECT IS_FREE_LOCK(" + locks.get(0) + ")"), List.of("1"));
        });
        check("prepares that succeed but report an error still commit", () -> {
            String id = bank.begin();
            prepareAfterRequest(() -> { }, step -> {
                throw new SQLException("the response was lost");
            });
            manager.commit();
            Bank.expect(id, true);
        });
        check("an interrupt after the request leaves the outcome to Assent", () -> {
            String id = bank.begin();
            Thread caller = Thread.currentThread();
            Semaphore first = new Semaphore(1); // The client repeats the request in the background.
            prepareAfterRequest(() -> {
                if (first.tryAcquire()) {
                    caller.interrupt();
                }
            }, step -> { });
            Checks.fails(SystemException.class, "unknown", manager::commit);
            Checks.equal(Thread.interrupted(), true);
            Checks.eventually(() -> Bank.CLIENT.get("dc1/item/" + id).isPresent());
            Checks.eventually(() -> Bank.prepared().isEmpty()); // The key can commit before the databases do.
            Bank.expect(id, true);
        });
        check("an interrupt while the request is lost leaves no prepared branch", () -> {
            manager.setOverlapThreshold(Bank.NEVER);
            Thread caller = Thread.currentThread();
            Semaphore first = new Semaphore(1);
            relay.hook = (step, path) -> {
                if (step.equals("before PUT") && first.tryAcquire()) {
                    caller.interrupt();
                    throw new IllegalStateException("the request was lost");
                }
                return 0;
            };
            String id = bank.begin();
            Checks.fails(SystemException.class, "unknown", manager::commit);
            Checks.equal(Thread.interrupted(), true);
            Checks.eventually(() -> Bank.CLIENT.get("dc1/item/" + id).isPresent() && Bank.prepared().isEmpty());
            Bank.expect(id, true);
        });
        check("a commit that does not wait for the databases says so, and commits", () -> {
            manager.setOverlapThreshold(Bank.NEVER);
            manager.setWaitForDatabases(false);
            String id = bank.begin();
            manager.commit();
            Checks.equal(relay.lastRequest.contains("\"nowait\":true"), true);
            Checks.eventually(() -> Bank.prepared().isEmpty());
            Bank.expect(id, true);
        });
    }

    private void failures() {
        check("a swallowed SQL error and a failed prepare in MariaDB abort, with the first error as the cause", () -> {
            String id = Bank.newId();
            ManagerChecks.beginWithBlockedJournal(bank, id);
            Checks.fails(SQLException.class, "zero", () -> bank.sql("ledger", "SELECT 1 / 0"));
            RollbackException e = Checks.fails(RollbackException.class, "transaction is aborted", manager::commit);
            Checks.equal(e.getCause().getSuppressed()[0].getClass(), AbortedException.class);
            Bank.expect(id, false);
        });
        check("a hidden COMMIT is reported as a mixed outcome", () -> {
            manager.begin();
            bank.sources.get("ledger").getConnection().unwrap(org.postgresql.jdbc.PgConnection.class).commit();
            Checks.fails(HeuristicMixedException.class, "the application ran COMMIT", manager::commit);
            Checks.equal(requests.contains("after PUT"), true);
        });
        check("an interrupt before the request rolls back without a request", () -> {
            String id = bank.begin();
            Thread.currentThread().interrupt();
            Checks.fails(RollbackException.class, "interrupted", manager::commit);
            Checks.equal(Thread.interrupted(), true);
            Checks.equal(List.of(Bank.prepared(), requests.contains("before PUT")), List.of(List.of(), false));
            Bank.expect(id, false);
        });
        check("a prepare that hangs aborts the transaction, and loses its connection", () -> {
            useBank(Duration.ofMillis(500));
            String id = Bank.newId();
            try (Connection rival = Bank.POOLS.get("ledger").getConnection()) {
                rival.createStatement().execute("CREATE TABLE late (id text UNIQUE DEFERRABLE INITIALLY DEFERRED)");
                rival.setAutoCommit(false);
                rival.createStatement().execute("INSERT INTO late VALUES ('taken')");
                manager.begin();
                bank.sql("ledger", "INSERT INTO late VALUES ('taken')");
                manager.operations().put("dc1/item/" + id, "");
                Checks.fails(RollbackException.class, "", manager::commit);
                Checks.equal(requests.contains("after PUT"), true);
            }
            // The server now completes the prepare. This statement waits until Assent has rolled that branch back.
            Bank.execute(Bank.POOLS.get("ledger"), "BEGIN; LOCK TABLE late; COMMIT");
            Checks.equal(Bank.query("ledger", "SELECT id FROM late"), List.of());
            Bank.expect(id, false);
        });
        check("the participant does not accept a branch while its user lock is held", () -> {
            Branch branch = Bank.CLIENT.newBranch("shop", HOUR);
            try (Connection connection = Bank.POOLS.get("shop").getConnection();
                    Statement statement = connection.createStatement()) {
                statement.execute("DO GET_LOCK('" + branch.name() + "', 0)");
                for (List<String> commands : List.of(branch.begin(), branch.prepare())) {
                    for (String command : commands) {
                        statement.execute(command);
                    }
                }
                Operations commit = new Operations().branch(branch.name());
                Checks.fails(AbortedException.class, "nothing is prepared", () -> Bank.CLIENT.commit(commit));
                statement.execute("DO RELEASE_LOCK('" + branch.name() + "')");
                Bank.CLIENT.commit(commit);
            }
        });
    }

    /** Runs a transaction whose statements take at least 20 ms, and returns whether it prepared in the background. */
    private boolean overlaps(long prepareMillis) throws Exception {
        Semaphore onOwnThread = new Semaphore(0);
        bank.background = step -> Thread.sleep(10);
        Bank.HOOK.set(step -> {
            Thread.sleep(10);
            if (step.matches("before .*PREPARE .*")) {
                onOwnThread.release();
                Thread.sleep(prepareMillis);
                throw new SQLException("injected");
            }
        });
        if (manager.getTransaction() == null) {
            manager.begin();
        }
        bank.sql("ledger", "SELECT 1");
        try {
            manager.commit();
        } catch (RollbackException e) {
            // Only the thread that ran the prepare matters here.
        } finally {
            Bank.HOOK.remove();
        }
        return !onOwnThread.tryAcquire();
    }

    private void choice() {
        check("it needs 16 slow statements, and neither a chosen id nor a recent slow prepare", () -> {
            Checks.eventually(this::becomesFar);
            manager.begin();
            manager.setTransactionId(Bank.newId());
            Checks.equal(overlaps(500), false);
            Checks.equal(overlaps(0), false);
        });
    }

    /** Starts with a new manager. On a slow machine, an early prepare can rule its overlap out. */
    private boolean becomesFar() throws Exception {
        useBank(Duration.ofSeconds(1));
        manager.setOverlapThreshold(Duration.ofMillis(10));
        for (int i = 0; i < 15; i++) {
            Checks.equal(overlaps(0), false);
        }
        for (int i = 0; i < 100; i++) {
            if (overlaps(0)) {
                return true;
            }
        }
        return false;
    }
}
