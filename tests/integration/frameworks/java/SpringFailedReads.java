import assent.jta.AssentTransactionManager;
import jakarta.persistence.LockModeType;
import jakarta.persistence.PersistenceException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Map;
import java.util.concurrent.FutureTask;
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
            SpringApp.check("JPA: find() reports a deadlock", id -> findDeadlocks(app, id), "shop");
        }
        try (SpringApp app = new SpringApp().unit("unit", "shop", Map::of)
                .option("--assent.data-sources.shop=missing").start()) {
            SpringApp.check("JPA: find() reports a refused branch", id -> findFails(app, id,
                    () -> app.beans.getBean(AssentTransactionManager.class).operations().put("dc1/unused", "")), "shop");
        }
    }

    private static void findDeadlocks(SpringApp app, String id) throws SQLException {
        Bank.execute(Bank.POOLS.get("shop"), "INSERT INTO note VALUES ('" + id + "')");
        String contested = "INSERT INTO note VALUES ('" + Bank.newId() + "')";
        try (Connection rival = Bank.POOLS.get("shop").getConnection();
                Statement statement = rival.createStatement()) {
            rival.setAutoCommit(false);
            // InnoDB chooses the transaction that has written less as the victim.
            statement.execute("INSERT INTO note SELECT concat('rival-', seq) FROM seq_1_to_20");
            statement.execute("DELETE FROM note WHERE id = '" + id + "'");
            FutureTask<Boolean> waiting = new FutureTask<>(() -> statement.execute(contested));
            Checks.fails(UnexpectedRollbackException.class, "", () -> app.commit(() -> {
                app.jdbc("shop").update(contested);
                new Thread(waiting).start();
                Checks.fails(PersistenceException.class, "Deadlock",
                        () -> app.entities("unit").find(SpringApp.Note.class, id, LockModeType.PESSIMISTIC_WRITE));
                waiting.get();
            }));
            rival.rollback();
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
