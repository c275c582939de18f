import assent.client.AssentClient;
import assent.client.Operations;
import assent.client.Range;
import assent.client.UnknownException;
import assent.client.Update;
import assent.client.Watch;
import assent.jta.AssentTransactionManager;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.HeuristicRollbackException;
import jakarta.transaction.InvalidTransactionException;
import jakarta.transaction.NotSupportedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import jakarta.transaction.SystemException;
import jakarta.transaction.Transaction;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import javax.transaction.xa.XAResource;
import org.postgresql.jdbc.PgConnection;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** Tests the transaction manager. */
final class ManagerChecks {
    private interface ConnectionBody {
        void run(Connection connection) throws SQLException;
    }

    /** The branch timeout is so long that only the manager can have removed a prepared branch. */
    private static final Bank BANK = new Bank(Bank.CLIENT, Duration.ofHours(1));
    private static final AssentTransactionManager TM = BANK.manager;

    private ManagerChecks() {
    }

    public static void main(String[] args) throws Exception {
        specification();
        for (String name : Bank.POOLS.keySet()) {
            traps(name);
        }
        postgresql();
        Checks.check("the client computes the row of an id as the server would", () -> {
            var branch = Bank.CLIENT.newBranch("shop", Bank.PATIENT);
            String own = branch.prepareFor("x").get(0);
            String columns = branch.prepareWithId().get(0).replace("{id}", "78").replaceFirst(".*?\\), \\((.*)\\)", "$1");
            try (var connection = Bank.POOLS.get("shop").getConnection();
                    var row = connection.createStatement().executeQuery("SELECT " + columns)) {
                row.next();
                Checks.equal(own.split("\\), ")[1], "('" + row.getString(1) + "', '" + row.getString(2) + "')");
            }
        });
        outcomes(new Relay(Bank.GATEWAY));
        load(new Relay(Bank.GATEWAY));
        new OnePhaseChecks(new Relay(Bank.GATEWAY)).run();
        new OverlapChecks(new Relay(Bank.GATEWAY)).run();
        new RoundTripChecks().run();
        new BlockChecks().run();
        LockChecks.run();
        System.exit(0);
    }

    /** Also requires that the body leaves no transaction, no prepared branch and no borrowed connection. */
    private static void check(String sentence, Checks.Body body) {
        Checks.check(sentence, () -> {
            try {
                body.run();
                Checks.equal(TM.getStatus(), Status.STATUS_NO_TRANSACTION);
            } finally {
                Bank.HOOK.remove();
                TM.setOverlapThreshold(null);
                TM.setTransactionTimeout(0);
                if (TM.getTransaction() != null) {
                    TM.rollback();
                }
            }
            Checks.equal(Bank.prepared(), List.of());
            Bank.expectIdlePools();
        });
    }

    private static void rollsBack(String id, String text) throws SQLException {
        Checks.fails(RollbackException.class, text, TM::commit);
        Bank.expect(id, false);
    }

    private static Synchronization recorder(List<String> calls, String name, Checks.Body before) {
        return new Synchronization() {
            @Override
            public void beforeCompletion() {
                calls.add(name);
                try {
                    before.run();
                } catch (Exception e) {
                    throw new IllegalStateException(e);
                }
            }

            @Override
            public void afterCompletion(int status) {
                calls.add(name + " " + status);
                throw new IllegalStateException("this must not change the outcome");
            }
        };
    }

    private static void specification() {
        check("all databases, a key and an event commit together", () -> {
            try (Watch watch = Bank.CLIENT.watch(Range.prefix(""))) {
                String id = BANK.begin();
                TM.operations().event("orders", "dc1/order", "paid", id);
                TM.commit();
                Bank.expect(id, true);
                Checks.eventually(() -> watch.next().changes().stream().anyMatch(
                        change -> change instanceof Update.Event event && event.payload().toString().equals(id)));
            }
        });
        check("rollback and rollback-only undo everything", () -> {
            String id = BANK.begin();
            TM.rollback();
            BANK.begin(id);
            TM.setRollbackOnly();
            Checks.equal(TM.getRollbackOnly(), true);
            Checks.fails(RollbackException.class, "marked",
                    () -> TM.getTransaction().registerSynchronization(recorder(null, "", null)));
            rollsBack(id, "");
        });
        check("calls in the wrong state throw what the specification says", () -> {
            for (Checks.Body call : List.<Checks.Body>of(TM::commit, TM::rollback, TM::setRollbackOnly,
                    TM::getRollbackOnly, TM::operations, () -> TM.getResource("a"))) {
                Checks.fails(IllegalStateException.class, "no transaction", call);
            }
            Checks.fails(SystemException.class, "negative", () -> TM.setTransactionTimeout(-1));
            TM.begin();
            Transaction first = TM.getTransaction();
            Checks.fails(IllegalStateException.class, "already", () -> TM.resume(first));
            TM.commit();
            Checks.equal(first.getStatus(), Status.STATUS_COMMITTED);
            Checks.fails(IllegalStateException.class, "already", first::rollback);
            Checks.fails(InvalidTransactionException.class, "completed", () -> TM.resume(first));
            TM.begin();
            Checks.fails(NotSupportedException.class, "already", TM::begin);
            Checks.fails(RollbackException.class, "already", TM::commit);
        });
        check("a marked transaction skips beforeCompletion, leaves its thread, and keeps its final status", () -> {
            List<String> calls = new ArrayList<>();
            TM.begin();
            Transaction marked = TM.getTransaction();
            TM.registerInterposedSynchronization(recorder(calls, "s", () -> { }));
            marked.setRollbackOnly();
            Checks.fails(RollbackException.class, "", marked::commit);
            Checks.equal(calls, List.of("s " + Status.STATUS_ROLLEDBACK));
            Checks.equal(TM.getTransaction(), null);
            Checks.equal(marked.getStatus(), Status.STATUS_ROLLEDBACK);
        });
        check("a thread's timeout also applies to its later transactions", () -> {
            TM.setTransactionTimeout(1);
            TM.begin();
            TM.rollback();
            TM.begin();
            Checks.eventually(TM::getRollbackOnly);
            Checks.fails(RollbackException.class, "after 1000 ms", TM::commit);
        });
        check("a suspended transaction is independent, and resumes in another thread", () -> {
            String outer = BANK.begin();
            TM.putResource("a", "b");
            Transaction suspended = TM.suspend();
            String inner = BANK.begin();
            Checks.equal(TM.getResource("a"), null);
            TM.rollback();
            background(() -> {
                TM.resume(suspended);
                Checks.equal(TM.getResource("a"), "b");
                TM.commit();
            }).get();
            Bank.expect(outer, true);
            Bank.expect(inner, false);
        });
        check("synchronizations run in order, and can use a database for the first time", () -> {
            List<String> calls = new ArrayList<>();
            String id = Bank.newId();
            TM.begin();
            TM.registerInterposedSynchronization(recorder(calls, "interposed", () -> {
                for (String name : Bank.POOLS.keySet()) {
                    BANK.sql(name, "INSERT INTO item VALUES ('" + id + "')");
                }
                TM.operations().put("dc1/item/" + id, "");
            }));
            TM.getTransaction().registerSynchronization(recorder(calls, "first",
                    () -> TM.getTransaction().registerSynchronization(recorder(calls, "second", () -> { }))));
            TM.suspend().commit();
            Checks.equal(calls, List.of("first", "second", "interposed", "interposed 3", "first 3", "second 3"));
            Bank.expect(id, true);
        });
        check("a failure in beforeCompletion rolls back", () -> {
            List<String> calls = new ArrayList<>();
            String id = BANK.begin();
            TM.getTransaction().registerSynchronization(recorder(calls, "nested", TM::commit));
            rollsBack(id, "already been called");
            Checks.equal(calls, List.of("nested", "nested 4"));
        });
        check("an interrupt before the commit request rolls back the prepared branches", () -> {
            String id = BANK.begin();
            Thread.currentThread().interrupt();
            Checks.fails(RollbackException.class, "interrupted", TM::commit);
            Checks.equal(Thread.interrupted(), true);
            Bank.expect(id, false);
        });
        check("a repeated id rolls back the new work", () -> {
            String first = BANK.begin();
            TM.setTransactionId(first);
            TM.commit();
            String second = BANK.begin();
            TM.setTransactionId(first);
            rollsBack(second, "AlreadyCommittedException: an earlier transaction");
            Bank.CLIENT.cancel(second);
            BANK.begin(second);
            TM.setTransactionId(second);
            rollsBack(second, "AbortedException");
        });
        check("an XAResource that cannot be recovered is refused", () -> {
            String id = BANK.begin();
            XAResource foreign = (XAResource) Proxy.newProxyInstance(Bank.class.getClassLoader(),
                    new Class<?>[] {XAResource.class}, (self, method, args) -> null);
            Checks.fails(SystemException.class, "cannot enlist", () -> TM.getTransaction().enlistResource(foreign));
            rollsBack(id, "cannot enlist");
        });
    }

    private static FutureTask<Void> background(Checks.Body body) {
        FutureTask<Void> task = new FutureTask<>(() -> {
            body.run();
            return null;
        });
        new Thread(task).start();
        return task;
    }

    private static void traps(String name) {
        DataSource source = BANK.sources.get(name);
        String update = "UPDATE account SET balance = balance WHERE name = ";
        check(name + ": the application cannot commit or roll back its connection", () -> {
            String id = BANK.begin();
            try (Connection connection = source.getConnection(); Statement statement = connection.createStatement()) {
                for (Checks.Body call : List.<Checks.Body>of(connection::commit, connection::rollback,
                        () -> connection.setAutoCommit(true), () -> statement.execute(" commit"),
                        () -> statement.executeQuery("SELECT 1").getStatement().getConnection().commit())) {
                    Checks.fails(SQLException.class, "use the transaction manager", call);
                }
            }
            rollsBack(id, "use the transaction manager");
        });
        check(name + ": savepoints work, and a branch that changes nothing commits", () -> {
            TM.begin();
            try (Connection connection = source.getConnection()) {
                Savepoint savepoint = connection.setSavepoint();
                Checks.fails(SQLException.class, "", () -> BANK.sql(name, "SELECT nonsense"));
                connection.rollback(savepoint);
            }
            TM.commit();
        });
        check(name + ": a connection works only in the transaction in which it was obtained", () -> {
            try (Connection early = source.getConnection(); Statement outside = early.createStatement()) {
                outside.execute("SELECT 1");
                TM.begin();
                Statement inside = source.getConnection().createStatement();
                Checks.fails(SQLException.class, "after begin", () -> outside.execute("SELECT 1"));
                Checks.fails(RollbackException.class, "after begin", TM::commit);
                Checks.fails(SQLException.class, "no longer active", () -> inside.execute("SELECT 1"));
            }
        });
        check(name + ": a connection that is already in a transaction is refused", () -> {
            try (Connection shared = Bank.POOLS.get(name).getConnection()) {
                DataSource single = new SingleConnectionDataSource(shared, true);
                String id = BANK.begin();
                Bank.execute(TM.dataSource(name, single), update + "'bob'");
                Checks.fails(SQLException.class, "", () -> TM.dataSource(name, single).getConnection());
                rollsBack(id, "");
            }
        });
        check(name + ": a connection to the wrong kind of server is refused", () -> {
            String id = BANK.begin();
            DataSource wrong = TM.dataSource(name.equals("ledger") ? "shop" : "ledger", Bank.POOLS.get(name));
            Bank.execute(wrong, update + "'bob'");
            rollsBack(id, "its data source connects to");
        });
        check(name + ": a timeout ends a blocked statement and releases the locks", () -> {
            try (Connection holder = Bank.POOLS.get(name).getConnection()) {
                holder.setAutoCommit(false);
                holder.createStatement().execute(update + "'bob'");
                String id = Bank.newId();
                TM.setTransactionTimeout(1);
                Checks.fails(SQLException.class, "", () -> {
                    BANK.begin(id);
                    BANK.sql(name, update + "'bob'");
                });
                Checks.fails(SQLException.class, "timed out", () -> BANK.sql(name, "SELECT 1"));
                for (DataSource pool : Bank.POOLS.values()) {
                    Bank.execute(pool, "INSERT INTO item VALUES ('" + id + "')");
                    Bank.execute(pool, "DELETE FROM item WHERE id = '" + id + "'");
                }
                rollsBack(id, "timed out");
            }
        });
        if (name.equals("ledger")) {
            return;
        }
        check(name + ": a swallowed deadlock rolls back", () -> {
            String id = BANK.begin();
            BANK.sql(name, update + "'alice'");
            try (Connection rival = Bank.POOLS.get(name).getConnection();
                    Statement statement = rival.createStatement()) {
                rival.setAutoCommit(false);
                // InnoDB chooses the transaction that has written less as the victim.
                for (int i = 0; i < 20; i++) {
                    statement.execute("INSERT INTO item VALUES ('" + Bank.newId() + "')");
                }
                statement.execute(update + "'bob'");
                FutureTask<Void> waiting = background(() -> statement.execute(update + "'alice'"));
                Checks.fails(SQLException.class, "Deadlock", () -> BANK.sql(name, update + "'bob'"));
                waiting.get();
            }
            Checks.fails(SQLException.class, "no longer active", () -> BANK.sql(name, "SELECT 1"));
            rollsBack(id, "Deadlock");
        });
    }

    private static void postgresql() {
        check("ledger: a swallowed SQL error rolls back", () -> {
            String id = BANK.begin();
            Checks.fails(SQLException.class, "zero", () -> BANK.sql("ledger", "SELECT 1 / 0"));
            rollsBack(id, "current transaction is aborted");
        });
        check("ledger: a COMMIT through an object of the driver is reported as a mixed outcome", () -> {
            List<ConnectionBody> commits = List.of(
                    connection -> connection.unwrap(PgConnection.class).commit(),
                    connection -> connection.createArrayOf("int4", new Object[0]).getResultSet().getStatement()
                            .getConnection().commit());
            for (ConnectionBody commit : commits) {
                TM.begin();
                BANK.sql("ledger", "SELECT 1");
                commit.run(BANK.sources.get("ledger").getConnection());
                Checks.fails(HeuristicMixedException.class, "the application ran COMMIT", TM::commit);
            }
        });
        check("ledger: a return to a savepoint is not mistaken for the end of the transaction", () -> {
            String id = BANK.begin();
            Connection connection = BANK.sources.get("ledger").getConnection();
            Savepoint savepoint = connection.setSavepoint();
            BANK.sql("ledger", "SELECT 1; SELECT 2");
            connection.rollback(savepoint);
            TM.commit();
            Bank.expect(id, true);
        });
    }

    /** Begins a transaction whose prepare in MariaDB fails, because its row of the journal already exists. */
    static void beginWithBlockedJournal(Bank bank, String id) throws Exception {
        List<String> names = new ArrayList<>();
        Bank.HOOK.set(step -> {
            if (step.matches("before shop .*XA START .*")) {
                names.add(step.split("XA START ")[1].split("'")[1]);
            }
        });
        bank.begin(id);
        Bank.HOOK.remove();
        bank.sql("shop", "INSERT INTO assent_journal VALUES ('" + names.get(0) + "', '')");
    }

    private static void load(Relay relay) {
        relay.keepsNames = true;
        check("names come with commits, are used once, and are not used when they are old", () -> {
            Bank relayed = new Bank(AssentClient.builder(relay.url).timeout(Bank.PATIENT).build(), Duration.ofHours(1));
            AtomicInteger requests = new AtomicInteger();
            relay.hook = (step, path) -> {
                requests.addAndGet(step.equals("before POST") ? 1 : 0);
                return 0;
            };
            relayed.manager.setOnePhase(false);
            relayed.manager.setOverlapThreshold(Bank.NEVER);
            List<String> prepares = new ArrayList<>();
            Bank.HOOK.set(step -> prepares.addAll(step.startsWith("before ledger PREPARE") ? List.of(step) : List.of()));
            Checks.Body transaction = () -> {
                relayed.manager.begin();
                relayed.sql("ledger", "SELECT txid_current()");
                relayed.manager.commit();
            };
            while (prepares.size() < requests.get() + 2) {
                transaction.run();
            }
            int before = requests.get();
            Thread.sleep(1100);
            transaction.run();
            Checks.equal(requests.get(), before + 1);
            Checks.equal(new HashSet<>(prepares).size(), prepares.size());
        });
        check("concurrent transactions, whose branches the participants look up together, commit", () -> {
            List<FutureTask<Void>> tasks = new ArrayList<>();
            CyclicBarrier together = new CyclicBarrier(8);
            for (int i = 0; i < together.getParties(); i++) {
                tasks.add(background(() -> {
                    String id;
                    try {
                        id = BANK.begin();
                    } finally { // Otherwise the other threads would wait forever, and hide the exception.
                        together.await();
                    }
                    TM.commit();
                    Bank.expect(id, true);
                }));
            }
            for (FutureTask<Void> task : tasks) {
                task.get();
            }
        });
    }

    private static void outcomes(Relay relay) {
        check("a failure to write MariaDB's journal stops the prepare", () -> {
            String id = Bank.newId();
            beginWithBlockedJournal(BANK, id);
            rollsBack(id, "Duplicate");
        });
        check("a failed check rolls back every branch", () -> {
            String id = BANK.begin();
            TM.operations().checkExists("dc1/none", true);
            rollsBack(id, "CHECK_FAILED");
            Checks.eventually(() -> Bank.prepared().isEmpty());
        });
        check("a failed prepare rolls back the branches that are already prepared", () -> {
            TM.setOverlapThreshold(Bank.NEVER);
            String id = BANK.begin();
            AtomicInteger prepares = new AtomicInteger();
            Bank.HOOK.set(step -> {
                if (step.matches("before .*PREPARE .*") && prepares.incrementAndGet() == Bank.POOLS.size()) {
                    throw new SQLException("injected");
                }
            });
            rollsBack(id, "injected");
        });
        check("an unknown outcome leaves the branches prepared for Assent", () -> {
            Bank relayed = new Bank(AssentClient.builder(relay.url).timeout(Bank.PATIENT).build(), Duration.ofHours(1));
            String id = relayed.begin();
            List<String> calls = new ArrayList<>();
            relayed.manager.registerInterposedSynchronization(recorder(calls, "s", () -> { }));
            AtomicInteger requests = new AtomicInteger();
            relay.hook = (step, path) -> step.endsWith("POST") ? 0 : requests.incrementAndGet() == 1 ? 504 : 401;
            SystemException e = Checks.fails(SystemException.class, "unknown", relayed.manager::commit);
            Checks.equal(((UnknownException) e.getCause()).id().isPresent(), true);
            Checks.equal(calls, List.of("s", "s " + Status.STATUS_UNKNOWN));
            Bank.expectIdlePools();
            Operations late = new Operations().put("dc1/item/" + id, "");
            Bank.prepared().forEach(late::branch);
            Bank.CLIENT.commit(late);
            Bank.expect(id, true);
        });
        check("the gateway's report of a mixed outcome becomes a heuristic exception", () -> {
            Bank relayed = new Bank(AssentClient.builder(relay.url).timeout(Bank.PATIENT).build(), Duration.ofHours(1));
            relay.body = "{\"status\": \"mixed\", \"reason\": \"MIXED\", \"message\": \"injected\"}";
            relay.hook = (step, path) -> step.equals("after PUT") ? 500 : 0;
            relayed.begin();
            Checks.fails(HeuristicMixedException.class, "MixedException", relayed.manager::commit);
            relayed.manager.setOnePhase(false);
            relayed.manager.begin();
            relayed.sql("ledger", "SELECT txid_current()");
            Checks.fails(HeuristicRollbackException.class, "MixedException", relayed.manager::commit);
        });
    }
}
