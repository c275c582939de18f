import assent.client.AssentClient;
import assent.jta.AssentTransactionManager;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.transaction.RollbackException;
import jakarta.transaction.SystemException;
import jakarta.transaction.Transaction;
import java.io.IOException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;

/** Tests deadlocks between databases, timeouts and retries. The checks run at the same time, each with its own row. */
final class LockChecks {
    private interface Body {
        void run(LockChecks test) throws Exception;
    }

    private static final List<FutureTask<Void>> RUNNING = new ArrayList<>();

    private final Relay relay = new Relay(Bank.GATEWAY);
    private Bank bank = new Bank(AssentClient.builder(relay.url).timeout(Bank.PATIENT).build(), Bank.PATIENT);
    private AssentTransactionManager manager = bank.manager;
    private final String row = Bank.newId().substring(0, 18);
    private final String update = "UPDATE account SET balance = balance + 1 WHERE name = '" + row + "'";
    private final AtomicInteger runs = new AtomicInteger();

    private LockChecks() throws Exception {
        for (var pool : Bank.POOLS.values()) {
            Bank.execute(pool, "INSERT INTO account VALUES ('" + row + "', 0)");
        }
    }

    static void run() throws Exception {
        for (String other : Bank.POOLS.keySet().stream().skip(1).toList()) {
            check("opposite orders have one victim, which waits in " + other, test -> test.deadlock(other, "ledger"));
            check("with " + other + ", the victim can also wait in ledger", test -> test.deadlock("ledger", other));
        }
        check("retry() commits both transactions of a deadlock", LockChecks::retriedDeadlock);
        for (String name : Bank.POOLS.keySet()) {
            check("retry() does not repeat a timeout that ends a wait in " + name, test -> test.timeout(name));
        }
        check("after a change of the password, a cancellation uses the pool", LockChecks::newPassword);
        check("retry() repeats conflicts and lost connections, and no other errors", LockChecks::conflicts);
        check("retry() gives up at the timeout, and repeats no inner work or one-phase commit", LockChecks::limits);
        for (FutureTask<Void> each : RUNNING) {
            each.get();
        }
    }

    private static void check(String sentence, Body body) {
        RUNNING.add(start(() -> {
            Checks.check(sentence, () -> body.run(new LockChecks()));
            return null;
        }));
    }

    static <T> FutureTask<T> start(Callable<T> work) {
        FutureTask<T> task = new FutureTask<>(work);
        new Thread(task).start();
        return task;
    }

    private void expect(int balance, String... names) throws SQLException {
        for (String name : names) {
            Checks.equal(Bank.query(name, "SELECT balance FROM account WHERE name = '" + row + "' FOR UPDATE"),
                    List.of(Integer.toString(balance)));
        }
    }

    private Void cross(String first, CountDownLatch both, String second) throws Exception {
        bank.sql(first, update);
        both.countDown();
        both.await();
        bank.sql(second, update);
        return null;
    }

    /**
     * Returns the error of a victim, after it has checked that the transaction cannot commit. The victim's rollback in
     * one database can end its wait in another before the cancellation arrives. Only its commit then fails.
     */
    private SQLException commitUnlessVictim(Checks.Body work) throws Exception {
        manager.begin();
        try {
            work.run();
        } catch (SQLTransactionRollbackException e) {
            Checks.fails(SQLTransactionRollbackException.class, e.getMessage(), () -> bank.sql("ledger", "SELECT 1"));
            Checks.fails(RollbackException.class, e.getMessage(), manager::commit);
            return e;
        }
        return commitUnlessVictim();
    }

    private SQLException commitUnlessVictim() throws Exception {
        try {
            manager.commit();
            return null;
        } catch (RollbackException e) {
            if (e.getCause() instanceof SQLTransactionRollbackException cause) {
                return cause;
            }
            throw e;
        }
    }

    private void deadlock(String first, String second) throws Exception {
        bank = new Bank(Bank.CLIENT, Bank.PATIENT); // The relay would drop the reports' headers.
        manager = bank.manager;
        CountDownLatch both = new CountDownLatch(2);
        FutureTask<SQLException> older = start(() -> commitUnlessVictim(() -> cross(first, both, second)));
        Checks.eventually(() -> both.getCount() == 1);
        SQLException younger = commitUnlessVictim(() -> cross(second, both, first));
        Checks.equal(younger == null, older.get() != null);
        SQLException error = younger == null ? older.get() : younger;
        boolean inLedger = (younger == null ? second : first).equals("ledger");
        Checks.equal(error.getSQLState() + " " + error.getErrorCode(), inLedger ? "40P01 0" : "40001 1213");
        expect(1, first, second);
    }

    private void retriedDeadlock() throws Exception {
        CountDownLatch both = new CountDownLatch(2);
        FutureTask<Void> other = start(() -> manager.retry(() -> cross("ledger", both, "shop")));
        manager.retry(() -> cross("shop", both, "ledger"));
        other.get();
        expect(2, "ledger", "shop");
    }

    private void timeout(String name) throws Exception {
        try (Connection holder = Bank.POOLS.get(name).getConnection()) {
            holder.setAutoCommit(false);
            holder.createStatement().execute(update);
            manager.setTransactionTimeout(2);
            Checks.fails(SQLException.class, "", () -> manager.retry(() -> {
                runs.incrementAndGet();
                try {
                    return cross(name.equals("shop") ? "ledger" : "shop", new CountDownLatch(1), name);
                } catch (SQLException e) {
                    throw new SQLException("this would be repeated without the timeout", "40001", e);
                }
            }));
            holder.rollback();
        }
        Checks.equal(runs.get(), 1);
        expect(0, "ledger", "shop", name);
    }

    private void newPassword() throws Exception {
        String url = Bank.POOLS.get("shop").getJdbcUrl().split("\\?")[0] + "?sslMode=disable";
        String grant = "GRANT ALL ON bank.* TO rotating@localhost IDENTIFIED BY ";
        LockChecks held = new LockChecks();
        try (Connection root = DriverManager.getConnection(url, "root", ""); HikariDataSource pool = new HikariDataSource()) {
            root.createStatement().execute(grant + "'old'");
            pool.setJdbcUrl(url);
            pool.setUsername("rotating");
            pool.setPassword("old");
            pool.setMaximumPoolSize(1);
            pool.setConnectionInitSql("SET innodb_lock_wait_timeout = 1000");
            bank.sources.put("shop", manager.dataSource("shop", pool));
            manager.begin();
            bank.sql("shop", update);
            root.createStatement().execute(grant + "'new'");
            pool.setPassword("new");
            root.setAutoCommit(false);
            root.createStatement().execute(held.update);
            Transaction transaction = manager.getTransaction();
            FutureTask<Void> rollback = start(() -> {
                Checks.eventually(() -> root.createStatement().executeQuery(
                        "SELECT 1 FROM information_schema.processlist WHERE info = \"" + held.update + "\"").next());
                transaction.rollback();
                return null;
            });
            Checks.fails(SQLException.class, "", () -> bank.sql("shop", held.update));
            rollback.get();
            expect(0, "shop");
        }
    }

    /** Runs a transfer whose first attempt also runs the fault, and returns the number of attempts. */
    private int transfer(Checks.Body fault) throws Exception {
        runs.set(0);
        Callable<Integer> work = () -> {
            cross("ledger", new CountDownLatch(1), "shop");
            if (runs.incrementAndGet() == 1) {
                fault.run();
            }
            return runs.get();
        };
        return manager.retry(work);
    }

    private void failsOnce(Class<? extends Exception> type, String text, Checks.Body fault) {
        Checks.fails(type, text, () -> transfer(fault));
        Checks.equal(runs.get(), 1);
    }

    private void raise(String state) throws SQLException {
        bank.sql("ledger", "DO 'BEGIN RAISE SQLSTATE ''" + state + "''; END'");
    }

    private void conflicts() throws Exception {
        for (Checks.Body fault : List.<Checks.Body>of(() -> raise("40001"), () -> raise("55P03"),
                () -> bank.sql("shop", "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205"),
                () -> bank.sql("shop", "KILL CONNECTION_ID()"),
                () -> bank.sql("ledger", "SELECT pg_terminate_backend(pg_backend_pid())"))) {
            Checks.equal(transfer(fault), 2);
        }
        failsOnce(SQLException.class, "23505", () -> raise("23505"));
        failsOnce(RollbackException.class, "", manager::setRollbackOnly);
        failsOnce(IOException.class, "own", () -> {
            throw new IOException("own");
        });
        expect(5, "ledger", "shop");
    }

    private void limits() throws Exception {
        AssentTransactionManager hurried =
                new AssentTransactionManager(AssentClient.builder(relay.url).timeout(Duration.ofMillis(200)).build());
        Checks.fails(SQLException.class, "always", () -> hurried.retry(() -> {
            throw new SQLException("always", "40001");
        }));
        manager.begin();
        failsOnce(SQLException.class, "40001", () -> raise("40001"));
        manager.rollback();
        runs.set(0);
        Checks.fails(SystemException.class, "unknown", () -> manager.retry(() -> {
            runs.incrementAndGet();
            bank.sql("shop", update);
            Bank.HOOK.set(step -> {
                if (step.matches("after .*ONE PHASE.*")) {
                    throw new SQLException("the answer was lost", "08S01");
                }
            });
            return null;
        }));
        Checks.equal(runs.get(), 1);
        expect(1, "shop");
    }
}
