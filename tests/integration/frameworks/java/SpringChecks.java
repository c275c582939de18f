import static org.springframework.orm.jpa.SharedEntityManagerCreator.createSharedEntityManager;

import assent.jta.AssentTransactionManager;
import assent.spring.AssentAutoConfiguration;
import bank.Account;
import bank.Application;
import bank.Transfers;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.data.jpa.autoconfigure.DataJpaRepositoriesAutoConfiguration;
import org.springframework.boot.persistence.autoconfigure.EntityScan;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Tests the starter with the example's beans. Arguments: SECOND_DATABASE TLS_GATEWAY CERTIFICATE TOKEN OPTION...
 * At the end it halts a transfer at every step, and waits to be killed.
 */
final class SpringChecks {
    private static String second;

    private SpringChecks() {
    }

    private static List<String> balances() throws Exception {
        String sql = "SELECT balance FROM account WHERE name = 'carol'";
        return List.of(Bank.query("ledger", sql).get(0), Bank.query(second, sql).get(0));
    }

    public static void main(String[] args) throws Exception {
        second = args[0];
        String[] options = Arrays.copyOfRange(args, 4, args.length);
        ConfigurableApplicationContext context = SpringApplication.run(Application.class, with(options,
                "--shop.jdbc-url=" + Bank.POOLS.get(second).getJdbcUrl(),
                "--assent.data-sources.shopDataSource=" + second));
        Transfers transfers = context.getBean(Transfers.class);
        PlatformTransactionManager manager = context.getBean(PlatformTransactionManager.class);
        TransactionTemplate required = new TransactionTemplate(manager);

        Checks.check("@Transactional commits both persistence units", () -> {
            transfers.transfer("carol", "carol", 10);
            Checks.equal(balances(), List.of("90", "110"));
        });
        Checks.check("a constraint that fails in either flush rolls back both", () -> {
            for (long amount : new long[] {500, -500}) {
                Checks.fails(RuntimeException.class, "onstraint", () -> transfers.transfer("carol", "carol", amount));
            }
            Checks.equal(balances(), List.of("90", "110"));
        });
        Checks.check("REQUIRES_NEW commits although the outer transaction throws", () -> {
            TransactionTemplate requiresNew = new TransactionTemplate(manager);
            requiresNew.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
            Checks.fails(IllegalStateException.class, "outer", () -> required.executeWithoutResult(outer -> {
                JdbcTemplate jdbc = new JdbcTemplate(context.getBean("shopDataSource", DataSource.class));
                jdbc.update("INSERT INTO item VALUES ('outer')");
                requiresNew.executeWithoutResult(inner -> transfers.transfer("carol", "carol", 10));
                jdbc.update("INSERT INTO item VALUES ('outer again')");
                throw new IllegalStateException("outer");
            }));
            Checks.equal(balances(), List.of("80", "120"));
            Checks.equal(Bank.query(second, "SELECT id FROM item WHERE id LIKE 'outer%'"), List.of());
        });
        Checks.check("a swallowed exception of an inner method rolls back", () -> {
            Checks.fails(UnexpectedRollbackException.class, "", () -> required.executeWithoutResult(outer -> {
                transfers.transfer("carol", "carol", 10);
                Checks.fails(NullPointerException.class, "", () -> transfers.transfer("carol", "nobody", 10));
            }));
            Checks.equal(balances(), List.of("80", "120"));
        });
        Checks.check("a data source that is not configured, or a name without a bean, stops the application", () -> {
            Checks.fails(RuntimeException.class, "set assent.data-sources.other", () -> start());
            Checks.fails(RuntimeException.class, "typo does not name",
                    () -> start("--assent.data-sources.other=shop", "--assent.data-sources.typo=ledger"));
            start("--assent.excluded-data-sources=other");
        });
        Checks.check("a nested transaction is rejected", () -> {
            TransactionTemplate other = new TransactionTemplate(manager);
            other.setPropagationBehavior(TransactionDefinition.PROPAGATION_NESTED);
            Checks.fails(TransactionException.class, "nested", () -> required.execute(outer -> other.execute(s -> 0)));
        });
        Checks.check("an isolation level applies in both databases, and only to its transaction", () -> {
            TransactionTemplate strict = new TransactionTemplate(manager);
            strict.setIsolationLevel(TransactionDefinition.ISOLATION_SERIALIZABLE);
            Checks.equal(strict.execute(status -> isolation(context)), "serializable, reads lock");
            Checks.equal(required.execute(status -> isolation(context)), "read committed, reads do not lock");
        });
        Checks.check("Spring Boot's own data source commits with a key, through TLS and a token", () -> {
            try (ConfigurableApplicationContext single = new SpringApplicationBuilder(Defaults.class)
                    .properties("spring.config.name=none", "assent.data-sources.dataSource=ledger",
                            "spring.datasource.url=" + Bank.POOLS.get("ledger").getJdbcUrl(),
                            "spring.ssl.bundle.pem.gateway.truststore.certificate=file:" + args[2],
                            "assent.ssl-bundle=gateway", "assent.token=" + args[3], "logging.level.root=off")
                    .run(with(options, "--assent.url=" + args[1]))) {
                EntityManager entities =
                        createSharedEntityManager(single.getBean(EntityManagerFactory.class));
                single.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
                    entities.remove(entities.find(Account.class, "bob"));
                    single.getBean(AssentTransactionManager.class).operations().put("dc1/removed", "bob");
                });
            }
            Checks.equal(Bank.query("ledger", "SELECT name FROM account WHERE name = 'bob'"), List.of());
            Checks.equal(Bank.CLIENT.get("dc1/removed").isPresent(), true);
        });

        new SpringReports(context, second).run(options);
        new SpringJms(context).run();
        context.close();

        List<SpringSteps> applications = new ArrayList<>();
        for (String database : Bank.POOLS.keySet()) {
            if (!database.equals("ledger")) {
                applications.add(new SpringSteps(database, options));
            }
        }
        List<Runnable> outcomeChecks = new ArrayList<>();
        for (SpringSteps application : applications) {
            outcomeChecks.add(application.exceptionsAndTimeouts());
        }
        outcomeChecks.forEach(Runnable::run);
        applications.forEach(SpringSteps::halt);
        applications.get(0).haltWithMessages();
        System.out.println("HALTED");
    }

    /** In MariaDB and MySQL, a plain read locks its rows only at SERIALIZABLE. */
    private static String isolation(ConfigurableApplicationContext context) {
        String read = "SELECT balance FROM account WHERE name = 'carol'";
        new JdbcTemplate(context.getBean("shopDataSource", DataSource.class)).queryForList(read);
        boolean locks =
                new JdbcTemplate(Bank.POOLS.get(second)).queryForList(read + " FOR UPDATE SKIP LOCKED").isEmpty();
        return new JdbcTemplate(context.getBean("ledgerDataSource", DataSource.class))
                .queryForObject("SHOW transaction_isolation", String.class)
                + (locks ? ", reads lock" : ", reads do not lock");
    }

    /** Adds options to a command line, and removes those that they replace. */
    static String[] with(String[] options, String... changes) {
        Map<String, String> byName = new LinkedHashMap<>();
        Stream.concat(Stream.of(options), Stream.of(changes)).forEach(each -> byName.put(each.split("=")[0], each));
        return byName.values().toArray(String[]::new);
    }

    @ImportAutoConfiguration(AssentAutoConfiguration.class)
    static class StarterOnly {
    }

    @EnableAutoConfiguration(exclude = DataJpaRepositoriesAutoConfiguration.class)
    @EntityScan(basePackageClasses = Account.class)
    static class Defaults {
    }

    private static void start(String... options) {
        new SpringApplicationBuilder(StarterOnly.class).properties("spring.config.name=none", "logging.level.root=off")
                .initializers((GenericApplicationContext context) ->
                        context.registerBean("other", DataSource.class, () -> new DriverManagerDataSource()))
                .run(options).close();
    }
}
