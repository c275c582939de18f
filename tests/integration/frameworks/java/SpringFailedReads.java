import jakarta.persistence.PersistenceException;
import java.sql.SQLException;
import java.util.Map;
import org.springframework.transaction.UnexpectedRollbackException;

/** Tests that a query that dooms its transaction is never reported as a missing row. */
final class SpringFailedReads {
    private SpringFailedReads() {
    }

    static void run() {
        try (SpringApp app = new SpringApp().unit("unit", "shop", Map::of).start()) {
            SpringApp.check("JPA: find() reports a lost connection", id -> findFails(app, id, () -> {
                long session = app.jdbc("shop").queryForObject("SELECT connection_id()", Long.class);
                Bank.execute(Bank.POOLS.get("shop"), "KILL " + session);
            }), "shop");
        }
        try (SpringApp app = new SpringApp().unit("unit", "shop", Map::of)
                .option("--assent.one-phase=false").option("--assent.data-sources.shop=missing").start()) {
            SpringApp.check("JPA: find() reports a refused branch", id -> findFails(app, id, () -> { }), "shop");
        }
    }

    private static void findFails(SpringApp app, String id, Checks.Body fault) throws SQLException {
        Bank.execute(Bank.POOLS.get("shop"), "INSERT INTO note VALUES ('" + id + "')");
        Checks.fails(UnexpectedRollbackException.class, "", () -> app.commit(() -> {
            app.write("dataSource", id);
            fault.run();
            Checks.fails(PersistenceException.class, "", () -> app.entities("unit").find(SpringApp.Note.class, id));
        }));
    }
}
