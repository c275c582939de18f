import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;

import jakarta.persistence.EntityManagerFactory;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;

/**
 * Runs generated programs with Assent and with Spring's own managers, and compares rows, exceptions and hooks. A program
 * that Assent spreads over two databases must behave as it does without Assent in one. Arguments: FIRST_SEED COUNT
 */
final class SpringDifferential {
    private static final int THREADS = 3;
    private static final int INCREMENTS = 4;

    private final long first;
    private final int count;

    private SpringDifferential(long first, int count) {
        this.first = first;
        this.count = count;
    }

    public static void main(String[] args) {
        run(Long.parseLong(args[0]), Integer.parseInt(args[1]));
        System.exit(0);
    }

    static void run(long first, int count) {
        new JdbcTemplate(Bank.POOLS.get("ledger")).execute("CREATE TABLE IF NOT EXISTS late_error"
                + " (note text REFERENCES note DEFERRABLE INITIALLY DEFERRED)");
        SpringDifferential test = new SpringDifferential(first, count);
        test.jdbc();
        test.jpa();
    }

    private static SpringRun.Target plain(String database) {
        DataSource pool = Bank.POOLS.get(database);
        return new SpringRun.Target(new JdbcTransactionManager(pool), List.of(pool), null);
    }

    private static SpringRun.Target assent(SpringApp app, String unit, String... sources) {
        return new SpringRun.Target(app.manager(), Stream.of(sources).map(app::source).toList(),
                unit == null ? null : app.entities(unit));
    }

    /** A library's manager covers one database, and PostgreSQL and MariaDB differ after an error and in what they read. */
    private void jdbc() {
        try (SpringApp app = new SpringApp().start()) {
            compare("PostgreSQL", plain("ledger"), assent(app, null, "dataSource"), "PERSIST");
            compare("MariaDB", plain("shop"), assent(app, null, "shop"), "PERSIST COMMIT_ERROR");
            compare("two databases", plain("ledger"), assent(app, null, "dataSource", "shop"),
                    "PERSIST LIBRARY_BLOCK SQL_ERROR READ READ_ONLY_BLOCK");
            locks(app, "ledger", "shop");
            locks(app, "shop", "ledger");
        }
    }

    /** Without Assent, each database has a manager of its own, and the inner transaction commits first. */
    private static void locks(SpringApp app, String outer, String inner) {
        SpringApp.check("a lock in " + outer + " protects the work in " + inner + " as it does without Assent", id -> {
            Map<String, SpringRun.Target> assent =
                    Map.of("ledger", assent(app, null, "dataSource"), "shop", assent(app, null, "shop"));
            try {
                delayCommits(inner, "20000");
                for (String lock : List.of("UPDATE account SET balance = balance + 1 WHERE name = '%s'",
                        "SELECT balance FROM account WHERE name = '%s' FOR UPDATE")) {
                    Checks.equal(countConcurrently(plain(outer), plain(inner), lock), THREADS * INCREMENTS);
                    Checks.equal(countConcurrently(assent.get(outer), assent.get(inner), lock), THREADS * INCREMENTS);
                }
            } finally {
                delayCommits(inner, null);
            }
        });
    }

    /** With slow commits, a lock that is released too early loses a write. Null restores the server's defaults. */
    private static void delayCommits(String database, String micros) throws SQLException {
        String url = Bank.POOLS.get(database).getJdbcUrl().replace("user=app&password=sesame", "user=root");
        boolean resets = micros == null;
        try (Connection root = DriverManager.getConnection(url); Statement statement = root.createStatement()) {
            if (database.equals("ledger")) {
                statement.execute("ALTER SYSTEM SET commit_siblings = " + (resets ? "DEFAULT" : "0"));
                statement.execute("ALTER SYSTEM SET commit_delay = " + (resets ? "DEFAULT" : micros));
                statement.execute("SELECT pg_reload_conf()");
            } else {
                statement.execute("SET GLOBAL binlog_commit_wait_count = " + (resets ? "DEFAULT" : "100"));
                statement.execute("SET GLOBAL binlog_commit_wait_usec = " + (resets ? "DEFAULT" : micros));
            }
        }
    }

    private static int countConcurrently(SpringRun.Target outer, SpringRun.Target inner, String lock) throws Exception {
        String account = Bank.newId();
        JdbcTemplate locker = new JdbcTemplate(outer.sources().get(0));
        JdbcTemplate counter = new JdbcTemplate(inner.sources().get(0));
        Callable<Integer> read = () ->
                counter.queryForObject("SELECT balance FROM account WHERE name = ?", Integer.class, account);
        Checks.Body increment = () -> {
            DataSourceUtils.getConnection(counter.getDataSource()); // Only a statement enters a database.
            locker.execute(lock.formatted(account));
            counter.update("UPDATE account SET balance = ? WHERE name = ?", read.call() + 1, account);
        };
        Callable<Object> nested = Executors.callable(() -> SpringApp.in(outer.manager(), PROPAGATION_REQUIRED, false,
                () -> SpringApp.in(inner.manager(), PROPAGATION_REQUIRED, false, increment)));
        ExecutorService threads = Executors.newFixedThreadPool(THREADS);
        try {
            List.of(locker, counter).forEach(each -> each.update("INSERT INTO account VALUES (?, 0)", account));
            for (Future<Object> each : threads.invokeAll(Collections.nCopies(THREADS * INCREMENTS, nested))) {
                each.get();
            }
            return read.call();
        } finally {
            threads.shutdown();
            List.of(locker, counter).forEach(each -> each.update("DELETE FROM account WHERE name = ?", account));
        }
    }

    private void jpa() {
        DataSource pool = Bank.POOLS.get("ledger");
        LocalContainerEntityManagerFactoryBean unit = SpringApp.newUnit(pool, Map.of(), SpringApp.Note.class);
        unit.afterPropertiesSet();
        EntityManagerFactory factory = unit.getObject();
        SpringRun.Target plain = new SpringRun.Target(new JpaTransactionManager(factory), List.of(pool),
                SharedEntityManagerCreator.createSharedEntityManager(factory));
        try (SpringApp app = new SpringApp().unit("unit", "dataSource", Map::of).start()) {
            compare("JPA", plain, assent(app, "unit", "dataSource"), "LIBRARY_BLOCK SAVEPOINT");
            compare("JPA and two databases", plain, assent(app, "unit", "dataSource", "shop"),
                    "LIBRARY_BLOCK SAVEPOINT SQL_ERROR READ READ_ONLY_BLOCK");
        } finally {
            unit.destroy();
        }
    }

    private void compare(String name, SpringRun.Target plain, SpringRun.Target assent, String omitted) {
        Set<SpringProgram.Kind> kinds = Set.copyOf(Stream.of(omitted.split(" ")).map(SpringProgram.Kind::valueOf).toList());
        SpringApp.check(name + ": generated programs behave as they do without Assent", id -> {
            for (long seed = first; seed < first + count; seed++) {
                SpringProgram.Step program = SpringProgram.generate(seed, kinds);
                List<String> wanted = SpringRun.trace(plain, program);
                List<String> got = SpringRun.trace(assent, program);
                for (int i = 0; i < wanted.size(); i++) {
                    if (!got.get(i).equals(wanted.get(i))) {
                        throw new AssertionError("SAMPLE=" + seed + ": after " + got.subList(Math.max(0, i - 3), i)
                                + ", got \"" + got.get(i) + "\", wanted \"" + wanted.get(i) + "\" in " + program);
                    }
                }
            }
        });
    }
}
