package assent.spring;

import assent.jta.AssentDataSource;
import assent.jta.AssentTransactionManager;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.sql.DataSource;
import org.springframework.aop.scope.ScopedObject;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.InfrastructureProxy;

/** Wraps the configured data sources, and rejects a configuration that would commit a database separately. */
final class DataSourceEnlister implements BeanPostProcessor, SmartInitializingSingleton {
    /** The singleton DataSource beans. */
    final List<DataSource> all = new CopyOnWriteArrayList<>();
    /** Those that lead to an Assent data source, each with the one from which a transaction takes its connections. */
    final Map<DataSource, DataSource> enlisted = new ConcurrentHashMap<>();
    private final Set<String> seen = ConcurrentHashMap.newKeySet();
    private final ConfigurableListableBeanFactory beans;

    DataSourceEnlister(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (!(bean instanceof DataSource source)) {
            return bean;
        }
        seen.add(name);
        DataSource result = source instanceof AssentDataSource ? source : wrap(source, name);
        if (beans.containsBean(name) && beans.isSingleton(name)) {
            note(result);
        }
        return result;
    }

    /** Spring binds the resources of a proxy under its current target, which can change during a transaction. */
    private synchronized void note(DataSource source) {
        if (!(source instanceof InfrastructureProxy || source instanceof ScopedObject)
                && all.stream().noneMatch(known -> known == source)) {
            all.add(source);
            if (Routes.HAS_JDBC && Routes.reachesAssent(source)) {
                enlisted.put(source, source instanceof AssentDataSource ? source
                        : ReadOnlyRoute.of(beans.getBean(AssentTransactionManager.class), source));
            }
        }
    }

    private DataSource wrap(DataSource source, String name) {
        AssentProperties properties = beans.getBean(AssentProperties.class);
        String database = properties.dataSources().get(name);
        if (database != null) {
            return beans.getBean(AssentTransactionManager.class).dataSource(database, source);
        }
        if (properties.excludedDataSources().contains(name)) {
            return source;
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
        for (String name : beans.getBeanNamesForType(DataSource.class, false, false)) {
            if (beans.containsSingleton(name)) {
                requireSeen(name);
                note(beans.getBean(name, DataSource.class)); // A later post-processor may have wrapped it again.
            }
        }
    }

    private void requireSeen(String name) {
        if (!seen.contains(name) && !beans.getBean(AssentProperties.class).excludedDataSources().contains(name)
                && !Routes.reachesAssent(beans.getBean(name, DataSource.class))) {
            throw new IllegalStateException("the data source " + name + " would not take part in transactions, because it"
                    + " was created before the starter could wrap it; inject it lazily into post-processors, or add it"
                    + " to assent.excluded-data-sources");
        }
    }
}
