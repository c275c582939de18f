import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_SUPPORTS;

import assent.client.AssentClient;
import assent.client.Snapshot;
import assent.jta.AssentTransactionManager;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.incrementer.MySQLMaxValueIncrementer;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The part of Adapter for the driver "spring". The persistence unit of ledger has only a provider for tenants. */
final class SpringAdapter {
    @Entity(name = "trial")
    public static class Trial {
        @Id
        String id;
    }

    private final SpringApp app = new SpringApp();
    private final Set<String> modes;

    SpringAdapter(Set<String> modes) {
        this.modes = modes;
        SpringUnits.Tenants tenants = new SpringUnits.Tenants(app);
        app.beans.registerBean("ledgerUnit", LocalContainerEntityManagerFactoryBean.class, () -> SpringApp.newUnit(null,
                Map.of("hibernate.multi_tenant_connection_provider", tenants, "hibernate.tenant_identifier_resolver",
                        tenants), Trial.class));
        app.beans.registerBean("shopUnit", LocalContainerEntityManagerFactoryBean.class,
                () -> SpringApp.newUnit(app.source("shop"), Map.of(), Trial.class));
        app.named("replicated", "ledger",
                () -> SpringConnections.lazy(SpringApp.pool("ledger"), SpringConnections.server("replica")));
        if (Bank.POOLS.containsKey("depot")) {
            app.named("depot", "depot", () -> SpringApp.pool("depot"));
        }
        app.start();
    }

    AssentTransactionManager manager() {
        return app.beans.getBean(AssentTransactionManager.class);
    }

    private DataSource source(String database) {
        return app.source(!database.equals("ledger") ? database : modes.contains("replica") ? "replicated" : "dataSource");
    }

    private static String answer(Runnable work) {
        try {
            work.run();
            return "committed";
        } catch (RuntimeException e) {
            return "failed " + e;
        }
    }

    private static void block() {
        if (Adapter.block().equals("raise")) {
            throw new IllegalStateException("the application's own error");
        }
    }

    String transaction() {
        return answer(() ->
                SpringApp.in(app.manager(), PROPAGATION_REQUIRED, modes.contains("read-only"), SpringAdapter::block));
    }

    /** With these propagations, Spring keeps the connection of a query for the rest of the method. */
    String snapshot() {
        return answer(() -> SpringApp.in(app.manager(), PROPAGATION_NOT_SUPPORTED, false,
                () -> SpringApp.in(app.manager(), PROPAGATION_SUPPORTS, false, this::readAtPoint)));
    }

    private void readAtPoint() throws SQLException {
        Map<String, DataSource> sources = new HashMap<>();
        for (String database : Bank.POOLS.keySet()) {
            sources.put(database, source(database));
            if (modes.contains("queried")) {
                step("sql", database, "SELECT count(*) FROM trial");
            }
        }
        Snapshot snapshot = app.beans.getBean(AssentClient.class).snapshot(sources);
        try (snapshot) {
            block();
        }
    }

    /** Returns false for a step that does not depend on Spring. */
    boolean step(String verb, String database, String text) throws SQLException {
        switch (verb) {
            case "sql" -> new JdbcTemplate(source(database)).execute(text);
            case "escape" -> {
                try (Connection own = source(database).getConnection()) {
                    own.getAutoCommit();
                    own.setAutoCommit(false);
                    own.createStatement().execute(text);
                    own.commit();
                }
            }
            case "entity" -> {
                Trial trial = new Trial();
                trial.id = text;
                app.entities(database + "Unit").persist(trial);
            }
            case "flush" -> app.entities(database + "Unit").flush();
            case "sequence" -> new MySQLMaxValueIncrementer(source(database), "trial_counter", "n").nextLongValue();
            case "listen" -> TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCompletion(int status) {
                    Adapter.HEARD.add(status == STATUS_COMMITTED ? "commit" : status == STATUS_ROLLED_BACK ? "rollback" : "?");
                }
            });
            default -> {
                return false;
            }
        }
        return true;
    }
}
