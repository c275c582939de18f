import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;

import assent.client.AssentClient;
import assent.client.Operations;
import assent.client.RefusedException;
import assent.jta.AssentTransactionManager;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.springframework.core.InfrastructureProxy;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.jdbc.support.incrementer.MySQLMaxValueIncrementer;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Tests replicas, routers, and code that takes a connection of its own inside a transaction. */
final class SpringConnections {
    /** Spring binds the connections of such a router under its current target. */
    private static final class TransparentRouter extends SpringApp.Router implements InfrastructureProxy {
        TransparentRouter(Map<Object, Object> targets) {
            super(targets);
        }

        @Override
        public Object getWrappedObject() {
            return determineTargetDataSource();
        }
    }

    private final SpringApp app = new SpringApp();

    private SpringConnections() {
    }

    static void run() {
        SpringConnections checks = new SpringConnections();
        SpringApp app = checks.app;
        app.named("primary", "ledger", () -> server("primary"));
        app.named("twice", "ledger", () -> lazy(app.source("primary"), server("replica")));
        app.excluded("excluded", () -> lazy(app.source("primary"), server("replica")));
        app.excluded("transparent",
                () -> new TransparentRouter(Map.of("ledger", app.source("dataSource"), "shop", app.source("shop"))));
        app.start();
        try (app) {
            checks.routes();
            checks.ownConnections();
            checks.failingHook();
            checks.keys();
            sequence(app);
        }
        unknownOutcome();
    }

    static DataSource server(String name) {
        return new DriverManagerDataSource(Bank.POOLS.get("ledger").getJdbcUrl() + "&ApplicationName=" + name);
    }

    static DataSource lazy(DataSource primary, DataSource replica) {
        LazyConnectionDataSourceProxy proxy = new LazyConnectionDataSourceProxy(primary);
        proxy.setReadOnlyDataSource(replica);
        return proxy;
    }

    private static Connection insert(DataSource source, boolean autoCommit, String id) throws SQLException {
        Connection connection = source.getConnection();
        connection.setAutoCommit(autoCommit);
        connection.createStatement().execute("INSERT INTO note VALUES ('" + id + "')");
        return connection;
    }

    private void routes() {
        for (String bean : List.of("twice", "excluded")) {
            SpringApp.check(bean + ": only a read-only transaction uses the replica", id -> {
                Checks.Body readOnly = () -> {
                    app.jdbc(bean).execute("SET LOCAL trial.scope = ' in one transaction'");
                    Checks.equal(app.jdbc(bean).queryForObject("SELECT current_setting('application_name')"
                            + " || current_setting('trial.scope')", String.class), "replica in one transaction");
                };
                app.read(readOnly);
                app.undo(() -> app.write(bean, id));
                app.commit(() -> {
                    Checks.equal(app.jdbc(bean).queryForObject("SHOW application_name", String.class), "primary");
                    app.write(bean, id);
                    app.write("shop", id);
                });
                app.read(readOnly);
            }, "ledger", "shop");
        }
        // See https://github.com/spring-projects/spring-framework/issues/27805.
        SpringApp.check("a transparent router can change its target inside a transaction", id -> {
            Checks.Body both = () -> List.of("ledger", "shop").forEach(key -> {
                ((SpringApp.Router) app.source("transparent")).key = key;
                app.write("transparent", id);
            });
            app.undo(both);
            app.commit(both);
            Checks.equal(TransactionSynchronizationManager.getResourceMap(), Map.of());
        }, "ledger", "shop");
    }

    /** Spring Batch takes its ids in MySQL from this class, which commits on a connection of its own. */
    private static void sequence(SpringApp app) {
        SpringApp.check("a sequence in a table commits by itself", id -> {
            app.jdbc("shop").execute("CREATE OR REPLACE TABLE counter AS SELECT 0 AS n");
            MySQLMaxValueIncrementer sequence = new MySQLMaxValueIncrementer(app.source("shop"), "counter", "n");
            Checks.Body work = () -> {
                app.write("shop", id);
                sequence.nextLongValue();
                app.write("dataSource", id);
            };
            app.undo(work);
            app.commit(work);
            Checks.equal(sequence.nextLongValue(), 3L);
        }, "ledger", "shop");
    }

    private void ownConnections() {
        DataSource ledger = app.source("dataSource");
        SpringApp.check("a direct connection that leaves auto-commit alone belongs to the transaction",
                id -> app.undo(() -> Bank.execute(ledger, "INSERT INTO note VALUES ('" + id + "')")));
        SpringApp.check("so does one that only turns auto-commit off", id -> {
            app.undo(() -> insert(ledger, false, id).close());
            app.commit(() -> insert(ledger, false, id).close());
        }, "ledger");
        SpringApp.check("a direct connection cannot commit a write by itself, even if the error is caught", id -> {
            for (Checks.Body own : List.<Checks.Body>of(() -> insert(ledger, true, id),
                    () -> insert(ledger, false, id).commit(), () -> insert(ledger, false, id).rollback())) {
                Checks.fails(RuntimeException.class, "NOT_SUPPORTED", () -> app.commit(() -> {
                    app.write("shop", id);
                    Checks.fails(SQLException.class, "NOT_SUPPORTED", own);
                }));
            }
        });
        SpringApp.check("with the propagation NOT_SUPPORTED, it can", id -> app.undo(() -> SpringApp.in(app.manager(),
                PROPAGATION_NOT_SUPPORTED, false, () -> insert(ledger, true, id).close())), "ledger");
        SpringApp.check("a direct connection can end a transaction of its own that has only read", id -> app.commit(() -> {
            app.write("dataSource", id);
            try (Connection connection = ledger.getConnection()) {
                connection.setAutoCommit(false);
                connection.createStatement().execute("SELECT 1");
                connection.rollback();
                connection.setAutoCommit(true);
            }
        }), "ledger");
        SpringApp.check("a connection that Spring holds cannot commit early, even behind a wrapper", id -> {
            for (DataSource source : List.of(ledger, new DelegatingDataSource(ledger))) {
                Checks.fails(UnexpectedRollbackException.class, "cannot commit or roll back", () -> app.commit(() -> {
                    Connection held = DataSourceUtils.getConnection(source);
                    Checks.equal(held.getAutoCommit(), false);
                    new JdbcTemplate(source).update("INSERT INTO note VALUES (?)", id);
                    Checks.fails(SQLException.class, "use the transaction manager", () -> held.setAutoCommit(true));
                }));
            }
        });
        SpringApp.check("a local manager that cannot see the transaction does not commit separately", id -> {
            DataSource hidden = new DelegatingDataSource(ledger);
            Checks.fails(RuntimeException.class, "cannot commit or roll back", () -> app.commit(() ->
                    SpringApp.in(new JdbcTransactionManager(hidden), PROPAGATION_REQUIRED,
                            false, () -> new JdbcTemplate(hidden).update("INSERT INTO note VALUES (?)", id))));
        });
        SpringApp.check("a method cannot join a transaction that a local manager has suspended", id -> app.commit(() ->
                SpringApp.in(new JdbcTransactionManager(ledger), PROPAGATION_NOT_SUPPORTED, false, () -> Checks.fails(
                        IllegalTransactionStateException.class, "has suspended",
                                () -> app.commit(() -> app.write("shop", id))))));
        SpringApp.check("inside a local transaction, only an independent one can use the data source", id ->
                SpringApp.in(new JdbcTransactionManager(ledger), PROPAGATION_REQUIRED, false, () -> {
                    Checks.fails(RuntimeException.class, "current transaction",
                            () -> app.commit(() -> app.write("dataSource", id)));
                    SpringApp.in(app.manager(), PROPAGATION_REQUIRES_NEW, false, () -> app.write("dataSource", id));
                }), "ledger");
    }

    private void keys() {
        AssentTransactionManager manager = app.beans.getBean(AssentTransactionManager.class);
        SpringApp.check("keys commit by themselves only outside the transaction", id -> {
            Checks.Body put = () -> Bank.CLIENT.commit(new Operations().put("dc1/" + id, ""));
            Checks.fails(RefusedException.class, "NOT_SUPPORTED", () -> app.commit(put));
            Checks.equal(Bank.CLIENT.get("dc1/" + id).isPresent(), false);
            app.undo(() -> SpringApp.in(app.manager(), PROPAGATION_NOT_SUPPORTED, false, put));
            Checks.equal(Bank.CLIENT.get("dc1/" + id).isPresent(), true);
        });
        SpringApp.check("a nested transaction of Assent's manager or of a library's undoes its keys", id -> {
            app.commit(() -> {
                for (var nesting : List.of(app.manager(), new JdbcTransactionManager(app.source("shop")))) {
                    Checks.fails(ArithmeticException.class, "", () -> SpringApp.in(nesting, PROPAGATION_NESTED, false, () -> {
                        app.write("shop", id);
                        manager.operations().put("dc1/" + id, "");
                        throw new ArithmeticException();
                    }));
                }
                app.write("dataSource", id);
            });
            Checks.equal(Bank.CLIENT.get("dc1/" + id).isPresent(), false);
        }, "ledger");
    }

    private void failingHook() {
        SpringApp.check("a TransactionException before the commit leaves no transaction on the thread", id -> {
            Checks.fails(UnexpectedRollbackException.class, "inner", () -> app.commit(() -> {
                app.write("dataSource", id);
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void beforeCommit(boolean readOnly) {
                        throw new UnexpectedRollbackException("an inner transaction has failed");
                    }
                });
            }));
            app.commit(() -> app.write("shop", id));
        }, "shop");
    }

    private static void unknownOutcome() {
        SpringApp.check("a hook is not told of a rollback if the outcome is unknown", id -> {
            Relay relay = new Relay(Bank.GATEWAY);
            AtomicInteger answers = new AtomicInteger();
            relay.hook = (step, path) -> !step.equals("after PUT") ? 0 : answers.incrementAndGet() == 1 ? 504 : 401;
            SpringApp app = new SpringApp().option("--spring.transaction.rollback-on-commit-failure=true");
            app.beans.registerBean(AssentClient.class, () -> AssentClient.builder(relay.url).timeout(Bank.PATIENT).build());
            List<Integer> statuses = new ArrayList<>();
            try (SpringApp started = app.start(SpringUnits.WithoutJpa.class)) {
                Checks.fails(TransactionSystemException.class, "unknown", () -> started.commit(() -> {
                    app.write("dataSource", id);
                    app.write("shop", id);
                    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                        @Override
                        public void afterCompletion(int status) {
                            statuses.add(status);
                        }
                    });
                }));
            }
            Checks.equal(statuses, List.of(TransactionSynchronization.STATUS_UNKNOWN));
        }, "ledger", "shop");
    }
}
