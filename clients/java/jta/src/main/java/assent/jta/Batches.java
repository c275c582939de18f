package assent.jta;

import java.lang.reflect.InvocationTargetException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Properties;

/**
 * Whether a connection can send several statements to MySQL in one request. The server stops at the first error. Unless
 * the application has allowed that, it is on only while no text of the application that may have several can be sent.
 */
final class Batches {
    private static final String MYSQL = "com.mysql.cj.jdbc.JdbcConnection";

    /** Whether the application has set allowMultiQueries. */
    private final boolean areAllowed;
    /** The session of MySQL's driver, which can allow them in a request of its own, or null. */
    private final Object session;
    private boolean areOn;
    private boolean mayBeOn;

    Batches(boolean areAllowed, Object session) {
        this.areAllowed = areAllowed;
        this.session = session;
    }

    static Batches of(Connection connection) {
        Object physical = Drivers.physicalConnection(connection);
        try {
            if (physical.getClass().getName().startsWith("org.mariadb.")) {
                Object settings = Drivers.call(Drivers.call(physical, "getContext"), "getConf");
                return new Batches((Boolean) Drivers.call(settings, "allowMultiQueries"), null);
            }
            Class<?> type = Class.forName(MYSQL);
            Properties properties = (Properties) type.getMethod("getProperties").invoke(physical);
            return new Batches(properties.getProperty("allowMultiQueries", "").matches("(?i)true|yes"),
                    type.getMethod("getSession").invoke(physical));
        } catch (ReflectiveOperationException | RuntimeException e) {
            return new Batches(false, null);
        }
    }

    boolean arePossible() {
        return areAllowed || session != null;
    }

    boolean areOn() {
        return areAllowed || areOn;
    }

    boolean needTurningOff() {
        return mayBeOn;
    }

    /** With rewriteBatchedStatements, the driver turns them off after a batch of the application. */
    void doubt() {
        areOn = false;
    }

    /** Allows or forbids them, unless the application has allowed them. */
    void turn(boolean on) throws SQLException {
        try {
            if (!areAllowed && session != null && (on ? !areOn : mayBeOn)) {
                mayBeOn = true;
                Drivers.call(session, on ? "enableMultiQueries" : "disableMultiQueries");
                areOn = mayBeOn = on;
            }
        } catch (ReflectiveOperationException e) {
            Throwable cause = e instanceof InvocationTargetException ? e.getCause() : e;
            throw new SQLException("cannot turn several statements " + (on ? "on: " : "off: ") + cause, "08000", cause);
        }
    }
}
