import static org.springframework.transaction.TransactionDefinition.ISOLATION_SERIALIZABLE;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_MANDATORY;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NEVER;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_SUPPORTS;

import assent.jta.AssentTransactionManager;
import assent.spring.AssentAutoConfiguration;
import java.util.List;
import java.util.concurrent.Flow;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.DuplicateKeyException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionTimedOutException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Tests an ordinary Spring Boot application that has only gained the starter and its properties. With the argument
 * "plain", it runs without Assent, which shows that the expected results are Spring's own. With "coverage", it
 * also runs the checks of other configurations, for which this JVM is already warm.
 */
final class Adoption {
    @EnableAutoConfiguration(excludeName = "org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration")
    static class WithoutJpa {
    }

    @ImportAutoConfiguration(AssentAutoConfiguration.class)
    static class StarterOnly {
    }

    static class Publishing {
        @Transactional
        public Flow.Publisher<String> run(Runnable now, Runnable later) {
            now.run();
            return subscriber -> later.run();
        }
    }

    final JdbcTemplate jdbc;
    private final ApplicationContext context;

    Adoption(ApplicationContext context) {
        this.context = context;
        jdbc = new JdbcTemplate(context.getBean(DataSource.class));
    }

    public static void main(String[] args) throws Exception {
        boolean plain = List.of(args).contains("plain");
        String schema = "adoption" + ProcessHandle.current().pid();
        for (String property : List.of("assent.data-sources.dataSource=ledger",
                "assent.jms.recovery-prefix=dc1/adoption/", "assent.jms.recovery-interval=1h",
                "assent.branch-timeout=90s", "assent.request-timeout=15m", "assent.transaction-timeout=15m",
                "spring.datasource.url=" + Bank.POOLS.get("ledger").getJdbcUrl() + "&currentSchema=" + schema,
                "spring.datasource.hikari.minimum-idle=1", "spring.artemis.broker-url=" + System.getenv("BROKER"),
                "spring.flyway.schemas=" + schema, "spring.flyway.locations=adoption",
                "spring.liquibase.change-log=adoption/changelog.sql", "liquibase.analytics.enabled=false",
                "spring.data.jpa.repositories.enabled=false", "logging.level.root=off", "spring.main.banner-mode=off",
                "spring.autoconfigure.exclude=" + (plain ? AssentAutoConfiguration.class.getName() : ""))) {
            System.setProperty(property.split("=")[0], property.split("=", 2)[1]);
        }
        new AdoptionJpa().run();
        if (!plain) {
            new SpringTests().run();
        }
        Adoption application = new Adoption(new SpringApplicationBuilder(WithoutJpa.class, Publishing.class)
                .run("--spring.flyway.user=app", "--spring.flyway.password=sesame"));
        application.check("Liquibase migrates, and Flyway accepts a user of its own", () -> { }, "migrated");
        application.errors();
        application.propagation();
        if (!plain) {
            application.starter();
            FlywayChecks.run();
            SpringFailedReads.run();
            SpringRetries.run();
        }
        if (List.of(args).contains("coverage")) {
            SpringUnits.run();
            SpringEntityManagers.run();
            SpringConnections.run();
            SpringSnapshots.run();
            SpringDifferential.run(Long.parseLong(System.getenv("SAMPLE")), 10);
        }
        System.exit(0);
    }

    /** Also requires that the body leaves exactly these entries, and deletes them. */
    void check(String sentence, Checks.Body body, String... entries) {
        Checks.check("Boot " + SpringBootVersion.getVersion() + ": " + sentence, () -> {
            body.run();
            Checks.equal(jdbc.queryForList("SELECT id FROM entry ORDER BY id", String.class), List.of(entries));
        });
        jdbc.update("DELETE FROM entry");
    }

    TransactionTemplate template() {
        return new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
    }

    void in(int propagation, Runnable work) {
        TransactionTemplate template = template();
        template.setPropagationBehavior(propagation);
        template.executeWithoutResult(status -> work.run());
    }

    void commit(Runnable work) {
        in(PROPAGATION_REQUIRED, work);
    }

    private void undo(int propagation, Runnable work) {
        Checks.fails(ArithmeticException.class, "undo", () -> in(propagation, () -> {
            work.run();
            throw new ArithmeticException("undo");
        }));
    }

    void add(String id) {
        jdbc.update("INSERT INTO entry VALUES (?)", id);
    }

    private void errors() {
        check("a deferred constraint is translated", () -> Checks.fails(DuplicateKeyException.class, "entry_code",
                () -> commit(() -> jdbc.update("INSERT INTO entry VALUES ('a', 1), ('b', 1)"))));
        check("a serialization failure at the commit is translated", () -> {
            TransactionTemplate strict = template();
            strict.setIsolationLevel(ISOLATION_SERIALIZABLE);
            strict.setPropagationBehavior(PROPAGATION_REQUIRES_NEW);
            String insert = "INSERT INTO entry SELECT ? || count(*) FROM entry";
            Checks.fails(ConcurrencyFailureException.class, "during commit", () -> strict.execute(outer ->
                    jdbc.update(insert, "a") + strict.execute(inner -> jdbc.update(insert, "b"))));
            strict.execute(retry -> jdbc.update(insert, "a"));
        }, "a1", "b0");
        check("a read-only transaction rejects a write", () -> {
            TransactionTemplate reading = template();
            reading.setReadOnly(true);
            Checks.fails(DataAccessException.class, "read-only", () -> reading.executeWithoutResult(status -> add("a")));
            commit(() -> add("b"));
        }, "b");
        check("a statement after the timeout throws Spring's exception", () -> {
            TransactionTemplate brief = template();
            brief.setTimeout(1);
            Checks.fails(TransactionTimedOutException.class, "timed out", () -> brief.executeWithoutResult(status -> {
                while (true) {
                    try {
                        add(Bank.newId());
                    } catch (DataAccessException e) {
                        // The timeout has ended during the statement.
                    }
                    LockSupport.parkNanos(300_000_000);
                }
            }));
        });
    }

    private void propagation() {
        check("each propagation joins, suspends or refuses", () -> undo(PROPAGATION_REQUIRED, () -> {
            in(PROPAGATION_MANDATORY, () -> add("mandatory"));
            in(PROPAGATION_REQUIRES_NEW, () -> add("new"));
            undo(PROPAGATION_NOT_SUPPORTED, () -> add("none"));
            in(PROPAGATION_SUPPORTS, () -> add("supports"));
            in(PROPAGATION_NESTED, () -> add("nested"));
            Checks.fails(IllegalTransactionStateException.class, "never", () -> in(PROPAGATION_NEVER, () -> { }));
        }), "new", "none");
        check("a nested transaction rolls back alone", () -> commit(() -> {
            undo(PROPAGATION_NESTED, () -> in(PROPAGATION_NESTED, () -> add("first")));
            in(PROPAGATION_NESTED, () -> add("a"));
            Checks.fails(DuplicateKeyException.class, "", () -> in(PROPAGATION_NESTED, () -> commit(() -> add("a"))));
            Checks.fails(UnexpectedRollbackException.class, "",
                    () -> in(PROPAGATION_NESTED, () -> undo(PROPAGATION_REQUIRED, () -> add("marked"))));
            add("b");
        }), "a", "b");
        check("a transaction that is marked for rollback can still run statements",
                () -> Checks.fails(UnexpectedRollbackException.class, "rollback-only", () -> commit(() -> {
                    undo(PROPAGATION_REQUIRED, () -> { });
                    add("a");
                })));
    }

    private void starter() {
        JmsTemplate jms = context.getBean(JmsTemplate.class);
        check("a message commits with a row, and an error at the prepare is translated", () -> {
            Checks.fails(DuplicateKeyException.class, "entry_code", () -> commit(() -> {
                jms.convertAndSend("adoption", "lost");
                jdbc.update("INSERT INTO entry VALUES ('a', 1), ('b', 1)");
            }));
            commit(() -> {
                add("a");
                jms.convertAndSend("adoption", "b");
                jms.convertAndSend("adoption", "c");
            });
            commit(() -> add(jms.receiveAndConvert("adoption") + "" + jms.receiveAndConvert("adoption")));
        }, "a", "bc");
        check("a method that leaves all of its work to a publisher is refused", () -> {
            Publishing service = context.getBean(Publishing.class);
            Checks.fails(IllegalTransactionStateException.class, "outside the transaction",
                    () -> service.run(() -> { }, () -> add("later")).subscribe(null));
            service.run(() -> add("now"), () -> { }).subscribe(null);
        }, "now");
        check("a test can start without a data source, or with an embedded database", () -> {
            new SpringApplicationBuilder(StarterOnly.class).run().close();
            try (ConfigurableApplicationContext embedded = new SpringApplicationBuilder(StarterOnly.class)
                    .initializers((GenericApplicationContext beans) -> beans.registerBean("dataSource", DataSource.class,
                            () -> new DriverManagerDataSource("jdbc:h2:mem:test;DB_CLOSE_DELAY=-1"))).run()) {
                Adoption h2 = new Adoption(embedded);
                h2.jdbc.execute("CREATE TABLE entry (id text)");
                h2.commit(() -> h2.add("a"));
                h2.undo(PROPAGATION_REQUIRED, () -> h2.add("b"));
                Checks.fails(UnexpectedRollbackException.class, "connects to H2", () -> h2.commit(() -> {
                    h2.add("c");
                    embedded.getBean(AssentTransactionManager.class).operations().put("dc1/h2", "");
                }));
                Checks.equal(h2.jdbc.queryForList("SELECT id FROM entry", String.class), List.of("a"));
            }
        });
    }
}
