import static org.springframework.transaction.TransactionDefinition.PROPAGATION_SUPPORTS;

import assent.client.AssentClient;
import assent.client.RefusedException;
import assent.client.Snapshot;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.AbstractDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Tests that a read inside a snapshot is at its point, or fails. */
final class SpringSnapshots {
    private final SpringApp app = new SpringApp();

    private SpringSnapshots() {
    }

    static void run() {
        SpringSnapshots checks = new SpringSnapshots();
        SpringApp app = checks.app;
        app.excluded("other", () -> SpringApp.pool("ledger")).unit("unit", "dataSource", Map::of)
                .unit("outside", "other", Map::of);
        app.excluded("router", () -> new SpringApp.Router(Map.of("primary", app.source("dataSource"), "replica",
                app.source("other"))));
        app.start();
        try (app) {
            checks.spring();
            checks.otherSources();
            checks.drivers();
        }
    }

    /** Another thread commits a note in both databases after the point. */
    private void inSnapshot(DataSource ledger, String id, Checks.Body reads) throws Exception {
        Snapshot snapshot = app.beans.getBean(AssentClient.class)
                .snapshot(Map.of("ledger", ledger, "shop", app.source("shop")));
        try (snapshot) {
            CompletableFuture.runAsync(() -> app.commit(() -> List.of("dataSource", "shop")
                    .forEach(bean -> app.write(bean, id))),
                    task -> new Thread(task).start()).join();
            reads.run();
        }
    }

    private void sees(String id, int count, String... beans) {
        for (String bean : beans) {
            Checks.equal(app.jdbc(bean).queryForList("SELECT id FROM note WHERE id = ?", id).size(), count);
        }
    }

    private void spring() {
        DataSource ledger = app.source("dataSource");
        SpringApp.check("a method's transactions and entities are at the point only during its snapshot",
                id -> SpringApp.in(app.manager(), PROPAGATION_SUPPORTS, false, () -> {
                    sees(id, 0, "dataSource");
                    inSnapshot(ledger, id, () -> {
                        app.read(() -> sees(id, 0, "dataSource", "shop"));
                        Checks.equal(app.entities("unit").find(SpringApp.Note.class, id), null);
                    });
                    sees(id, 1, "dataSource", "shop");
                }), "ledger", "shop");
        SpringApp.check("a snapshot does not show an entity that the request has loaded before", id -> {
            EntityManagerFactory factory = app.beans.getBean("unit", EntityManagerFactory.class);
            app.write("dataSource", id);
            try (EntityManager request = factory.createEntityManager()) {
                TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(request));
                SpringApp.Note loaded = app.entities("unit").find(SpringApp.Note.class, id);
                app.jdbc("dataSource").update("DELETE FROM note WHERE id = ?", id);
                inSnapshot(ledger, id, () -> {
                    Checks.equal(app.entities("unit").find(SpringApp.Note.class, id), null);
                    app.read(() -> Checks.equal(app.entities("unit").find(SpringApp.Note.class, id), null));
                });
                Checks.equal(app.entities("unit").contains(loaded), true);
            } finally {
                TransactionSynchronizationManager.unbindResource(factory);
            }
        }, "ledger", "shop");
    }

    private void otherSources() {
        SpringApp.check("an excluded data source of a snapshot reads at the point, and its unit is refused",
                id -> inSnapshot(app.source("other"), id, () -> {
                    sees(id, 0, "other");
                    Checks.fails(IllegalStateException.class, "cannot read at the snapshot's point",
                            () -> app.entities("outside").find(SpringApp.Note.class, id));
                }), "ledger", "shop");
        SpringApp.check("a router cannot choose a replica in a snapshot",
                id -> inSnapshot(app.source("dataSource"), id, () -> {
            SpringApp.Router router = (SpringApp.Router) app.source("router");
            router.key = "primary";
            sees(id, 0, "router");
            router.key = "replica";
            Checks.fails(RuntimeException.class, "outside the current transaction or snapshot",
                    () -> sees(id, 0, "router"));
        }), "ledger", "shop");
        SpringApp.check("a snapshot can begin on a wrapper that hides its target",
                id -> inSnapshot(new AbstractDataSource() {
            @Override
            public Connection getConnection() throws SQLException {
                return app.source("dataSource").getConnection();
            }

            @Override
            public Connection getConnection(String user, String password) throws SQLException {
                return getConnection();
            }
        }, id, () -> sees(id, 0, "dataSource")), "ledger", "shop");
    }

    private void drivers() {
        DataSource ledger = app.source("dataSource");
        SpringApp.check("a connection that is older than the snapshot fails during it", id -> {
            try (Connection old = ledger.getConnection(); Statement statement = old.createStatement()) {
                inSnapshot(ledger, id,
                        () -> Checks.fails(SQLException.class, "older than", () -> statement.execute("SELECT 1")));
                statement.execute("SELECT 1");
            }
        }, "ledger", "shop");
        SpringApp.check("a commit through the driver in a snapshot is reported", id -> Checks.fails(RefusedException.class,
                "TRANSACTION_ENDED", () -> inSnapshot(ledger, id, () -> ledger.getConnection().commit())), "ledger",
                        "shop");
    }
}
