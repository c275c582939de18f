import static org.springframework.orm.jpa.SharedEntityManagerCreator.createSharedEntityManager;

import assent.jta.AssentTransactionManager;
import bank.Account;
import bank.Transfers;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.data.jpa.autoconfigure.DataJpaRepositoriesAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionTimedOutException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Recreates situations from public bug reports about other transaction managers. SpringJms has more of them. */
final class SpringReports {
    @Entity(name = "ticket")
    static class Ticket {
        @Id
        @GeneratedValue(strategy = GenerationType.TABLE)
        Long id;
    }

    @EnableAutoConfiguration(exclude = DataJpaRepositoriesAutoConfiguration.class)
    static class Tickets {
        @Bean
        PersistenceManagedTypes types() {
            return PersistenceManagedTypes.of(Ticket.class.getName());
        }
    }

    private final ConfigurableApplicationContext context;
    private final String second;
    private final AssentTransactionManager assent;
    private final JdbcTemplate ledger;
    private final JdbcTemplate shop;
    private final TransactionTemplate required;
    private final TransactionTemplate brief;

    SpringReports(ConfigurableApplicationContext context, String second) {
        this.context = context;
        this.second = second;
        assent = context.getBean(AssentTransactionManager.class);
        ledger = new JdbcTemplate(context.getBean("ledgerDataSource", DataSource.class));
        shop = new JdbcTemplate(context.getBean("shopDataSource", DataSource.class));
        required = new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
        brief = new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
        brief.setTimeout(1);
    }

    void run(String[] options) {
        Checks.check("a timeout releases locks, refuses further statements, and keeps the method's exception",
                this::timeout);
        Checks.check("a timeout during beforeCompletion commits nothing", this::timeoutInCallback);
        Checks.check("an interposed synchronization learns of a rollback", this::interposed);
        Checks.check("a write in afterCommit is not lost, and an exception there reaches the caller",
                this::writeAfterCommit);
        Checks.check("the pools recover after their connections were ended in a transaction", this::lostConnections);
        Checks.check("a stream of entities survives other statements in its transaction", this::stream);
        Checks.check("an entity manager that was opened before the transaction joins it", this::openInView);
        Checks.check("Hibernate creates tables and generates ids, and a closed context leaves nothing open",
                () -> schemaAndShutdown(options));
    }

    /** On a slow machine, a short timeout can end before the work that precedes it in a test. */
    static void ignoringErrors(Runnable work) {
        try {
            work.run();
        } catch (RuntimeException e) {
            System.err.println("ignored: " + e);
        }
    }

    static void awaitTimeout(AssentTransactionManager assent) {
        while (assent.getStatus() == Status.STATUS_ACTIVE) {
            LockSupport.parkNanos(20_000_000);
        }
    }

    private void write(String id) {
        ledger.update("INSERT INTO note VALUES (?)", id);
        shop.update("INSERT INTO note VALUES (?)", id);
    }

    private void expect(String id, boolean present) throws Exception {
        for (String database : List.of("ledger", second)) {
            Checks.equal(Bank.query(database, "SELECT id FROM note WHERE id = '" + id + "'").size(), present ? 1 : 0);
        }
    }

    private void interpose(Runnable before, IntConsumer after) {
        assent.registerInterposedSynchronization(new Synchronization() {
            @Override
            public void beforeCompletion() {
                before.run();
            }

            @Override
            public void afterCompletion(int status) {
                after.accept(status);
            }
        });
    }

    /**
     * See https://github.com/atomikos/transactions-essentials/issues/91 for the locks,
     * https://github.com/quarkusio/quarkus/issues/45087 for the statements, and
     * https://github.com/atomikos/transactions-essentials/issues/89 for the exception.
     */
    private void timeout() throws Exception {
        Checks.fails(ArithmeticException.class, "own", () -> brief.executeWithoutResult(status -> {
            ignoringErrors(() -> write("locked"));
            awaitTimeout(assent);
            for (String database : List.of("ledger", second)) {
                // This insert waits for the lock on the same key.
                new JdbcTemplate(Bank.POOLS.get(database)).update("INSERT INTO note VALUES ('locked')");
            }
            for (JdbcTemplate jdbc : List.of(ledger, shop)) {
                Checks.fails(RuntimeException.class, "", () -> jdbc.update("INSERT INTO note VALUES ('late')"));
                Checks.fails(TransactionTimedOutException.class, "timed out", () -> jdbc.getDataSource().getConnection());
            }
            throw new ArithmeticException("the method's own exception");
        }));
        expect("locked", true);
        expect("late", false);
    }

    /** See https://github.com/quarkusio/quarkus/issues/21335. */
    private void timeoutInCallback() throws Exception {
        Checks.fails(UnexpectedRollbackException.class, "", () -> brief.executeWithoutResult(status -> {
            ignoringErrors(() -> write("in the method"));
            interpose(() -> {
                awaitTimeout(assent);
                ignoringErrors(() -> write("in the callback"));
            }, outcome -> { });
        }));
        expect("in the method", false);
        expect("in the callback", false);
    }

    /** See https://github.com/atomikos/transactions-essentials/issues/185. */
    private void interposed() {
        List<Object> calls = new ArrayList<>();
        required.executeWithoutResult(status -> {
            interpose(() -> calls.add("before"), calls::add);
            status.setRollbackOnly();
        });
        Checks.equal(calls, List.of(Status.STATUS_ROLLEDBACK));
    }

    /** See https://github.com/spring-projects/spring-framework/issues/26974. */
    private void writeAfterCommit() throws Exception {
        Checks.fails(IllegalStateException.class, "own error", () -> required.executeWithoutResult(status -> {
            write("before the commit");
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCommit() {
                    required.executeWithoutResult(inner -> write("in a new transaction"));
                    write("after the commit");
                    required.executeWithoutResult(inner -> write("in a later transaction"));
                    throw new IllegalStateException("the application's own error");
                }
            });
        }));
        expect("before the commit", true);
        for (String id : List.of("after the commit", "in a new transaction", "in a later transaction")) {
            expect(id, true);
        }
    }

    /** See https://github.com/scalar-labs/btm/issues/86. */
    private void lostConnections() throws Exception {
        for (String database : List.of("ledger", second)) {
            JdbcTemplate killer = new JdbcTemplate(Bank.POOLS.get(database));
            Checks.fails(DataAccessException.class, "JDBC commit", () -> required.executeWithoutResult(status -> {
                write("lost");
                killer.execute(database.equals("ledger")
                        ? "SELECT pg_terminate_backend(" + ledger.queryForObject("SELECT pg_backend_pid()", Long.class)
                                + ", 90000)"
                        : "KILL " + shop.queryForObject("SELECT connection_id()", Long.class));
            }));
            for (int i = 0; i < 3; i++) {
                context.getBean(Transfers.class).transfer("carol", "carol", 0);
            }
        }
        expect("lost", false);
    }

    /** Spring Boot's web applications bind an entity manager to the thread in this way by default. */
    private void openInView() throws Exception {
        EntityManagerFactory factory = context.getBean(EntityManagerFactory.class);
        String balance = "SELECT balance FROM account WHERE name = 'carol'";
        long before = ledger.queryForObject(balance, Long.class);
        try (EntityManager entities = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(entities));
            entities.find(Account.class, "alice");
            for (int i = 0; i < 2; i++) {
                context.getBean(Transfers.class).transfer("carol", "carol", 1);
                entities.createNativeQuery("SELECT 1").getSingleResult();
            }
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
        Checks.equal(ledger.queryForObject(balance, Long.class), before - 2);
        Checks.equal(shop.queryForObject(balance, Long.class), 200 - (before - 2));
    }

    /** With JTA, Hibernate returns its connection after each statement unless a result is still open. */
    private void stream() {
        EntityManager entities = createSharedEntityManager(context.getBean(EntityManagerFactory.class));
        long expected = ledger.queryForObject("SELECT count(*) FROM account", Long.class);
        Checks.equal(required.execute(status -> {
            try (Stream<Account> accounts = entities.createQuery("from Account", Account.class).getResultStream()) {
                return accounts.filter(account -> entities.createNativeQuery("SELECT 1").getSingleResult() != null)
                        .count();
            }
        }), expected);
    }

    /**
     * See https://github.com/atomikos/transactions-essentials/issues/112 for the tables, and
     * https://github.com/atomikos/transactions-essentials/issues/106 for the context.
     */
    private void schemaAndShutdown(String[] options) throws Exception {
        long recoveries = recoveryThreads();
        HikariDataSource pool;
        try (ConfigurableApplicationContext tickets = new SpringApplicationBuilder(Tickets.class)
                .properties("spring.config.name=none", "logging.level.root=off", "spring.jpa.hibernate.ddl-auto=update",
                        "assent.data-sources.dataSource=" + second,
                        "spring.datasource.url=" + Bank.POOLS.get(second).getJdbcUrl())
                .run(options)) {
            EntityManager entities = createSharedEntityManager(tickets.getBean(EntityManagerFactory.class));
            for (boolean commit : new boolean[] {false, true}) {
                tickets.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
                    if (!commit) { // The generator also works inside a test's transaction.
                        tickets.getBean(AssentTransactionManager.class).setTransactionForTest(IllegalStateException::new);
                    }
                    entities.persist(new Ticket());
                    entities.flush();
                    if (!commit) {
                        status.setRollbackOnly();
                    }
                });
            }
            pool = tickets.getBean(DataSource.class).unwrap(HikariDataSource.class);
        }
        Checks.equal(Bank.query(second, "SELECT id FROM ticket"), List.of("2"));
        Checks.equal(pool.isClosed(), true);
        Checks.eventually(() -> recoveryThreads() <= recoveries);
    }

    private static long recoveryThreads() {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().equals("assent-xa-recovery")).count();
    }
}
