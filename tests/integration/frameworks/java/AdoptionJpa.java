import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;

import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.PreUpdate;
import jakarta.persistence.Version;
import java.lang.reflect.Method;
import java.util.List;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Bean;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.orm.ObjectOptimisticLockingFailureException;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.transaction.TestTransaction;
import org.springframework.transaction.NestedTransactionNotSupportedException;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The part of Adoption that uses Hibernate, on tables that Flyway creates, in a context of Spring's test framework. */
@SpringBootTest(classes = AdoptionJpa.Application.class, properties = "spring.liquibase.enabled=false")
final class AdoptionJpa {
    @Entity(name = "entry")
    static class Entry {
        @Id
        String id;
        Integer code;
        @Version
        int version;
        @ElementCollection
        List<String> tags;

        @PreUpdate
        void validate() {
            if (code < 0) {
                throw new ArithmeticException("the code is negative");
            }
        }
    }

    @EnableAutoConfiguration
    static class Application {
        @Bean
        PersistenceManagedTypes types() {
            return PersistenceManagedTypes.of(Entry.class.getName());
        }
    }

    @PersistenceContext
    private EntityManager entities;
    private Adoption app;

    private void persist(String id, Integer code) {
        Entry entry = new Entry();
        entry.id = id;
        entry.code = code;
        entities.persist(entry);
    }

    @Transactional
    public void transactionalTest() {
        persist("kept", 1);
        TestTransaction.flagForCommit();
        TestTransaction.end();
        TestTransaction.start();
        app.commit(() -> persist("undone", 2));
        entities.flush();
        Checks.equal(app.jdbc.queryForObject("SELECT count(*) FROM entry", Long.class), 2L);
    }

    void run() throws Exception {
        TestContextManager tests = new TestContextManager(AdoptionJpa.class);
        tests.prepareTestInstance(this);
        app = new Adoption(tests.getTestContext().getApplicationContext());
        app.check("a test's transaction rolls back, unless the test commits it", () -> {
            Method method = AdoptionJpa.class.getMethod("transactionalTest");
            tests.beforeTestMethod(this, method);
            transactionalTest();
            tests.afterTestMethod(this, method, null);
        }, "kept");
        errors();
        contexts(tests.getTestContext().getApplicationContext().getBean(EntityManagerFactory.class));
    }

    private void errors() {
        app.check("JPA: errors in the last flush and in the commit are translated", () -> {
            app.commit(() -> persist("a", 1));
            Checks.fails(DataIntegrityViolationException.class, "entry_pkey", () -> app.commit(() -> persist("a", 2)));
            Checks.fails(DataIntegrityViolationException.class, "entry_code", () -> app.commit(() -> persist("b", 1)));
            Checks.fails(TransactionSystemException.class, "negative",
                    () -> app.commit(() -> entities.find(Entry.class, "a").code = -1));
            Checks.fails(ObjectOptimisticLockingFailureException.class, "", () -> app.commit(() -> {
                entities.find(Entry.class, "a").code = 3;
                app.in(PROPAGATION_REQUIRES_NEW, () -> entities.find(Entry.class, "a").code = 4);
            }));
        }, "a");
        app.check("JPA: a nested transaction is refused", () -> Checks.fails(
                NestedTransactionNotSupportedException.class, "",
                () -> app.commit(() -> app.in(PROPAGATION_NESTED, () -> persist("a", 1)))));
    }

    private void contexts(EntityManagerFactory factory) {
        app.check("JPA: a read-only transaction ignores changes to entities", () -> {
            app.add("a");
            TransactionTemplate reading = app.template();
            reading.setReadOnly(true);
            reading.executeWithoutResult(status -> {
                entities.find(Entry.class, "a").code = 1;
                entities.flush();
            });
            Checks.equal(entities.find(Entry.class, "a").code, null);
        }, "a");
        app.check("JPA: a listener after the commit can load lazily and begin a transaction", () -> app.commit(() -> {
            app.add("a");
            Entry entry = entities.find(Entry.class, "a");
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCompletion(int status) {
                    app.in(PROPAGATION_REQUIRES_NEW, () -> persist("shared " + entities.contains(entry), 1));
                    int size = entry.tags.size();
                    app.in(PROPAGATION_REQUIRES_NEW, () -> persist("tags " + size, 2));
                }
            });
        }), "a", "shared false", "tags 0");
        app.check("JPA: a request's entity manager is flushed although the transaction does not call it", () -> {
            app.add("a");
            try (EntityManager request = factory.createEntityManager()) {
                TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(request));
                Entry entry = request.find(Entry.class, "a");
                app.commit(() -> entry.code = 1);
                app.commit(() -> entry.code++);
            } finally {
                TransactionSynchronizationManager.unbindResource(factory);
            }
            Checks.equal(entities.find(Entry.class, "a").code, 2);
        }, "a");
        app.check("JPA: the application can run a transaction on an entity manager of its own", () -> {
            app.add("a");
            try (EntityManager own = factory.createEntityManager()) {
                own.getTransaction().begin();
                own.remove(own.find(Entry.class, "a"));
                own.getTransaction().commit();
            }
        });
    }
}
