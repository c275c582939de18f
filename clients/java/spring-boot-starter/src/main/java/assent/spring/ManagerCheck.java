package assent.spring;

import assent.jta.AssentDataSource;
import assent.jta.AssentTransactionManager;
import jakarta.transaction.NotSupportedException;
import jakarta.transaction.SystemException;
import java.sql.Connection;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.NoUniqueBeanDefinitionException;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.TransactionManagementConfigurer;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;

/** Requires that Assent's manager is the default one, and that no write loses the manager that it had. */
final class ManagerCheck implements SmartInitializingSingleton {
    static final String OWN_MANAGER = "give it a manager of its own, and name that in @Transactional";
    private static final String BEAN = "transactionManager";
    /** These would have created a manager for the primary data source. */
    private static final List<String> CONFIGURATIONS = List.of(
            "org.springframework.boot.autoconfigure.jdbc.DataSourceTransactionManagerAutoConfiguration",
            "org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration");

    private final ConfigurableListableBeanFactory beans;

    ManagerCheck(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public void afterSingletonsInstantiated() {
        if (!beans.isTypeMatch(BEAN, JtaTransactionManager.class)) {
            throw new IllegalStateException("the bean transactionManager has replaced Assent's manager; remove it");
        }
        if (beans.getBeanNamesForType(TransactionManagementConfigurer.class).length == 0) {
            if (!hasUniqueDefault()) {
                throw new IllegalStateException("another transaction manager is primary, like Assent's, so @Transactional"
                        + " would have no default; remove its @Primary, and name it wherever a transaction needs it");
            }
            guardFormerDefault();
        }
        if (hasOtherManagers(beans) || CONFIGURATIONS.stream().noneMatch(beans::containsBean)) {
            return;
        }
        DataSource primary = beans.getBeanProvider(DataSource.class).getIfUnique();
        if (primary != null && !isCovered(primary)) {
            throw new IllegalStateException("the primary data source would have no transaction manager, so a rollback"
                    + " would not undo its writes; move it from assent.excluded-data-sources to assent.data-sources,"
                    + " or " + OWN_MANAGER);
        }
    }

    /** Without Assent, an application's only manager runs every transaction that names none. */
    private void guardFormerDefault() {
        List<String> others = Stream.of(beans.getBeanNamesForType(PlatformTransactionManager.class))
                .filter(name -> !name.equals(BEAN) && isDefaultCandidate(name)).toList();
        if (others.size() != 1 || !(beans.getBean(others.get(0)) instanceof ResourceTransactionManager local)) {
            return;
        }
        DataSource source = local.getResourceFactory() instanceof DataSource own ? own
                : AssentAutoConfiguration.persistence(beans).dataSourceOf(local.getResourceFactory());
        if (source != null && !isCovered(source)) {
            beans.getBean(BEAN, SpringTransactionManager.class).atBegin(FormerDefault.guard(others.get(0), source));
        }
    }

    private boolean isDefaultCandidate(String name) {
        return !(beans.containsBeanDefinition(name) && beans.getBeanDefinition(name) instanceof AbstractBeanDefinition bean)
                || bean.isAutowireCandidate() && bean.isDefaultCandidate();
    }

    private boolean hasUniqueDefault() {
        try {
            return beans.getBeanProvider(PlatformTransactionManager.class).getIfUnique() != null;
        } catch (NoUniqueBeanDefinitionException e) {
            return false;
        }
    }

    /** A router may also lead to beans that the application has excluded, such as replicas. */
    private boolean isCovered(DataSource source) {
        if (!Routes.reachesAssent(source)) {
            return takesPart(beans.getBean(AssentTransactionManager.class), source);
        }
        List<DataSource> unknown = Routes.ends(source).stream().filter(end -> !(end instanceof AssentDataSource)).toList();
        Collection<DataSource> known = unknown.isEmpty() ? unknown : beans.getBeansOfType(DataSource.class).values();
        return known.containsAll(unknown);
    }

    static boolean hasOtherManagers(ListableBeanFactory beans) {
        return Stream.of(beans.getBeanNamesForType(PlatformTransactionManager.class, true, false))
                .anyMatch(name -> !name.equals(BEAN));
    }

    /** A trial also recognizes a wrapper that hides its target, and a pool that enlists its own XAResources. */
    static boolean takesPart(AssentTransactionManager manager, DataSource source) {
        return Routes.reachesAssent(source) || holdsInTransaction(manager, () -> {
            try (Connection connection = source.getConnection()) {
                return Routes.claim(connection) || !manager.isTransactionEmpty();
            }
        });
    }

    /** Evaluates a condition in a transaction that is then rolled back. An exception counts as false. */
    static boolean holdsInTransaction(AssentTransactionManager manager, Callable<Boolean> condition) {
        try {
            manager.begin();
            try {
                manager.setTransactionReadOnly();
                return condition.call();
            } catch (Exception e) {
                System.getLogger(ManagerCheck.class.getName()).log(System.Logger.Level.WARNING,
                        "cannot find out whether a resource takes part in transactions", e);
                return false;
            } finally {
                manager.rollback();
            }
        } catch (NotSupportedException | SystemException e) {
            throw new IllegalStateException("cannot run a trial transaction", e);
        }
    }
}
