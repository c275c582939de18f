import assent.client.AssentClient;
import assent.jta.AssentTransactionManager;
import java.sql.SQLTransactionRollbackException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.springframework.dao.TransientDataAccessException;
import org.springframework.transaction.UnexpectedRollbackException;

/** Tests that Spring's retry support can recognize the failures after which a transaction may succeed. */
final class SpringRetries {
    private static final String TRANSIENT = "assent.spring.TemporaryFailureException";

    private SpringRetries() {
    }

    static void run() throws Exception {
        Relay relay = new Relay(Bank.GATEWAY);
        relay.body = "{\"status\": \"refused\", \"reason\": \"OVERLOADED\", \"retry_after\": 1, \"sustained\": true}";
        SpringApp app = new SpringApp().unit("unit", "dataSource", Map::of).option("--assent.one-phase=false");
        app.beans.registerBean(AssentClient.class, () -> AssentClient.builder(relay.url).timeout(Bank.PATIENT).build());
        try (SpringApp started = app.start()) {
            SpringApp.check("the victim of a deadlock between databases gets a transient exception",
                    id -> deadlock(started, id), "ledger", "shop");
            SpringApp.check("a refused branch or commit has a transient cause, and a failed check has none", id -> {
                relay.hook = (step, path) -> step.equals("before POST") ? 429 : 0;
                Checks.fails(UnexpectedRollbackException.class, TRANSIENT, () -> app.commit(() -> app.write("shop", id)));
                relay.hook = (step, path) -> step.equals("before PUT") ? 429 : 0;
                Checks.fails(UnexpectedRollbackException.class, TRANSIENT, () -> app.commit(() -> app.write("shop", id)));
                relay.hook = Relay.NONE;
                var manager = app.beans.getBean(AssentTransactionManager.class);
                Checks.equal(Checks.fails(UnexpectedRollbackException.class, "CHECK_FAILED",
                        () -> app.commit(() -> manager.operations().checkValue("dc1/absent", "x")))
                        .contains(TransientDataAccessException.class), false);
            });
        }
    }

    private static void deadlock(SpringApp app, String id) throws Exception {
        CountDownLatch both = new CountDownLatch(2);
        FutureTask<Boolean> other = LockChecks.start(() -> commits(app, id, both, "dataSource", "shop"));
        List<Boolean> outcomes = List.of(commits(app, id, both, "shop", "dataSource"), other.get());
        Checks.equal(outcomes.contains(true) && outcomes.contains(false), true);
    }

    private static boolean commits(SpringApp app, String id, CountDownLatch both, String first, String second) {
        try {
            app.commit(() -> {
                app.write(first, id);
                both.countDown();
                both.await();
                app.write(second, id);
            });
            return true;
        } catch (TransientDataAccessException e) {
            return false;
        } catch (UnexpectedRollbackException e) {
            // The victim's statement has ended before its cancellation arrived.
            if (e.contains(TransientDataAccessException.class) && e.contains(SQLTransactionRollbackException.class)) {
                return false;
            }
            throw e;
        }
    }
}
