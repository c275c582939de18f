import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.TransactionRequiredException;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.StatelessSession;
import org.hibernate.Transaction;
import org.springframework.data.jpa.provider.PersistenceProvider;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Compares what an entity manager of the application's own stores inside a transaction, with and without Assent. */
final class SpringEntityManagers {
    /** Each outcome is for an outer transaction that commits, and for one that rolls back. */
    private record Program(String name, BiConsumer<EntityManager, String> body, String plain, String assent) {
    }

    private static final String REFUSED = "refused refused";
    private static final List<Program> PROGRAMS = List.of(
            new Program("persists in its own transaction",
                    inOwnTransaction(SpringEntityManagers::persist), "stored stored", REFUSED),
            new Program("runs an update in its own transaction", inOwnTransaction((entities, id) ->
                    entities.createNativeQuery("INSERT INTO note VALUES ('" + id + "')").executeUpdate()),
                    "stored stored", REFUSED),
            new Program("reads in its own transaction",
                    inOwnTransaction((entities, id) -> entities.find(SpringApp.Note.class, id)),
                    "absent absent", "absent absent"),
            new Program("joins", (entities, id) -> {
                entities.joinTransaction();
                persist(entities, id);
            }, "stored absent", "stored absent"),
            new Program("persists without a transaction",
                    SpringEntityManagers::persist, "absent absent", "stored absent"),
            new Program("runs an update without a transaction", (entities, id) ->
                    entities.createNativeQuery("INSERT INTO note VALUES (?)").setParameter(1, id).executeUpdate(),
                    "fails fails", "stored absent"),
            new Program("merges without a transaction", (entities, id) -> entities.merge(SpringApp.Note.of(id)),
                    "absent absent", "refused absent"));
    /** Without Assent, each of these stores its note even if the enclosing transaction rolls back. */
    private static final Map<String, BiConsumer<SessionFactory, String>> SESSIONS = Map.of(
            "withOptions()", (factory, id) -> {
                try (Session session = factory.withOptions().autoClear(false).openSession()) {
                    inOwnTransaction(SpringEntityManagers::persist).accept(session, id);
                }
            },
            "openStatelessSession()", (factory, id) -> {
                try (StatelessSession session = factory.openStatelessSession()) {
                    Transaction own = session.beginTransaction();
                    session.insert(SpringApp.Note.of(id));
                    own.commit();
                }
            },
            "inTransaction()", (factory, id) -> factory.inTransaction(session -> persist(session, id)),
            "fromStatelessSession()",
            (factory, id) -> factory.fromStatelessSession(session -> session.insert(SpringApp.Note.of(id))));

    private SpringEntityManagers() {
    }

    private static void persist(EntityManager entities, String id) {
        entities.persist(SpringApp.Note.of(id));
    }

    private static BiConsumer<EntityManager, String> inOwnTransaction(BiConsumer<EntityManager, String> body) {
        return (entities, id) -> {
            entities.getTransaction().begin();
            body.accept(entities, id);
            entities.getTransaction().commit();
        };
    }

    static void run() {
        LocalContainerEntityManagerFactoryBean plain =
                SpringApp.newUnit(Bank.POOLS.get("ledger"), Map.of(), SpringApp.Note.class);
        plain.afterPropertiesSet();
        PlatformTransactionManager local = new JpaTransactionManager(plain.getObject());
        try (SpringApp app = new SpringApp().unit("unit", "dataSource", Map::of).start()) {
            for (Program program : PROGRAMS) {
                SpringApp.check("inside a transaction, an entity manager that " + program.name
                        + " keeps its meaning or is refused", id -> {
                    Checks.equal(outcomes(program, local, plain.getObject()), program.plain);
                    Checks.equal(outcomes(program, app.manager(), app.factory("unit")), program.assent);
                });
            }
            SpringApp.check("a session, or an entity manager from the factory bean itself, is refused likewise", id -> {
                EntityManagerFactory factory =
                        app.beans.getBean("&unit", LocalContainerEntityManagerFactoryBean.class).getObject();
                Checks.equal(outcomes(PROGRAMS.get(0), app.manager(), factory), REFUSED);
                Checks.fails(RuntimeException.class, "REQUIRES_NEW", () -> app.commit(() -> {
                    try (Session session = app.factory("unit").unwrap(SessionFactory.class).openSession()) {
                        Transaction own = session.beginTransaction();
                        persist(session, id);
                        own.commit();
                    }
                }));
            });
            SESSIONS.forEach((name, body) -> SpringApp.check("a session of " + name + " writes only outside a transaction",
                    id -> {
                String kept = Bank.newId();
                new TransactionTemplate(local).executeWithoutResult(status -> {
                    body.accept(plain.getObject().unwrap(SessionFactory.class), kept);
                    status.setRollbackOnly();
                });
                SpringApp.expect(kept, "ledger");
                SessionFactory factory = app.factory("unit").unwrap(SessionFactory.class);
                Checks.fails(RuntimeException.class, "REQUIRES_NEW", () -> app.commit(() -> body.accept(factory, id)));
                body.accept(factory, id);
            }, "ledger"));
            SpringApp.check("the shared entity manager that Spring offers has the transaction's entities",
                    id -> app.undo(() -> {
                SpringApp.Note note = SpringApp.Note.of(id);
                app.entities("unit").persist(note);
                Checks.equal(app.beans.getBean(EntityManager.class).contains(note), true);
            }));
            SpringApp.check("Spring Data, which unwraps the factory in a loop, recognizes Hibernate", id -> {
                EntityManagerFactory factory = app.factory("unit");
                Checks.equal(factory.unwrap(EntityManagerFactory.class) == factory, false);
                Checks.equal(PersistenceProvider.fromEntityManager(app.entities("unit")), PersistenceProvider.HIBERNATE);
                try (EntityManager own = factory.createEntityManager()) {
                    Checks.equal(PersistenceProvider.fromEntityManager(own), PersistenceProvider.HIBERNATE);
                }
            });
        } finally {
            plain.destroy();
        }
    }

    private static String outcomes(Program program, PlatformTransactionManager manager, EntityManagerFactory factory)
            throws Exception {
        return outcome(program, manager, factory, true) + " " + outcome(program, manager, factory, false);
    }

    private static String outcome(Program program, PlatformTransactionManager manager, EntityManagerFactory factory,
            boolean commits) throws Exception {
        String id = Bank.newId();
        try {
            new TransactionTemplate(manager).executeWithoutResult(status -> {
                try (EntityManager entities = factory.createEntityManager()) {
                    program.body.accept(entities, id);
                }
                if (!commits) {
                    status.setRollbackOnly();
                }
            });
        } catch (TransactionRequiredException e) {
            return "fails";
        } catch (RuntimeException e) {
            Checks.fails(RuntimeException.class, "REQUIRES_NEW", () -> {
                throw e;
            });
            SpringApp.expect(id);
            return "refused";
        }
        return Bank.query("ledger", "SELECT id FROM note WHERE id = '" + id + "'").isEmpty() ? "absent" : "stored";
    }
}
