package assent.spring;

import assent.jta.AssentDataSource;
import assent.jta.AssentTransactionManager;
import jakarta.transaction.TransactionManager;
import jakarta.transaction.UserTransaction;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.sql.DataSource;
import org.hibernate.engine.transaction.jta.platform.internal.AbstractJtaPlatform;
import org.springframework.beans.factory.BeanInitializationException;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;

/** Switches a persistence unit to JTA if it uses an Assent data source. Otherwise Hibernate would not flush it. */
final class HibernateEnlister implements BeanPostProcessor {
    final List<PersistenceUnit> units = new CopyOnWriteArrayList<>();
    private final ListableBeanFactory beans;

    HibernateEnlister(ListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof LocalContainerEntityManagerFactoryBean factory && isAssent(factory.getDataSource())) {
            factory.setJtaDataSource(factory.getDataSource());
            factory.getJpaPropertyMap().put("hibernate.transaction.jta.platform",
                    new Platform(beans.getBean(AssentTransactionManager.class)));
        }
        return bean;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof LocalContainerEntityManagerFactoryBean factory && isAssent(factory.getDataSource())) {
            units.add(new PersistenceUnit(factory));
        }
        return bean;
    }

    /** Spring Boot has such a class, but its name depends on the version. */
    private static final class Platform extends AbstractJtaPlatform {
        private static final long serialVersionUID = 1;

        private final transient AssentTransactionManager manager;

        Platform(AssentTransactionManager manager) {
            this.manager = manager;
        }

        @Override
        protected TransactionManager locateTransactionManager() {
            return manager;
        }

        @Override
        protected UserTransaction locateUserTransaction() {
            return manager;
        }
    }

    private static boolean isAssent(DataSource source) {
        try {
            return source != null && source.isWrapperFor(AssentDataSource.class);
        } catch (SQLException e) {
            throw new BeanInitializationException("cannot inspect the data source of a persistence unit", e);
        }
    }
}
