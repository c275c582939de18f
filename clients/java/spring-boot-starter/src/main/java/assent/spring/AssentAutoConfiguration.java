package assent.spring;

import assent.client.AssentClient;
import assent.jta.AssentTransactionManager;
import assent.jta.XaRecovery;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.transaction.autoconfigure.TransactionManagerCustomizers;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Primary;
import org.springframework.jms.config.DefaultJmsListenerContainerFactory;
import org.springframework.jms.listener.DefaultMessageListenerContainer;
import org.springframework.transaction.jta.JtaTransactionManager;

/** Makes Assent the application's transaction manager. */
@AutoConfiguration(beforeName = {
    "org.springframework.boot.activemq.autoconfigure.ActiveMQAutoConfiguration",
    "org.springframework.boot.artemis.autoconfigure.ArtemisAutoConfiguration",
    "org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration",
    "org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration",
    "org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration",
    "org.springframework.boot.transaction.jta.autoconfigure.JtaAutoConfiguration"})
@EnableConfigurationProperties(AssentProperties.class)
public class AssentAutoConfiguration {
    @Bean
    @ConditionalOnMissingBean
    AssentClient assentClient(AssentProperties properties, ObjectProvider<SslBundles> bundles) {
        AssentClient.Builder builder = AssentClient.builder(properties.url().toArray(String[]::new))
                .token(properties.token()).timeout(properties.requestTimeout()).idPrefix(properties.idPrefix());
        if (properties.sslBundle() != null) {
            builder.tls(bundles.getObject().getBundle(properties.sslBundle()).createSslContext());
        }
        return builder.build();
    }

    @Bean
    @ConditionalOnMissingBean
    AssentTransactionManager assentTransactionManager(AssentClient client, AssentProperties properties) {
        AssentTransactionManager manager =
                new AssentTransactionManager(client, properties.transactionTimeout(), properties.branchTimeout());
        manager.setOnePhase(properties.onePhase());
        manager.setCombine(properties.combine());
        manager.setWaitForDatabases(properties.waitForDatabases());
        manager.setOverlapThreshold(properties.overlapThreshold());
        return manager;
    }

    /** This bean is unconditional: if a local manager replaced it, each database would commit separately. */
    @Bean
    @Primary
    JtaTransactionManager transactionManager(AssentTransactionManager manager, ListableBeanFactory beans) {
        JtaTransactionManager adapter = new SpringTransactionManager(manager,
                beans.getBean(DataSourceEnlister.class).enlisted, persistence(beans));
        adapter.setAllowCustomIsolationLevels(true);
        adapter.setTransactionSynchronizationRegistry(manager);
        beans.getBeanProvider(TransactionManagerCustomizers.class).forEach(each -> each.customize(adapter));
        // A failed commit has always ended the transaction. This setting would report an unknown outcome as a rollback.
        adapter.setRollbackOnCommitFailure(false);
        return adapter;
    }

    static Persistence persistence(ListableBeanFactory beans) {
        return beans.getBeanProvider(Persistence.class).getIfAvailable(() -> new Persistence() { });
    }

    @Bean
    @Lazy(false)
    SnapshotScope assentSnapshotScope(AssentClient client, ListableBeanFactory beans) {
        return new SnapshotScope(client, beans.getBean(DataSourceEnlister.class), persistence(beans));
    }

    @Bean
    static ManagerCheck assentManagerCheck(ConfigurableListableBeanFactory beans) {
        return new ManagerCheck(beans);
    }

    @Bean
    static DataSourceEnlister assentDataSourceEnlister(ConfigurableListableBeanFactory beans) {
        return new DataSourceEnlister(beans);
    }

    @Bean
    static DeferredWorkCheck assentDeferredWorkCheck(ListableBeanFactory beans) {
        return new DeferredWorkCheck(beans);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = {"jakarta.persistence.EntityManagerFactory",
        "org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean"})
    static class Jpa {
        @Bean
        static PersistenceUnits assentPersistenceUnits(ListableBeanFactory beans) {
            return new PersistenceUnits(beans);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = {"org.flywaydb.core.Flyway", "org.springframework.jdbc.datasource.ConnectionHolder"})
    static class Flyway {
        @Bean
        static FlywayCheck assentFlywayCheck() {
            return new FlywayCheck();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "jakarta.jms.ConnectionFactory")
    static class JmsCheck {
        @Bean
        static ConnectionFactoryCheck assentConnectionFactoryCheck(ListableBeanFactory beans) {
            return new ConnectionFactoryCheck(beans);
        }
    }

    /**
     * Under a JTA manager, Spring leaves a listener's session untransacted. Unless its factory is enlisted, the session
     * would then acknowledge a message whose listener fails. An enlisted session ignores this setting.
     */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.jms.config.DefaultJmsListenerContainerFactory")
    @ConditionalOnProperty(name = "spring.jms.listener.session.transacted", matchIfMissing = true)
    static class TransactedListeners implements BeanPostProcessor {
        @Override
        public Object postProcessBeforeInitialization(Object bean, String name) {
            if (bean instanceof DefaultJmsListenerContainerFactory factory) {
                factory.setSessionTransacted(true);
            } else if (bean instanceof DefaultMessageListenerContainer container) {
                container.setSessionTransacted(true);
            }
            return bean;
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.messaginghub.pooled.jms.JmsPoolXAConnectionFactory")
    @ConditionalOnProperty("assent.jms.recovery-prefix")
    static class Jms {
        @Bean
        XaRecovery assentXaRecovery(AssentClient client, AssentTransactionManager manager,
                AssentProperties properties) {
            XaRecovery recovery =
                    new XaRecovery(client, properties.jms().recoveryPrefix(), properties.jms().recoveryInterval());
            manager.setRecovery(recovery);
            return recovery;
        }

        @Bean
        JmsEnlister assentJmsEnlister(AssentTransactionManager manager, XaRecovery assentXaRecovery) {
            return new JmsEnlister(manager, assentXaRecovery);
        }
    }
}
