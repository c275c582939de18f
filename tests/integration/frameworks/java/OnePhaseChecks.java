import assent.client.AssentClient;
import assent.jta.AssentTransactionManager;
import assent.jta.TransactionSavepoint;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.SystemException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.transaction.xa.XAResource;
import org.postgresql.jdbc.PgConnection;

/** Tests the parts of one-phase commit, readers and savepoints that the conformance suite does not cover. */
final class OnePhaseChecks {
    private final Relay relay;
    private final List<String> steps = new CopyOnWriteArrayList<>();
    private final AssentClient client;
    private Bank bank;
    private AssentTransactionManager manager;
    private String id;

    OnePhaseChecks(Relay relay) {
        this.relay = relay;
        client = AssentClient.builder(relay.url).timeout(Bank.PATIENT).build();
    }

    private void newManager() {
        bank = new Bank(client, Duration.ofHours(1));
        bank.background = steps::add;
        manager = bank.manager;
    }

    /** Gives each data source a name from the gateway, however long that takes. */
    private void obtainNames() throws Exception {
        manager.begin();
        manager.operations().put("dc1/unused", "");
        for (String name : Bank.POOLS.keySet()) {
            bank.sql(name, "SELECT 1");
        }
        manager.rollback();
    }

    private void check(String sentence, Checks.Body body) {
        Checks.check("one phase: " + sentence, () -> {
            relay.hook = (step, path) -> {
                steps.add(step);
                return 0;
            };
            Bank.HOOK.set(steps::add);
            id = Bank.newId();
            newManager();
            obtainNames();
            steps.clear();
            try {
                body.run();
            } finally {
                Bank.HOOK.remove();
                if (manager.getTransaction() != null) {
                    manager.rollback();
                }
            }
            Checks.equal(Bank.prepared(), List.of());
            Bank.expectIdlePools();
        });
    }

    private void write(String name) throws SQLException {
        bank.sql(name, "INSERT INTO note VALUES ('" + id + "')");
    }

    private void expectRowsIn(String... names) throws SQLException {
        for (String name : Bank.POOLS.keySet()) {
            Checks.equal(Bank.query(name, "SELECT '" + name + "' FROM note WHERE id = '" + id + "'"),
                    List.of(names).contains(name) ? List.of(name) : List.of());
        }
    }

    private long count(String pattern) {
        return steps.stream().filter(step -> step.matches("before " + pattern)).count();
    }

    void run() {
        for (String name : Bank.POOLS.keySet()) {
            alone(name);
            together(name, name.equals("ledger") ? "shop" : "ledger");
        }
        postgresql();
        mariadb();
        resources();
        withoutWaiting();
    }

    private void withoutWaiting() {
        check("a commit waits for the databases in any case if a branch stays unprepared", () -> {
            manager.setWaitForDatabases(false);
            for (boolean locks : List.of(false, true)) {
                id = Bank.newId();
                manager.begin();
                bank.sql("ledger", locks ? "SELECT pg_advisory_xact_lock(1)" : "SELECT 1");
                write("shop");
                manager.operations().put("dc1/unused", "");
                manager.commit();
                Checks.equal(relay.lastRequest.contains("\"nowait\":true"), locks);
                Checks.eventually(() -> Bank.prepared().isEmpty());
            }
        });
    }

    private void alone(String name) {
        check(name + ": a write needs no request, and no more statements than a local transaction", () -> {
            manager.begin();
            bank.sql(name, "/* a comment */ INSERT INTO note VALUES ('" + id + "');");
            Checks.equal(bank.sources.get(name).getConnection().getAutoCommit(), false);
            manager.commit();
            Checks.equal(count(".*"), Map.of("ledger", 1L, "shop", 3L, "depot", 3L).get(name));
            expectRowsIn(name);
        });
        check(name + ": a temporary table works, and the rest can still roll back", () -> {
            for (Checks.Body end : List.<Checks.Body>of(manager::rollback, manager::commit)) {
                expectRowsIn();
                manager.begin();
                bank.sql(name, "CREATE TEMPORARY TABLE work (n int)");
                write(name);
                bank.sql(name, name.equals("ledger") ? "DROP TABLE work" : "DROP TEMPORARY TABLE work");
                end.run();
            }
            expectRowsIn(name);
        });
        check(name + ": even without direct commits, a read-only transaction is not prepared, and cannot write", () -> {
            manager.setOnePhase(false);
            manager.begin();
            manager.setTransactionReadOnly();
            bank.sql(name, "SELECT * FROM note");
            manager.commit();
            Checks.equal(count("(POST|PUT|.*PREPARE.*)"), 0L);
            manager.begin();
            manager.setTransactionReadOnly();
            Checks.fails(SQLException.class, "", () -> write(name));
            manager.rollback();
            expectRowsIn();
        });
        check(name + ": a read-only transaction can commit a key, and leaves its connection writable", () -> {
            manager.begin();
            manager.setTransactionReadOnly();
            bank.sql(name, "SELECT * FROM note");
            manager.operations().put("dc1/" + id, "");
            manager.commit();
            Checks.equal(Bank.CLIENT.get("dc1/" + id).isPresent(), true);
            write(name);
        });
    }

    private void together(String name, String other) {
        check(name + ": a reader is not prepared, but a second writer is", () -> {
            manager.begin();
            write(other);
            bank.sql(name, "SELECT * FROM note");
            manager.commit();
            Checks.equal(count("(POST|PUT|.*PREPARE.*)"), 0L);
            manager.begin();
            bank.sql(other, "DELETE FROM note WHERE id = '" + id + "'");
            write(name);
            manager.commit();
            Checks.equal(count(".*PREPARE.*"), 2L);
            expectRowsIn(name);
        });
        check(name + ": a savepoint undoes keys, a later database and a mark for rollback", () -> {
            manager.begin();
            write(other);
            TransactionSavepoint savepoint = manager.setSavepoint();
            write(name);
            manager.operations().put("dc1/" + id, "");
            Checks.fails(SQLException.class, "uplicate", () -> write(other));
            manager.setRollbackOnly();
            savepoint.rollback();
            savepoint.release();
            manager.commit();
            expectRowsIn(other);
            Checks.equal(Bank.CLIENT.get("dc1/" + id).isPresent(), false);
        });
    }

    private void postgresql() {
        check("a write to a foreign table is not taken for a read", () -> {
            manager.begin();
            bank.sql("ledger", "INSERT INTO foreign_note VALUES ('" + id + "')");
            write("shop");
            Checks.fails(RollbackException.class, "cannot PREPARE", manager::commit);
            expectRowsIn();
        });
        check("a reader keeps its locks until the writer has committed", () -> {
            List<String> locks = new ArrayList<>();
            Bank.HOOK.set(step -> locks.addAll(!step.matches("after shop .*XA COMMIT.*") ? List.of()
                    : Bank.query("ledger", "SELECT mode FROM pg_locks WHERE locktype = 'advisory' AND objid = 53")));
            manager.begin();
            bank.sql("ledger", "SELECT pg_advisory_xact_lock(53)");
            write("shop");
            manager.commit();
            Checks.equal(locks, List.of("ExclusiveLock"));
        });
        check("a ROLLBACK through the driver is no success", () -> {
            manager.begin();
            write("ledger");
            bank.sources.get("ledger").getConnection().unwrap(PgConnection.class).rollback();
            Checks.fails(HeuristicMixedException.class, "the application ran", manager::commit);
        });
        check("a branch of another role is rolled back at once if a later prepare fails", () -> {
            manager.setOverlapThreshold(Bank.NEVER);
            Bank.HOOK.set(step -> Checks.equal(step.matches("before shop .*PREPARE.*"), false));
            bank.begin(id);
            bank.sql("ledger", "SET LOCAL ROLE \"trial's tenant\"");
            Checks.fails(RollbackException.class, "wanted false", manager::commit);
            Checks.equal(Bank.query("ledger", "SELECT current_user"), List.of("app"));
        });
    }

    private void mariadb() {
        check("a lost answer to XA COMMIT is unknown", () -> {
            Bank.HOOK.set(step -> {
                if (step.matches("after shop .*XA COMMIT.*")) {
                    throw new SQLException("injected", "08S01");
                }
            });
            manager.begin();
            write("shop");
            Checks.fails(SystemException.class, "unknown", manager::commit);
            expectRowsIn("shop");
        });
        check("a branch that began without a gateway is not prepared", () -> badName("", "before any gateway"));
        check("a branch with a name of another cluster is not prepared", () -> {
            var connection = (HttpURLConnection) URI.create(Bank.GATEWAY + "/v1/branches/shop").toURL().openConnection();
            connection.setRequestMethod("POST");
            String answer = new String(connection.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                    .replaceAll("\"keep_ms\": ?\\d+", "\"keep_ms\":0");
            badName(answer.replaceAll("assent-[0-9a-f]{16}", "assent-" + "0".repeat(16)), "has changed");
        });
        check("the journal of another participant in the default database is not used", () -> {
            bank.sql("shop", "CREATE TABLE trial_schema.assent_journal (entry text, name text)");
            bank.begin(id);
            bank.sql("shop", "USE trial_schema");
            manager.commit();
            Bank.POOLS.get("shop").getHikariPoolMXBean().softEvictConnections();
            Checks.equal(Bank.query("shop", "SELECT entry FROM trial_schema.assent_journal"), List.of());
            bank.sql("shop", "DROP TABLE trial_schema.assent_journal");
            Bank.expect(id, true);
        });
    }

    /** The gateway's first answer has this body, or is an error. A repeated transaction must commit. */
    private void badName(String body, String why) throws Exception {
        newManager();
        relay.body = body;
        relay.hook = (step, path) -> !path.contains("shop") ? 0 : body.isEmpty() ? 403 : 200;
        if (!body.isEmpty()) {
            obtainNames();
        }
        Checks.Body transfer = () -> {
            manager.begin();
            write("ledger");
            write("shop");
            relay.hook = Relay.NONE;
            manager.commit();
        };
        Checks.fails(RollbackException.class, why, transfer);
        transfer.run();
        expectRowsIn("ledger", "shop");
    }

    private void resources() {
        check("a resource manager gets one prepare if it can join its branch, and otherwise two", () -> {
            for (boolean joins : new boolean[] {true, false}) {
                FakeResource resource = new FakeResource();
                manager.setRecovery(XaChecks.recovery(client, "dc1/joined/", Map.of("a", resource)));
                manager.begin();
                manager.getTransaction().enlistResource(resource);
                manager.getTransaction().delistResource(resource, XAResource.TMSUCCESS);
                resource.errors.putAll(joins ? Map.of() : Map.of("start", "XAER_INVAL"));
                manager.getTransaction().enlistResource(resource);
                manager.commit();
                Checks.equal(resource.trace(),
                        "start end join " + (joins ? "end prepare commit" : "start end prepare prepare commit commit"));
            }
        });
        check("a return to a savepoint that cannot undo a resource rolls back everything", () -> {
            FakeResource resource = new FakeResource();
            manager.setRecovery(XaChecks.recovery(client, "dc1/joined/", Map.of("a", resource)));
            manager.begin();
            TransactionSavepoint savepoint = manager.setSavepoint();
            manager.getTransaction().enlistResource(resource);
            savepoint.rollback();
            Checks.fails(RollbackException.class, "cannot undo", manager::commit);
        });
    }
}
