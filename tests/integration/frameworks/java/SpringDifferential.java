import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;

/**
 * Runs generated programs with Assent and with Spring's own managers, and compares rows, exceptions and hooks. A program
 * that Assent spreads over two databases must behave as it does without Assent in one. Arguments: FIRST_SEED COUNT
 */
final class SpringDifferential {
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
        }
        try (SpringApp app = new SpringApp().option("--assent.one-phase=false").start()) {
            compare("two databases, without one-phase", plain("ledger"), assent(app, null, "dataSource", "shop"),
                    "PERSIST LIBRARY_BLOCK SQL_ERROR READ READ_ONLY_BLOCK COMMIT_ERROR SAVEPOINT");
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
