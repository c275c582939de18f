package bank;

import javax.sql.DataSource;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.boot.jpa.EntityManagerFactoryBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;

/** The usual Spring Boot configuration for two databases. Nothing in this class is specific to Assent. */
@SpringBootApplication
public class Application {
    public static void main(String[] args) {
        if (args.length < 3) {
            System.err.println("usage: java -jar bank.jar FROM TO AMOUNT [--PROPERTY=VALUE...]");
            System.exit(64);
        }
        try (ConfigurableApplicationContext context = SpringApplication.run(Application.class, args)) {
            context.getBean(Transfers.class).transfer(args[0], args[1], Long.parseLong(args[2]));
            System.out.println("committed");
        }
    }

    @Bean
    @Primary
    @ConfigurationProperties("ledger")
    DataSource ledgerDataSource() {
        return DataSourceBuilder.create().build();
    }

    @Bean
    @ConfigurationProperties("shop")
    DataSource shopDataSource() {
        return DataSourceBuilder.create().build();
    }

    @Bean
    @Primary
    LocalContainerEntityManagerFactoryBean entityManagerFactory(EntityManagerFactoryBuilder builder,
            @Qualifier("ledgerDataSource") DataSource source) {
        return builder.dataSource(source).packages(Account.class).persistenceUnit("ledger").build();
    }

    @Bean
    LocalContainerEntityManagerFactoryBean shopEntityManagerFactory(EntityManagerFactoryBuilder builder,
            @Qualifier("shopDataSource") DataSource source) {
        return builder.dataSource(source).packages(Account.class).persistenceUnit("shop").build();
    }
}
