import assent.client.AssentClient;
import assent.client.Snapshot;
import jakarta.persistence.Cacheable;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityListeners;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.apache.ibatis.annotations.Insert;
import org.apache.ibatis.session.ExecutorType;
import org.hibernate.envers.AuditReaderFactory;
import org.hibernate.envers.Audited;
import org.jooq.DSLContext;
import org.jooq.SQLDialect;
import org.jooq.impl.DSL;
import org.mybatis.spring.SqlSessionFactoryBean;
import org.mybatis.spring.SqlSessionTemplate;
import org.quartz.Job;
import org.quartz.JobBuilder;
import org.quartz.JobKey;
import org.quartz.Scheduler;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.configuration.support.MapJobRegistry;
import org.springframework.batch.core.job.parameters.JobParameters;
import org.springframework.batch.core.launch.support.TaskExecutorJobOperator;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.repository.support.JdbcJobRepositoryFactoryBean;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.infrastructure.item.database.builder.JdbcCursorItemReaderBuilder;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cache.Cache;
import org.springframework.cache.concurrent.ConcurrentMapCache;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.context.annotation.Bean;
import org.springframework.core.io.ClassPathResource;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.data.annotation.CreatedBy;
import org.springframework.data.domain.AuditorAware;
import org.springframework.data.jpa.domain.support.AuditingEntityListener;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.config.EnableJpaAuditing;
import org.springframework.data.jpa.repository.support.JpaRepositoryFactory;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.EclipseLinkJpaVendorAdapter;
import org.springframework.retry.support.RetryTemplate;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.event.TransactionPhase;
import org.springframework.transaction.event.TransactionalEventListener;

/** Tests widely used transaction-aware libraries, with transactions that commit in two databases. */
final class AddOns {
    @Entity(name = "memo")
    @Audited
    @Cacheable
    @EntityListeners(AuditingEntityListener.class)
    public static class Memo {
        @Id
        String id;
        @CreatedBy
        String author;

        static Memo of(String id) {
            Memo memo = new Memo();
            memo.id = id;
            return memo;
        }
    }

    public interface Memos extends JpaRepository<Memo, String> {
    }

    public interface Notes {
        @Insert("INSERT INTO note VALUES (#{id})")
        void add(String id);
    }

    record Paid() {
    }

    @EnableAutoConfiguration
    @EnableJpaAuditing
    static class Application {
        final List<String> events = new ArrayList<>();

        @Bean
        PersistenceManagedTypes types() {
            return PersistenceManagedTypes.of(Memo.class.getName());
        }

        @Bean
        AuditorAware<String> auditor() {
            return () -> Optional.of("alice");
        }

        @TransactionalEventListener
        void committed(Paid event) {
            events.add("committed");
        }

        @TransactionalEventListener(phase = TransactionPhase.AFTER_ROLLBACK)
        void rolledBack(Paid event) {
            events.add("rolled back");
        }
    }

    private final SpringApp app = new SpringApp();

    private AddOns() {
    }

    public static void main(String[] args) throws Exception {
        AddOns checks = new AddOns();
        SpringApp app = checks.app;
        for (String option : List.of("jpa.hibernate.ddl-auto=update",
                "jpa.properties.hibernate.cache.region.factory_class=jcache",
                "jpa.properties.hibernate.javax.cache.missing_cache_strategy=create", "quartz.job-store-type=jdbc",
                "jpa.properties.jakarta.persistence.sharedCache.mode=ENABLE_SELECTIVE", "quartz.auto-startup=false",
                "quartz.jdbc.initialize-schema=always", "quartz.jdbc.comment-prefix=--", "batch.job.enabled=false",
                "quartz.properties.org.quartz.jobStore.driverDelegateClass=org.quartz.impl.jdbcjobstore.PostgreSQLDelegate")) {
            app.option("--spring." + option);
        }
        app.start(Application.class);
        app.jdbc("dataSource")
                .execute("CREATE TABLE IF NOT EXISTS late_error (note text REFERENCES note INITIALLY DEFERRED)");
        checks.jpa();
        checks.hooks();
        checks.sqlLibraries();
        checks.schedulers();
        BatchJob.run(app);
        eclipseLink();
        System.exit(0);
    }

    /** The first transaction rolls back, PostgreSQL refuses to prepare the second, and the third commits. */
    private void threeTimes(Checks.Body work) {
        app.undo(work);
        Checks.fails(RuntimeException.class, "late_error", () -> app.commit(() -> {
            work.run();
            app.jdbc("dataSource").update("INSERT INTO late_error VALUES ('none')");
        }));
        app.commit(work);
    }

    private void writeBoth(String id) {
        app.write("dataSource", id);
        app.write("shop", id);
    }

    private void jpa() {
        EntityManager entities = app.entities("entityManagerFactory");
        Memos memos = new JpaRepositoryFactory(entities).getRepository(Memos.class);
        SpringApp.check("Spring Data's auditing and Envers record only the committed change", id -> {
            threeTimes(() -> {
                Checks.equal(memos.findById(id), Optional.empty());
                memos.save(Memo.of(id));
                app.write("shop", id);
            });
            app.read(() -> {
                Checks.equal(memos.findById(id).orElseThrow().author, "alice");
                Checks.equal(AuditReaderFactory.get(entities).getRevisions(Memo.class, id).size(), 1);
            });
        }, "shop");
        SpringApp.check("a snapshot neither reads nor fills Hibernate's second-level cache", id -> {
            app.commit(() -> memos.save(Memo.of(id)));
            Checks.equal(memos.findById(id).orElseThrow().author, "alice");
            app.jdbc("dataSource").update("UPDATE memo SET author = 'bob' WHERE id = ?", id);
            Checks.equal(memos.findById(id).orElseThrow().author, "alice");
            Snapshot snapshot = app.beans.getBean(AssentClient.class).snapshot(Map.of("ledger", app.source("dataSource")));
            try (snapshot) {
                Checks.equal(memos.findById(id).orElseThrow().author, "bob");
                entities.getEntityManagerFactory().getCache().evictAll();
                app.read(() -> Checks.equal(memos.findAllById(List.of(id)).get(0).author, "bob"));
            }
            Checks.equal(entities.getEntityManagerFactory().getCache().contains(Memo.class, id), false);
        });
    }

    private void hooks() {
        SpringApp.check("a transaction-aware cache and event listeners see the real outcome", id -> {
            Cache cache = new TransactionAwareCacheDecorator(new ConcurrentMapCache("notes"));
            threeTimes(() -> {
                Checks.equal(cache.get(id), null);
                writeBoth(id);
                cache.put(id, "stored");
                app.beans.publishEvent(new Paid());
            });
            Checks.equal(cache.get(id, String.class), "stored");
            Checks.equal(app.beans.getBean(Application.class).events, List.of("rolled back", "rolled back", "committed"));
        }, "ledger", "shop");
        SpringApp.check("Spring Retry repeats a transaction whose prepare has failed", id -> RetryTemplate.builder()
                .retryOn(DataIntegrityViolationException.class).retryOn(UnexpectedRollbackException.class).build()
                        .execute(attempt -> {
                    app.commit(() -> {
                        writeBoth(id);
                        app.jdbc("dataSource")
                                .update("INSERT INTO late_error VALUES (?)", attempt.getRetryCount() < 2 ? "none" : id);
                    });
                    return null;
                }), "ledger", "shop");
    }

    private void sqlLibraries() {
        SpringApp.check("MyBatis flushes its batch into the transaction", id -> {
            SqlSessionFactoryBean factory = new SqlSessionFactoryBean();
            factory.setDataSource(app.source("shop"));
            factory.getObject().getConfiguration().addMapper(Notes.class);
            Notes notes = new SqlSessionTemplate(factory.getObject(), ExecutorType.BATCH).getMapper(Notes.class);
            threeTimes(() -> {
                notes.add(id);
                app.write("dataSource", id);
            });
        }, "ledger", "shop");
        SpringApp.check("Spring Boot's jOOQ joins the transaction", id -> threeTimes(() -> {
            app.beans.getBean(DSLContext.class).execute("INSERT INTO note VALUES (?)", id);
            app.write("shop", id);
        }), "ledger", "shop");
        SpringApp.check("jOOQ's own transaction on a data source commits only outside Spring's", id -> {
            Checks.Body own = () -> DSL.using(app.source("dataSource"), SQLDialect.POSTGRES)
                    .transaction(inner -> inner.dsl().execute("INSERT INTO note VALUES (?)", id));
            Checks.fails(RuntimeException.class, "NOT_SUPPORTED", () -> app.commit(own));
            app.undo(() -> {
                app.write("shop", id);
                SpringApp.in(app.manager(), TransactionDefinition.PROPAGATION_NOT_SUPPORTED, false, own);
            });
        }, "ledger");
    }

    private void schedulers() {
        SpringApp.check("Quartz stores a job only if the transaction commits", id -> {
            Scheduler scheduler = app.beans.getBean(Scheduler.class);
            threeTimes(() -> {
                scheduler.addJob(JobBuilder.newJob(Job.class).withIdentity(id).storeDurably().build(), false);
                app.write("shop", id);
            });
            Checks.equal(scheduler.checkExists(JobKey.jobKey(id)), true);
        }, "shop");
        SpringApp.check("ShedLock's lock outlasts the rollback of the transaction around it", id -> {
            app.jdbc("shop").execute("CREATE OR REPLACE TABLE shedlock (name varchar(64) PRIMARY KEY,"
                    + " lock_until datetime(3), locked_at datetime(3), locked_by text)");
            JdbcTemplateLockProvider locks = new JdbcTemplateLockProvider(app.source("shop"));
            LockConfiguration lock = new LockConfiguration(Instant.now(), id, Duration.ofDays(1), Duration.ZERO);
            List<Boolean> granted = new ArrayList<>();
            threeTimes(() -> {
                writeBoth(id);
                granted.add(locks.lock(lock).isPresent());
            });
            Checks.equal(granted, List.of(true, false, false));
        }, "ledger", "shop");
    }

    private static void eclipseLink() {
        SpringApp.check("an EclipseLink unit without JTA stops the start", id -> {
            SpringApp app = new SpringApp();
            app.beans.registerBean("unit", LocalContainerEntityManagerFactoryBean.class, () -> {
                LocalContainerEntityManagerFactoryBean unit =
                        SpringApp.newUnit(app.source("dataSource"), Map.of("eclipselink.weaving", "false"),
                                SpringApp.Note.class);
                unit.setJpaVendorAdapter(new EclipseLinkJpaVendorAdapter());
                return unit;
            });
            Checks.fails(IllegalStateException.class, "configure its provider for JTA", () -> app.start().close());
        });
    }
}

/** Runs a job of Spring Batch that writes to two databases, and keeps its own tables in MariaDB with MySQL's schema. */
final class BatchJob {
    private BatchJob() {
    }

    static void run(SpringApp app) {
        SpringApp.check("Spring Batch resumes a failed job after its last committed chunk", id -> {
            JobRepository repository = repository(app);
            List<Integer> attempts = new ArrayList<>();
            var job = new org.springframework.batch.core.job.builder.JobBuilder(id, repository)
                    .start(new StepBuilder("copy", repository)
                    .<Integer, Integer>chunk(2).transactionManager(app.manager())
                    .reader(new JdbcCursorItemReaderBuilder<Integer>().name("numbers").dataSource(app.source("dataSource"))
                            .sql("SELECT generate_series(1, 5)").rowMapper((row, number) -> row.getInt(1)).build())
                    .writer(chunk -> chunk.forEach(item -> {
                        app.write("dataSource", id + item);
                        app.write("shop", id + item);
                        attempts.add(item);
                        if (attempts.size() == 4) {
                            throw new ArithmeticException("the job's own error");
                        }
                    })).build()).build();
            TaskExecutorJobOperator operator = new TaskExecutorJobOperator();
            operator.setJobRepository(repository);
            operator.setJobRegistry(new MapJobRegistry());
            operator.afterPropertiesSet();
            Checks.equal(operator.start(job, new JobParameters()).getStatus(), BatchStatus.FAILED);
            Checks.equal(operator.start(job, new JobParameters()).getStatus(), BatchStatus.COMPLETED);
            Checks.equal(attempts, List.of(1, 2, 3, 4, 3, 4, 5));
            for (int item = 1; item <= 5; item++) {
                SpringApp.expect(id + item, "ledger", "shop");
            }
        });
    }

    private static JobRepository repository(SpringApp app) throws Exception {
        new ResourceDatabasePopulator(new ClassPathResource("org/springframework/batch/core/schema-drop-mysql.sql"),
                new ClassPathResource("org/springframework/batch/core/schema-mysql.sql")).execute(app.source("shop"));
        JdbcJobRepositoryFactoryBean factory = new JdbcJobRepositoryFactoryBean();
        factory.setDataSource(app.source("shop"));
        factory.setDatabaseType("MYSQL");
        factory.setTransactionManager(app.manager());
        factory.afterPropertiesSet();
        return factory.getObject();
    }
}
