import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.flywaydb.core.api.callback.Callback;
import org.flywaydb.core.api.callback.Event;
import org.flywaydb.core.api.configuration.FluentConfiguration;
import org.springframework.jdbc.BadSqlGrammarException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** Runs Flyway in a schema whose only table is the journal. */
final class FlywayChecks {
    private final String url;
    private final JdbcTemplate jdbc;

    private FlywayChecks(String url) {
        this.url = url;
        jdbc = new JdbcTemplate(new SingleConnectionDataSource(url, true));
    }

    static void run() {
        Bank.POOLS.forEach((name, pool) -> new FlywayChecks(name.equals("ledger")
                ? pool.getJdbcUrl() + "&currentSchema=fresh" : pool.getJdbcUrl().replace("/bank?", "/fresh?")).checks());
    }

    private FluentConfiguration flyway() {
        return Flyway.configure().dataSource(url, "app", "sesame");
    }

    private void migrates(FluentConfiguration configuration) {
        Checks.equal(configuration.load().migrate().migrationsExecuted, 1);
        Checks.equal(jdbc.update("INSERT INTO first_table VALUES (1)"), 1);
    }

    private void check(String sentence, Checks.Body body) {
        Checks.check("Flyway with " + url.split(":")[1] + ": " + sentence, () -> {
            jdbc.execute("DROP TABLE IF EXISTS assent_journal, first_table, other, flyway_schema_history");
            jdbc.execute("CREATE TABLE assent_journal (id int PRIMARY KEY)");
            jdbc.execute("INSERT INTO assent_journal VALUES (7)");
            body.run();
            Checks.equal(jdbc.queryForList("SELECT id FROM assent_journal", Integer.class), List.of(7));
        });
    }

    private void checks() {
        check("the first migration runs once, with the application's callbacks", () -> {
            List<Object> events = new ArrayList<>();
            migrates(flyway().callbacks((Callback) Proxy.newProxyInstance(getClass().getClassLoader(),
                    new Class<?>[] {Callback.class}, (proxy, method, arguments) -> switch (method.getName()) {
                        case "handle" -> events.add(arguments[0]);
                        case "getCallbackName" -> "own";
                        default -> true;
                    })));
            Checks.equal(events.stream().filter(Event.AFTER_MIGRATE::equals).count(), 1L);
            Checks.equal(flyway().load().migrate().migrationsExecuted, 0);
        });
        check("baselineOnMigrate skips nothing", () -> migrates(flyway().baselineOnMigrate(true)));
        check("validation can be off", () -> migrates(flyway().validateOnMigrate(false)));
        check("schema creation can be off", () -> migrates(flyway().createSchemas(false)));
        check("validate creates no history, and baseline sets its version", () -> {
            flyway().load().validateWithResult();
            Checks.fails(BadSqlGrammarException.class, "", () -> jdbc.execute("SELECT 1 FROM flyway_schema_history"));
            flyway().baselineVersion("1").load().baseline();
            Checks.equal(flyway().load().migrate().migrationsExecuted, 0);
        });
        check("a schema with another table is still refused", () -> {
            jdbc.execute("CREATE TABLE other (id int)");
            Checks.fails(FlywayException.class, "non-empty", () -> flyway().load().migrate());
        });
        check("clean keeps the journal's rows", () -> {
            migrates(flyway());
            flyway().cleanDisabled(false).load().clean();
            migrates(flyway());
        });
    }
}
