import assent.spring.AssentAutoConfiguration;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigUtils;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/** A small application with the starter. Its beans dataSource, which is primary, and shop lead to those databases. */
final class SpringApp implements AutoCloseable {
    @Entity(name = "note")
    public static class Note {
        @Id
        String id;

        static Note of(String id) {
            Note note = new Note();
            note.id = id;
            return note;
        }
    }

    @ImportAutoConfiguration(AssentAutoConfiguration.class)
    static class StarterOnly {
    }

    interface Body {
        void run(String id) throws Exception;
    }

    /** Chooses the target whose key is in the field. */
    static class Router extends AbstractRoutingDataSource {
        String key;

        Router(Map<Object, Object> targets) {
            setTargetDataSources(targets);
        }

        @Override
        protected Object determineCurrentLookupKey() {
            return key;
        }
    }

    final GenericApplicationContext beans = new GenericApplicationContext();
    private final List<String> options = new ArrayList<>(List.of("--spring.config.name=none", "--logging.level.root=off",
            "--spring.main.banner-mode=off", "--assent.url=" + Bank.GATEWAY,
            "--assent.branch-timeout=90s", "--assent.request-timeout=15m", "--assent.jms.recovery-prefix=false",
            "--spring.flyway.enabled=false", "--spring.liquibase.enabled=false",
            "--spring.data.jpa.repositories.enabled=false"));
    private final List<String> excluded = new ArrayList<>();
    private ConfigurableApplicationContext context;

    SpringApp() {
        beans.registerBean("dataSource", DataSource.class, () -> pool("ledger"), definition -> definition.setPrimary(true));
        options.add("--assent.data-sources.dataSource=ledger");
        named("shop", "shop", () -> pool("shop"));
    }

    /** The wrapper keeps the context from closing the shared pool. */
    static DataSource pool(String database) {
        return new DelegatingDataSource(Bank.POOLS.get(database));
    }

    /** The body gets a new id, and must leave a note with it in exactly these databases. */
    static void check(String sentence, Body body, String... databases) {
        Checks.check("Boot " + SpringBootVersion.getVersion() + ": " + sentence, () -> {
            String id = Bank.newId();
            body.run(id);
            expect(id, databases);
            Bank.expectIdlePools();
        });
    }

    static void expect(String id, String... databases) throws Exception {
        for (String name : List.of("ledger", "shop")) {
            Checks.equal(Bank.query(name, "SELECT '" + name + "' FROM note WHERE id = '" + id + "'"),
                    List.of(databases).contains(name) ? List.of(name) : List.of());
        }
    }

    SpringApp named(String bean, String database, Supplier<DataSource> source) {
        beans.registerBean(bean, DataSource.class, source);
        return option("--assent.data-sources." + bean + "=" + database);
    }

    SpringApp excluded(String bean, Supplier<DataSource> source) {
        beans.registerBean(bean, DataSource.class, source);
        excluded.add(bean);
        return option("--assent.excluded-data-sources=" + String.join(",", excluded));
    }

    SpringApp option(String option) {
        options.removeIf(each -> each.split("=")[0].equals(option.split("=")[0]));
        options.add(option);
        return this;
    }

    /** Adds a Hibernate persistence unit for notes. Its data source may be null. */
    SpringApp unit(String bean, String source, Supplier<Map<String, Object>> properties) {
        beans.registerBean(bean, LocalContainerEntityManagerFactoryBean.class,
                () -> newUnit(source == null ? null : source(source), properties.get(), Note.class));
        return this;
    }

    static LocalContainerEntityManagerFactoryBean newUnit(DataSource source, Map<String, Object> properties,
            Class<?> type) {
        LocalContainerEntityManagerFactoryBean unit = new LocalContainerEntityManagerFactoryBean();
        unit.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        unit.setManagedTypes(PersistenceManagedTypes.of(type.getName()));
        unit.setJpaPropertyMap(properties);
        if (source != null) {
            unit.setDataSource(source);
        }
        return unit;
    }

    SpringApp start(Class<?>... configurations) {
        context = new SpringApplicationBuilder(configurations.length > 0
                ? configurations : new Class<?>[] {StarterOnly.class})
                .contextFactory(type -> {
                    AnnotationConfigUtils.registerAnnotationConfigProcessors(beans);
                    return beans;
                }).run(options.toArray(String[]::new));
        return this;
    }

    DataSource source(String bean) {
        return beans.getBean(bean, DataSource.class);
    }

    JdbcTemplate jdbc(String bean) {
        return new JdbcTemplate(source(bean));
    }

    EntityManagerFactory factory(String unit) {
        return beans.getBean(unit, EntityManagerFactory.class);
    }

    EntityManager entities(String unit) {
        return SharedEntityManagerCreator.createSharedEntityManager(factory(unit));
    }

    void write(String bean, String id) {
        jdbc(bean).update("INSERT INTO note VALUES (?)", id);
    }

    PlatformTransactionManager manager() {
        return beans.getBean(PlatformTransactionManager.class);
    }

    /** A checked exception of the work fails the check. */
    static void in(PlatformTransactionManager manager, int propagation, boolean readOnly, Checks.Body work) {
        TransactionTemplate template = new TransactionTemplate(manager);
        template.setPropagationBehavior(propagation);
        template.setReadOnly(readOnly);
        template.executeWithoutResult(status -> {
            try {
                work.run();
            } catch (RuntimeException e) {
                throw e;
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        });
    }

    void commit(Checks.Body work) {
        in(manager(), TransactionDefinition.PROPAGATION_REQUIRED, false, work);
    }

    void read(Checks.Body work) {
        in(manager(), TransactionDefinition.PROPAGATION_REQUIRED, true, work);
    }

    void undo(Checks.Body work) {
        Checks.fails(ArithmeticException.class, "undo", () -> commit(() -> {
            work.run();
            throw new ArithmeticException("undo");
        }));
    }

    @Override
    public void close() {
        context.close();
    }
}
