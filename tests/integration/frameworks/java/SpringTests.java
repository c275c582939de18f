import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;

import assent.jta.AlreadyCommittedException;
import assent.jta.AssentTransactionManager;
import jakarta.transaction.NotSupportedException;
import jakarta.transaction.RollbackException;
import java.lang.reflect.Method;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.dao.DuplicateKeyException;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.transaction.TestTransaction;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.Transactional;

/** The ids that an application uses inside a test's transaction. */
@SpringBootTest(classes = Adoption.WithoutJpa.class, properties = "spring.liquibase.enabled=false")
final class SpringTests {
    @Autowired
    private AssentTransactionManager manager;
    private Adoption app;

    private void pay(String order, String... entries) throws Exception {
        manager.retry(order, () -> {
            List.of(entries).forEach(app::add);
            return null;
        });
    }

    private void payInMethod(String order, String entry) {
        app.commit(() -> {
            manager.setTransactionId(order);
            app.add(entry);
        });
    }

    @Transactional
    public void transactionalTest() throws Exception {
        Checks.fails(DuplicateKeyException.class, "", () -> pay("order-1", "a", "a"));
        for (Checks.Body doom : List.<Checks.Body>of(manager::setRollbackOnly,
                () -> Checks.fails(DuplicateKeyException.class, "", () -> app.add("a")))) {
            Checks.fails(RollbackException.class, "", () -> manager.retry("order-1", () -> {
                app.add("a");
                doom.run();
                return null;
            }));
        }
        Checks.fails(NotSupportedException.class, "", () -> manager.retry("order-1", () -> manager.retry("inner", () -> 1)));
        pay("order-1", "a");
        Checks.fails(AlreadyCommittedException.class, "order-1", () -> pay("order-1", "b"));
        payInMethod("order-2", "c");
        Checks.fails(UnexpectedRollbackException.class, "order-2", () -> payInMethod("order-2", "d"));
        Checks.fails(AlreadyCommittedException.class, "order-2", () -> pay("order-2", "e"));
        pay("order-3", "f");
        Checks.equal(app.jdbc.queryForList("SELECT id FROM entry ORDER BY id", String.class), List.of("a", "c", "f"));
    }

    void run() throws Exception {
        TestContextManager tests = new TestContextManager(SpringTests.class);
        tests.prepareTestInstance(this);
        app = new Adoption(tests.getTestContext().getApplicationContext());
        app.check("an id commits once in each test's transaction", () -> {
            Method method = SpringTests.class.getMethod("transactionalTest");
            for (int round = 0; round < 2; round++) {
                tests.beforeTestMethod(this, method);
                try {
                    transactionalTest();
                } finally {
                    tests.afterTestMethod(this, method, null);
                }
            }
        });
        app.check("no other transaction can commit a write while a test's transaction is open", () -> {
            Method method = SpringTests.class.getMethod("transactionalTest");
            tests.beforeTestMethod(this, method);
            try {
                Checks.fails(RuntimeException.class, "a test's transaction is open",
                        () -> app.in(PROPAGATION_REQUIRES_NEW, () -> app.add("a")));
                Checks.fails(ExecutionException.class, "a test's transaction is open",
                        LockChecks.start(Executors.callable(() -> app.commit(() -> app.add("b"))))::get);
                app.in(PROPAGATION_REQUIRES_NEW, () -> app.jdbc.execute("SELECT 1"));
            } finally {
                tests.afterTestMethod(this, method, null);
            }
            app.commit(() -> app.add("c"));
        }, "c");
        app.check("a test that commits its transaction also commits the id", () -> {
            Method method = SpringTests.class.getMethod("transactionalTest");
            String order = Bank.newId();
            tests.beforeTestMethod(this, method);
            pay(order, "a");
            TestTransaction.flagForCommit();
            tests.afterTestMethod(this, method, null);
            Checks.fails(AlreadyCommittedException.class, order, () -> pay(order, "b"));
        }, "a");
    }
}
