package assent.spring;

import java.sql.Connection;
import java.sql.SQLException;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Shows, before a Flyway bean can migrate, that this version of Flyway calls {@link FlywayPlugin} in time. */
final class FlywayCheck implements BeanPostProcessor {
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof Flyway && !callsPlugin()) {
            throw new IllegalStateException("this version of Flyway does not call Assent's plugin, so it could skip a"
                    + " migration or drop the table assent_journal; use the version that Spring Boot manages");
        }
        return bean;
    }

    /** The trial has no database, so it ends when Flyway tries to connect. */
    private static boolean callsPlugin() {
        Flyway trial = Flyway.configure(FlywayCheck.class.getClassLoader()).locations(new String[0])
                .dataSource(new DriverManagerDataSource() {
                    @Override
                    public Connection getConnection() throws SQLException {
                        throw new SQLException("the trial has no database");
                    }
                }).load();
        try {
            trial.info();
            return false;
        } catch (FlywayException e) {
            return FlywayJournal.isIn(trial.getConfiguration());
        }
    }
}
