import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import javax.sql.DataSource;
import org.hibernate.Session;
import org.hibernate.context.spi.CurrentTenantIdentifierResolver;
import org.hibernate.engine.jdbc.connections.spi.AbstractDataSourceBasedMultiTenantConnectionProviderImpl;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.transaction.PlatformTransactionManager;

/** Tests that each persistence unit and data source takes part, keeps working, or stops the start. */
final class SpringUnits {
    /** Each tenant is the name of a bean. Like many providers, it changes its connection and undoes that on release. */
    @SuppressWarnings("serial")
    static final class Tenants extends AbstractDataSourceBasedMultiTenantConnectionProviderImpl<String>
            implements CurrentTenantIdentifierResolver<String> {
        private final SpringApp app;
        private String current = "dataSource";
        private int unreleased;

        Tenants(SpringApp app) {
            this.app = app;
        }

        @Override
        protected DataSource selectAnyDataSource() {
            return app.source("dataSource");
        }

        @Override
        protected DataSource selectDataSource(String tenant) {
            unreleased++;
            return tenant.equals("unknown") ? Bank.POOLS.get("ledger") : app.source(tenant);
        }

        @Override
        public void releaseConnection(String tenant, Connection connection) throws SQLException {
            try (connection) {
                connection.createStatement().execute("RESET search_path");
                unreleased--;
            }
        }

        @Override
        public boolean supportsAggressiveRelease() {
            return false;
        }

        @Override
        public String resolveCurrentTenantIdentifier() {
            return current;
        }

        @Override
        public boolean validateExistingCurrentSessions() {
            return false;
        }
    }

    @EnableAutoConfiguration(excludeName = {
        "org.springframework.boot.artemis.autoconfigure.ArtemisAutoConfiguration"})
    static class Automatic {
    }

    @EnableAutoConfiguration(excludeName = {
        "org.springframework.boot.artemis.autoconfigure.ArtemisAutoConfiguration",
        "org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration"})
    static class WithoutJpa {
    }

    private SpringUnits() {
    }

    static void run() {
        tenantsAndRouters();
        outside();
        formerDefaults();
        refusals();
    }

    private static void transfer(SpringApp app, String unit, String id) {
        app.entities(unit).persist(SpringApp.Note.of(id));
        app.write("shop", id);
    }

    private static void commitsAndRollsBack(SpringApp app, String unit, String id) throws Exception {
        app.undo(() -> {
            transfer(app, unit, id);
            app.entities(unit).flush();
        });
        SpringApp.expect(id);
        app.commit(() -> transfer(app, unit, id));
    }

    private static void tenantsAndRouters() {
        SpringApp app = new SpringApp();
        Tenants tenants = new Tenants(app);
        app.unit("tenants", null, () -> Map.of("hibernate.multi_tenant_connection_provider", tenants,
                "hibernate.tenant_identifier_resolver", tenants));
        app.excluded("router", () -> new SpringApp.Router(
                Map.of("known", app.source("dataSource"), "unknown", SpringApp.pool("ledger"))));
        app.unit("routed", "router", () -> Map.of("hibernate.dialect", "org.hibernate.dialect.PostgreSQLDialect",
                "hibernate.boot.allow_jdbc_metadata_access", false));
        try (SpringApp started = app.start()) {
            SpringApp.Router router = (SpringApp.Router) started.source("router");
            SpringApp.check("a unit with a provider for tenants releases its connections in time", id -> {
                app.commit(() -> transfer(app, "tenants", id));
                Checks.equal(tenants.unreleased, 0);
            }, "ledger", "shop");
            // See https://github.com/apache/incubator-seata/issues/1792.
            SpringApp.check("a unit on a router without a default target takes part", id -> {
                router.key = "known";
                commitsAndRollsBack(app, "routed", id);
            }, "ledger", "shop");
            // See https://github.com/atomikos/transactions-essentials/issues/192.
            SpringApp.check("an audit library can keep the connection that Hibernate has shown it", id -> app.commit(() -> {
                Connection kept = app.entities("routed").unwrap(Session.class).doReturningWork(connection -> connection);
                kept.createStatement().execute("INSERT INTO note VALUES ('" + id + "')");
                app.write("shop", id);
            }), "ledger", "shop");
            SpringApp.check("a tenant or a route outside Assent can read, but is refused before it writes", id -> {
                router.key = "unknown";
                tenants.current = "unknown";
                for (String unit : new String[] {"tenants", "routed"}) {
                    app.read(() -> app.entities(unit).find(SpringApp.Note.class, id));
                    Checks.fails(RuntimeException.class, "outside the current transaction",
                            () -> app.commit(() -> transfer(app, unit, id)));
                }
            });
        }
    }

    /** This is the effect of {@code @Bean(defaultCandidate = false)}. */
    private static void requireQualifier(BeanDefinition definition) {
        ((AbstractBeanDefinition) definition).setDefaultCandidate(false);
    }

    private static void outside() {
        SpringApp app = new SpringApp().excluded("other", () -> SpringApp.pool("ledger")).unit("unit", "other", Map::of);
        app.beans.registerBean("own", JpaTransactionManager.class,
                () -> new JpaTransactionManager(app.factory("unit")), SpringUnits::requireQualifier);
        try (SpringApp started = app.start()) {
            SpringApp.check("a transaction that would lose the changes of an excluded unit rolls back", id ->
                    Checks.fails(InvalidDataAccessApiUsageException.class, "would lose its changes",
                            () -> started.commit(() -> transfer(app, "unit", id))));
            SpringApp.check("an excluded unit can read in a transaction, and write with its own manager",
                    id -> app.commit(() -> {
                app.entities("unit").find(SpringApp.Note.class, id);
                SpringApp.in(app.beans.getBean(JpaTransactionManager.class), PROPAGATION_REQUIRED, false,
                        () -> transfer(app, "unit", id));
            }), "ledger", "shop");
            SpringApp.check("an excluded data source stays outside a rollback", id -> app.undo(() -> {
                app.write("other", id);
                app.write("shop", id);
            }), "ledger");
        }
    }

    private static void refuses(String sentence, String message, SpringApp app, Class<?>... configurations) {
        SpringApp.check(sentence + " stops the start",
                id -> Checks.fails(RuntimeException.class, message, () -> app.start(configurations).close()));
    }

    private static SpringApp withExcludedPrimary() {
        SpringApp app = new SpringApp().excluded("other", () -> SpringApp.pool("ledger"));
        app.beans.getBeanDefinition("dataSource").setPrimary(false);
        app.beans.getBeanDefinition("other").setPrimary(true);
        return app;
    }

    private static void formerDefaults() {
        SpringApp jdbc = new SpringApp().excluded("other", () -> SpringApp.pool("ledger"));
        jdbc.beans.registerBean("own", JdbcTransactionManager.class, () -> new JdbcTransactionManager(jdbc.source("other")));
        formerDefault("data source", jdbc);
        SpringApp jpa = new SpringApp().excluded("other", () -> SpringApp.pool("ledger")).unit("unit", "other", Map::of);
        jpa.beans.registerBean("own", JpaTransactionManager.class, () -> new JpaTransactionManager(jpa.factory("unit")));
        formerDefault("unit", jpa);
    }

    private static void formerDefault(String kind, SpringApp app) {
        try (SpringApp started = app.start()) {
            PlatformTransactionManager own = started.beans.getBean("own", PlatformTransactionManager.class);
            SpringApp.check("an excluded " + kind + " works with the only other manager", id -> app.commit(() -> {
                String count = "SELECT count(*) FROM note WHERE id = '" + id + "'";
                Checks.equal(app.jdbc("other").queryForObject(count, Integer.class), 0);
                SpringApp.in(own, PROPAGATION_REQUIRED, false, () -> {
                    app.write("other", id);
                    app.commit(() -> Checks.equal(app.jdbc("other").queryForObject(count, Integer.class), 1));
                });
                app.write("shop", id);
            }), "ledger", "shop");
            SpringApp.check("a transaction that does not name the manager of that " + kind + " cannot write there", id -> {
                Checks.fails(RuntimeException.class, "name own", () -> app.commit(() -> app.write("other", id)));
                Checks.fails(RuntimeException.class, "name own", () -> SpringApp.in(own, PROPAGATION_REQUIRED, false,
                        () -> app.commit(() -> app.jdbc("other").execute("INSERT INTO note VALUES ('" + id + "')"))));
            });
        }
    }

    private static void refusals() {
        refuses("an excluded unit without any manager", "unit would have no transaction manager",
                new SpringApp().excluded("other", () -> SpringApp.pool("ledger")).unit("unit", "other", Map::of));
        refuses("an excluded primary data source without any manager", "primary data source would have no",
                withExcludedPrimary(), WithoutJpa.class);
        SpringApp automatic = withExcludedPrimary();
        automatic.beans.registerBean(PersistenceManagedTypes.class,
                () -> PersistenceManagedTypes.of(SpringApp.Note.class.getName()));
        automatic.beans.registerBean("own", JdbcTransactionManager.class,
                () -> new JdbcTransactionManager(automatic.source("other")), SpringUnits::requireQualifier);
        refuses("Spring Boot's own unit on an excluded data source", "a rollback would not undo", automatic,
                Automatic.class);
        SpringApp local = new SpringApp().unit("unit", "dataSource", Map::of);
        local.beans.registerBean("own", JpaTransactionManager.class,
                () -> new JpaTransactionManager(local.factory("unit")), SpringUnits::requireQualifier);
        refuses("a local manager for a unit that takes part", "the manager own cannot control", local);
        refuses("a unit that bypasses its data source", "has not accepted the settings", new SpringApp()
                .unit("unit", "dataSource", () -> Map.of("hibernate.connection.datasource", SpringApp.pool("ledger"))));
        SpringApp early = new SpringApp().option("--assent.data-sources.early=ledger");
        early.beans.getBeanFactory().registerSingleton("early", SpringApp.pool("ledger"));
        refuses("a data source that the starter could not wrap", "before the starter could wrap it", early);
        SpringApp twice = new SpringApp();
        twice.beans.registerBean("own", JdbcTransactionManager.class,
                () -> new JdbcTransactionManager(twice.source("shop")),
                definition -> definition.setPrimary(true));
        refuses("a second primary manager", "remove its @Primary", twice);
    }
}
