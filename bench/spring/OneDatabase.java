import assent.spring.AssentAutoConfiguration;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntConsumer;
import javax.sql.DataSource;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Alternates single transactions between two applications that differ only in the starter, and compares their median
 * times. Both share one pool, and therefore one session of the server. Arguments: SECONDS ACCOUNTS GATEWAY JDBC_URL...
 */
final class OneDatabase {
    private static final double RATIO_MAX = 1.1;

    @Entity(name = "account")
    static class Account {
        @Id
        int id;
        long balance;
    }

    @ImportAutoConfiguration(DataSourceTransactionManagerAutoConfiguration.class)
    static class Jdbc {
    }

    @ImportAutoConfiguration(HibernateJpaAutoConfiguration.class)
    static class Jpa {
        @Bean
        PersistenceManagedTypes types() {
            return PersistenceManagedTypes.of(Account.class.getName());
        }
    }

    @ImportAutoConfiguration(AssentAutoConfiguration.class)
    static class Starter {
    }

    private record Row(String name, List<IntConsumer> variants) {
        /** Returns each variant's median in microseconds. */
        double[] measure(int seconds, int accounts) {
            List<List<Long>> times = List.of(new ArrayList<>(), new ArrayList<>());
            for (long end = System.nanoTime() + seconds * 1_000_000_000L; System.nanoTime() < end;) {
                for (int i = 0; i < variants.size(); i++) {
                    long start = System.nanoTime();
                    variants.get(i).accept(1 + ThreadLocalRandom.current().nextInt(accounts));
                    times.get(i).add(System.nanoTime() - start);
                }
            }
            times.forEach(each -> each.sort(null));
            return times.stream().mapToDouble(each -> each.get(each.size() / 2) / 1000.0).toArray();
        }
    }

    private OneDatabase() {
    }

    private static ApplicationContext start(String gateway, DataSource pool, Class<?>... parts) {
        return new SpringApplicationBuilder(parts)
                .initializers((GenericApplicationContext context) ->
                        context.registerBean("dataSource", DataSource.class, () -> pool))
                .properties("logging.level.root=error", "spring.main.banner-mode=off",
                        "assent.data-sources.dataSource=bank")
                .run("--assent.url=" + gateway);
    }

    private static IntConsumer transaction(ApplicationContext context, boolean readOnly) {
        TransactionTemplate template = new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
        template.setReadOnly(readOnly);
        if (context.containsBean("entityManagerFactory")) {
            EntityManager entities =
                    SharedEntityManagerCreator.createSharedEntityManager(context.getBean(EntityManagerFactory.class));
            return id -> template.execute(status -> entities.find(Account.class, id).balance += readOnly ? 0 : 1);
        }
        JdbcTemplate jdbc = new JdbcTemplate(context.getBean(DataSource.class));
        return id -> template.execute(status -> readOnly
                ? jdbc.queryForObject("SELECT balance FROM account WHERE id = ?", Long.class, id)
                : jdbc.update("UPDATE account SET balance = balance + 1 WHERE id = ?", id));
    }

    public static void main(String[] args) {
        int seconds = Integer.parseInt(args[0]);
        int accounts = Integer.parseInt(args[1]);
        List<Row> rows = new ArrayList<>();
        for (String url : List.of(args).subList(3, args.length)) {
            DataSource pool = DataSourceBuilder.create().url(url).build();
            for (Class<?> access : List.of(Jdbc.class, Jpa.class)) {
                ApplicationContext plain = start(args[2], pool, access);
                ApplicationContext assent = start(args[2], pool, access, Starter.class);
                for (boolean readOnly : new boolean[] {false, true}) {
                    rows.add(new Row(String.join(", ", url.split(":")[1], access == Jpa.class ? "JPA" : "JDBC",
                            readOnly ? "read-only" : "write"),
                            List.of(transaction(plain, readOnly), transaction(assent, readOnly))));
                }
            }
        }
        for (int warmUp = 0; warmUp <= seconds; warmUp++) {
            rows.forEach(row -> row.measure(1, accounts));
        }
        boolean passes = true;
        System.out.printf("%-30s %12s %12s %6s%n", "transaction", "Spring, us", "Assent, us", "ratio");
        for (Row row : rows) {
            double[] micros = row.measure(seconds, accounts);
            System.out.printf("%-30s %12.1f %12.1f %6.2f%n", row.name, micros[0], micros[1], micros[1] / micros[0]);
            passes &= micros[1] / micros[0] <= RATIO_MAX;
        }
        System.exit(passes ? 0 : 1);
    }
}
