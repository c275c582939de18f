import assent.client.AbortedException;
import assent.client.AssentClient;
import assent.client.Operations;
import assent.client.RefusedException;
import assent.jta.AlreadyCommittedException;
import assent.jta.AssentTransactionManager;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.transaction.NotSupportedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.SystemException;
import java.io.StringReader;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.postgresql.PGConnection;
import org.postgresql.jdbc.PgConnection;
import org.springframework.jdbc.core.JdbcTemplate;

/** Tests the rules for outside work, savepoints, locks, ids and marks where JDBC has ways that the scenarios lack. */
final class BlockChecks {
    private Bank bank;
    private AssentTransactionManager manager;
    private String id;

    private void check(String sentence, Checks.Body body) {
        Checks.check(sentence, () -> {
            bank = new Bank(Bank.CLIENT, Duration.ofHours(1));
            manager = bank.manager;
            id = Bank.newId();
            try {
                body.run();
            } finally {
                Bank.HOOK.remove();
                if (manager.getTransaction() != null) {
                    manager.rollback();
                }
            }
        });
    }

    void run() {
        outside();
        Bank.POOLS.keySet().forEach(this::savepoints);
        locks();
        ids();
        Bank.POOLS.keySet().stream().skip(1).forEach(this::marks);
    }

    private Connection connect(String name) throws SQLException {
        return bank.sources.get(name).getConnection();
    }

    private String insert() {
        return "INSERT INTO note VALUES ('" + id + "')";
    }

    private void put(String suffix) {
        manager.operations().put("dc1/" + id + suffix, "");
    }

    private void expectKeys(String wanted) {
        Checks.equal(String.join("", List.of("a", "b", "c").stream()
                .filter(suffix -> Bank.CLIENT.get("dc1/" + id + suffix).isPresent()).toList()), wanted);
    }

    private void outside() {
        check("a refused commit of keys or a second manager fails the transaction, and reads do not", () -> {
            AssentClient other = AssentClient.builder(Bank.GATEWAY).build();
            manager.begin();
            other.run(txn -> txn.get("dc1/absent"));
            other.commit(new Operations().read("dc1/absent"));
            manager.commit();
            manager.begin();
            Checks.fails(RefusedException.class, "INSIDE_BLOCK",
                    () -> other.commit(id, new Operations().put("dc1/" + id + "a", "")));
            Checks.fails(RollbackException.class, "INSIDE_BLOCK", manager::commit);
            manager.begin();
            Checks.fails(NotSupportedException.class, "suspend", new AssentTransactionManager(other)::begin);
            Checks.fails(RollbackException.class, "suspend", manager::commit);
            expectKeys("");
        });
        check("the driver's own interface works, and cannot commit", () -> {
            bank.begin(id);
            PGConnection own = connect("ledger").unwrap(PGConnection.class);
            Checks.equal(own.getCopyAPI().copyIn("COPY note FROM STDIN", new StringReader(id + "\n")), 1L);
            Checks.fails(SQLException.class, "cannot commit", ((Connection) own)::commit);
            Checks.fails(SQLException.class, "cannot commit", () -> ((Connection) own).createStatement().execute("COMMIT"));
            Checks.fails(RollbackException.class, "cannot commit", manager::commit);
            Bank.expect(id, false);
        });
        check("a commit through the driver's own class is reported even after its rollback", () -> {
            manager.begin();
            PgConnection own = connect("ledger").unwrap(PgConnection.class);
            own.rollback();
            own.createStatement().execute(insert());
            own.commit();
            Checks.fails(SystemException.class, "may have committed", manager::rollback);
        });
    }

    private void savepoints(String name) {
        String other = name.equals("ledger") ? "shop" : "ledger";
        check(name + ": JDBC's savepoints undo operations, also by name in SQL", () -> {
            manager.begin();
            Connection connection = connect(name);
            put("a");
            Savepoint unnamed = connection.setSavepoint();
            put("b");
            connection.rollback(unnamed);
            connection.setSavepoint("named");
            put("c");
            bank.sql(name, "/* undo */ rollback to savepoint named");
            manager.commit();
            expectKeys("a");
        });
        check(name + ": a command for a savepoint is only text in a string", () -> {
            manager.begin();
            bank.sql(name, "SAVEPOINT s");
            put("a");
            bank.sql(name, "SELECT '; ROLLBACK TO s'");
            manager.commit();
            expectKeys("a");
        });
        check(name + ": savepoints in two databases undo an operation together, and one alone does not", () -> {
            manager.begin();
            Savepoint first = connect(name).setSavepoint();
            Savepoint second = connect(other).setSavepoint();
            bank.sql(other, insert());
            put("a");
            connect(name).rollback(first);
            put("b");
            connect(other).rollback(second);
            put("c");
            manager.commit();
            expectKeys("c");
            manager.begin();
            first = connect(name).setSavepoint();
            bank.sql(other, insert());
            put("a");
            connect(name).rollback(first);
            Checks.fails(RollbackException.class, "not the write to " + other, manager::commit);
        });
        if (name.equals("ledger")) {
            check("a release uncovers an earlier savepoint of the same name, and a check of a version stays", () -> {
                Bank.CLIENT.commit(new Operations().put("dc1/" + id, "old"));
                var stale = Bank.CLIENT.get("dc1/" + id).orElseThrow();
                manager.begin();
                bank.sql(name, "SAVEPOINT \"a b\"");
                put("a");
                bank.sql(name, "SAVEPOINT \"a b\"; RELEASE \"a b\"; ROLLBACK TO \"a b\"");
                manager.commit();
                expectKeys("");
                Bank.CLIENT.commit(new Operations().put("dc1/" + id, "new"));
                manager.begin();
                bank.sql(name, "SAVEPOINT s");
                manager.operations().checkVersion(stale);
                bank.sql(name, "ROLLBACK TO s");
                Checks.fails(RollbackException.class, "CHECK_FAILED", manager::commit);
            });
        }
    }

    /** Locks rows of shop through a prepared statement, fetches some of them, and also writes a key. */
    private Void lock(String condition, int value, int fetched) throws SQLException {
        try (PreparedStatement query = connect("shop").prepareStatement(
                "SELECT n FROM trial_pair WHERE " + condition + " = ? FOR UPDATE")) {
            query.setInt(1, value);
            ResultSet rows = query.executeQuery();
            for (int i = 0; i < fetched; i++) {
                rows.next();
            }
        }
        put("a");
        return null;
    }

    private void locks() {
        check("a lock on several rows is refused however many of them are fetched, and one on a single row is not", () -> {
            for (int fetched = 0; fetched <= 3; fetched++) {
                manager.begin();
                lock("kind", 0, fetched);
                RollbackException e = Checks.fails(RollbackException.class, "SERIALIZABLE", manager::commit);
                Checks.equal(((AbortedException) e.getCause()).reason(), "LOCK_NOT_KEPT");
                manager.begin();
                lock("n", 1, fetched);
                manager.commit();
            }
        });
        check("a lock on a missing row is refused only at REPEATABLE READ, which retry() then raises", () -> {
            for (int level : List.of(Connection.TRANSACTION_READ_COMMITTED, Connection.TRANSACTION_REPEATABLE_READ,
                    Connection.TRANSACTION_SERIALIZABLE)) {
                List<Integer> runs = new ArrayList<>();
                manager.retry(() -> {
                    runs.add(level);
                    manager.setTransactionIsolation(level);
                    return lock("n", 3, 1);
                });
                Checks.equal(runs.size(), level == Connection.TRANSACTION_REPEATABLE_READ ? 2 : 1);
            }
        });
        check("a batch enters its database", () -> {
            Relay relay = new Relay(Bank.GATEWAY);
            bank = new Bank(AssentClient.builder(relay.url).timeout(Bank.PATIENT).build(), Bank.PATIENT);
            manager = bank.manager;
            manager.begin();
            put("a");
            bank.sql("ledger", "SELECT 1");
            Statement batch = connect("shop").createStatement();
            batch.addBatch(insert());
            batch.executeBatch();
            bank.sql("ledger", insert());
            manager.commit();
            String shop = Bank.CLIENT.newBranch("shop", Bank.PATIENT).name().substring(0, 28);
            Checks.equal(relay.lastRequest.indexOf(shop), relay.lastRequest.indexOf("assent-"));
        });
    }

    private void ids() {
        check("an id is taken if it has committed in another database, unless a statement of this call names that", () -> {
            AssentTransactionManager other = new AssentTransactionManager(Bank.CLIENT);
            other.dataSource("ledger", Bank.POOLS.get("ledger"));
            Callable<Operations> statement = () -> other.operations().sql("shop", insert());
            other.retry(id, statement);
            Checks.equal(Checks.fails(AlreadyCommittedException.class, id, () -> other.retry(id, statement)).id(), id);
            RollbackException taken = Checks.fails(RollbackException.class, "only in shop", () -> other.retry(id, () -> 1));
            Checks.equal(List.of(taken.getClass(), ((RefusedException) taken.getCause()).reason()),
                    List.of(RollbackException.class, "ID_TAKEN"));
        });
        check("a commit of the id after its lookup is reported without retry() too, and the suffix is reserved", () -> {
            bank.begin(id);
            Checks.fails(IllegalArgumentException.class, "reserved", () -> manager.setTransactionId(id + "~attempt-2"));
            manager.setTransactionId(id);
            LockChecks.start(() -> Bank.CLIENT.commit(id, new Operations().delete("dc1/absent"))).get();
            Checks.equal(Checks.fails(RollbackException.class, "", manager::commit).getCause().getClass(),
                    AlreadyCommittedException.class);
            Bank.expect(id, false);
        });
    }

    private void marks(String name) {
        check(name + ": each transaction has a mark that survives a reset of the session, and that ends with it", () -> {
            try (HikariDataSource pool = new HikariDataSource()) {
                pool.setJdbcUrl(Bank.POOLS.get(name).getJdbcUrl());
                pool.setMaximumPoolSize(1);
                JdbcTemplate jdbc = new JdbcTemplate(manager.dataSource(name, pool));
                for (Checks.Body end : List.<Checks.Body>of(manager::commit, manager::rollback, manager::commit)) {
                    manager.begin();
                    jdbc.execute("SELECT 1");
                    end.run();
                    Checks.equal(jdbc.queryForObject("SELECT RELEASE_ALL_LOCKS()", Integer.class), 0);
                    manager.begin();
                    Checks.equal(jdbc.queryForObject("SELECT RELEASE_ALL_LOCKS()", Integer.class), 1);
                    manager.rollback();
                }
                Checks.fails(RuntimeException.class, "syntax", () -> jdbc.execute("DO 1; DO 2"));
            }
        });
        check(name + ": the application cannot send several statements in one request", () -> {
            List<Checks.Body> attempts = List.of(() -> bank.sql(name, "DO 1; DO 2"),
                    () -> connect(name).prepareStatement("DO 1; DO 2").execute());
            for (Checks.Body attempt : attempts) {
                bank.begin(Bank.newId());
                Checks.fails(SQLException.class, "syntax", attempt);
                manager.commit();
            }
        });
    }
}
