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
        failedPrepares();
        choice();
    }

    /** Also requires that the body leaves no prepared branch and no borrowed connection. */
    private void check(String sentence, Checks.Body body) {
        Checks.check("overlap: " + sentence, () -> {
            useBank(HOUR);
            requests.clear();
            relay.editAnswer = text -> text;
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
            if (step.matches("before (ledger|shop) .*PREPARE .*")) {
                sent.await();
            } else if (step.matches("after (ledger|shop) .*PREPARE .*")) {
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
            manager.operations().put("dc1/unused", "");
            bank.sources.get("ledger").getConnection().unwrap(org.postgresql.jdbc.PgConnection.class).commit();
            Checks.fails(HeuristicMixedException.class, "the application ran COMMIT", manager::commit);
            Checks.eventually(() -> requests.contains("after PUT"));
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
            try (Connection connection = Bank.POOLS.get("shop").getConnection();
                    Statement statement = connection.createStatement()) {
                // An abort can roll its branch back, so the commit gets another one.
                String held = prepareLocked(statement, Duration.ofSeconds(3));
                // Through the relay, the request has the gateway's own, shorter timeout.
                AssentClient client = AssentClient.builder(relay.url).timeout(Bank.PATIENT).build();
                Checks.fails(AbortedException.class, "nothing is prepared", () -> client.commit(new Operations().branch(held)));
                statement.execute("DO RELEASE_LOCK('" + held + "')");
                String released = prepareLocked(statement, HOUR);
                statement.execute("DO RELEASE_LOCK('" + released + "')");
                Bank.CLIENT.commit(new Operations().branch(released));
            }
            Checks.eventually(() -> Bank.prepared().isEmpty());
        });
    }

    private static String prepareLocked(Statement statement, Duration timeout) throws SQLException {
        Branch branch = Bank.CLIENT.newBranch("shop", timeout);
        statement.execute("DO GET_LOCK('" + branch.name() + "', 0)");
        for (List<String> commands : List.of(branch.begin(), branch.prepare())) {
            for (String command : commands) {
                statement.execute(command);
            }
        }
        return branch.name();
    }

    private void failedPrepares() {
        check("a rejected prepare rolls back the other branches without the gateway's answer", () -> {
            CountDownLatch reported = new CountDownLatch(1);
            relay.hook = (step, path) -> {
                if (step.equals("before PUT")) {
                    reported.await();
                }
                requests.add(step);
                return 0;
            };
            String id = Bank.newId();
            manager.begin();
            bank.sql("shop", "INSERT INTO item VALUES ('" + id + "')");
            bank.sql("ledger", "INSERT INTO trial_deferred VALUES (1), (1)");
            Checks.fails(RollbackException.class, "duplicate", manager::commit);
            Checks.equal(Bank.prepared(), List.of());
            reported.countDown();
            Checks.eventually(() -> requests.contains("after PUT"));
            Bank.expect(id, false);
        });
        check("a failed prepare after a write to a non-transactional table is a mixed outcome", () -> {
            ManagerChecks.beginWithBlockedJournal(bank, Bank.newId());
            bank.sql("shop", "INSERT INTO trial_myisam VALUES (1)");
            Checks.fails(HeuristicMixedException.class, "Duplicate", manager::commit);
        });
    }

    /** Starts with a new manager without a threshold. The gateway gives this distance, and aborts each request. */
    private void useGateway(int millis, boolean isDistant) {
        useBank(HOUR);
        manager.setOverlapThreshold(null);
        relay.editAnswer = text -> text.replaceAll("\"round_trip_ms\": *\\d+", "\"round_trip_ms\": " + millis)
                .replaceAll("\"distant\": *\\w+", "\"distant\": " + isDistant);
        relay.body = "{\"status\": \"aborted\", \"reason\": \"SQL_FAILED\", \"message\": \"injected\", \"repeatable\": true}";
        relay.hook = (step, path) -> step.equals("before PUT") ? 409 : 0;
    }

    private Void writeRowAndKey() throws SQLException {
        bank.sql("ledger", "INSERT INTO note VALUES ('" + Bank.newId() + "')");
        manager.operations().put("dc1/unused", "");
        return null;
    }

    /** Aborts a transaction, and returns whether it has prepared in the background. */
    private boolean overlaps() throws Exception {
        List<String> steps = new CopyOnWriteArrayList<>();
        bank.background = steps::add;
        manager.begin();
        writeRowAndKey();
        Checks.fails(RollbackException.class, "injected", manager::commit);
        return steps.toString().contains("PREPARE TRANSACTION");
    }

    private void choice() {
        check("the manager's threshold takes precedence over the gateway's decision", () -> {
            useGateway(20, true);
            Checks.equal(overlaps(), true);
            manager.setOverlapThreshold(Duration.ofMillis(21));
            Checks.equal(overlaps(), false);
            useGateway(20, false);
            Checks.equal(overlaps(), false);
            manager.setOverlapThreshold(Duration.ofMillis(20));
            Checks.equal(overlaps(), true);
        });
        check("after a late prepare, only the later attempts of that call wait for their prepares", () -> {
            useGateway(20, true);
            List<String> locks = new CopyOnWriteArrayList<>();
            bank.background = step -> {
                if (step.matches("before shop .*XA PREPARE .*")) {
                    locks.add(step.contains("GET_LOCK") ? "overlaps" : "waits");
                }
            };
            for (int call = 0; call < 2; call++) {
                Semaphore first = new Semaphore(1);
                relay.hook = (step, path) -> step.equals("before PUT") && first.tryAcquire() ? 409 : 0;
                manager.retry(() -> {
                    bank.sql("shop", "INSERT INTO note VALUES ('" + Bank.newId() + "')");
                    return writeRowAndKey();
                });
            }
            Checks.equal(locks, List.of("overlaps", "waits", "overlaps", "waits"));
        });
        check("with a chosen id, the databases prepare at the same time, and before the request", () -> {
            CountDownLatch together = new CountDownLatch(Bank.POOLS.size());
            bank.background = step -> {
                if (step.matches("after .*PREPARE .*")) {
                    together.countDown();
                    together.await();
                    requests.add("prepared");
                }
            };
            String id = bank.begin();
            manager.setTransactionId(id);
            manager.commit();
            Checks.equal(together.getCount(), 0L);
            Checks.equal(requests.lastIndexOf("prepared") < requests.indexOf("before PUT"), true);
            Bank.expect(id, true);
        });
    }
}
