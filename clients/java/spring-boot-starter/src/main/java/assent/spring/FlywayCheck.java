package assent.spring;

import javax.sql.DataSource;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.springframework.beans.factory.config.BeanPostProcessor;

/** Shows, before a Flyway bean can migrate, that this version of Flyway calls {@link FlywayPlugin} in time. */
final class FlywayCheck implements BeanPostProcessor {
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof Flyway flyway && flyway.getConfiguration().getDataSource() != null
                && ignoresPlugin(flyway.getConfiguration().getDataSource())) {
            throw new IllegalStateException("this version of Flyway does not call Assent's plugin, so it could skip a"
                    + " migration or drop the table assent_journal; use the version that Spring Boot manages");
        }
        return bean;
    }

    /** The trial only reads. If it fails, it shows nothing, and Flyway reports the cause when it migrates. */
    private static boolean ignoresPlugin(DataSource source) {
        try {
            Flyway trial = Flyway.configure(FlywayCheck.class.getClassLoader()).dataSource(source)
                    .locations(new String[0]).load();
            trial.info();
            return !FlywayJournal.hasReceivedEvents(trial.getConfiguration());
        } catch (FlywayException e) {
            return false;
        }
    }
}
