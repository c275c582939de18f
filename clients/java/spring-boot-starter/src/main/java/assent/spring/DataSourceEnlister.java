package assent.spring;

import assent.jta.AssentDataSource;
import assent.jta.AssentTransactionManager;
import javax.sql.DataSource;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.jta.JtaTransactionManager;

/** Wraps the configured data sources, and rejects a configuration that would commit a database separately. */
final class DataSourceEnlister implements BeanPostProcessor, SmartInitializingSingleton {
    private final ListableBeanFactory beans;

    DataSourceEnlister(ListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (!(bean instanceof DataSource source) || bean instanceof AssentDataSource) {
            return bean;
        }
        AssentProperties properties = beans.getBean(AssentProperties.class);
        String database = properties.dataSources().get(name);
        if (database != null) {
            return beans.getBean(AssentTransactionManager.class).dataSource(database, source);
        }
        if (properties.excludedDataSources().contains(name)) {
            return bean;
        }
        throw new IllegalStateException("the data source " + name + " would not take part in transactions; set"
                + " assent.data-sources." + name + " to the name of its Assent participant, or add it to"
                + " assent.excluded-data-sources");
    }

    @Override
    public void afterSingletonsInstantiated() {
        // A test may start a part of the application without any database, but with all of its properties.
        boolean hasSources = beans.getBeanNamesForType(DataSource.class).length > 0;
        for (String name : beans.getBean(AssentProperties.class).dataSources().keySet()) {
            if (hasSources && !(beans.containsBean(name) && beans.getBean(name) instanceof DataSource)) {
                throw new IllegalStateException("assent.data-sources." + name + " does not name a DataSource bean");
            }
        }
        if (!beans.isTypeMatch("transactionManager", JtaTransactionManager.class)) {
            throw new IllegalStateException("the bean transactionManager has replaced Assent's manager; remove it");
        }
    }
}
