package assent.jta;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.Socket;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * The calls with which a transaction identifies and interrupts its sessions (docs/internals/deadlocks.md). The drivers
 * are optional, so it makes them by reflection. None of them waits for a running statement.
 */
final class Drivers {
    private record Kind(Class<?> type, Method numberGetter) {
    }

    private record Physical(Object connection, Kind kind, long number) {
    }

    private static final String MARIADB = "org.mariadb.jdbc.Connection";
    private static final List<Kind> KINDS = Stream.of(find("org.postgresql.PGConnection", "getBackendPID"),
            find(MARIADB, "getThreadId"), find("com.mysql.cj.jdbc.JdbcConnection", "getId"))
            .flatMap(found -> found).toList();
    private static final Set<String> WARNINGS = ConcurrentHashMap.newKeySet();

    private Drivers() {
    }

    private static Stream<Kind> find(String className, String numberGetter) {
        try {
            Class<?> type = Class.forName(className);
            return Stream.of(new Kind(type, type.getMethod(numberGetter)));
        } catch (ReflectiveOperationException | LinkageError e) {
            return Stream.empty();
        }
    }

    static Object call(Object target, String method) throws ReflectiveOperationException {
        return target.getClass().getMethod(method).invoke(target);
    }

    /** Returns null if the driver is unknown, or the connection is closed. */
    private static Physical physicalOf(Connection connection) {
        for (Kind kind : KINDS) {
            try {
                if (connection.isWrapperFor(kind.type)) {
                    Object physical = connection.unwrap(kind.type);
                    return new Physical(physical, kind, ((Number) kind.numberGetter.invoke(physical)).longValue());
                }
            } catch (ReflectiveOperationException | SQLException | RuntimeException e) {
                return null;
            }
        }
        return null;
    }

    /** Returns the driver's own connection, or null. */
    static Object physicalConnection(Connection connection) {
        Physical physical = physicalOf(connection);
        return physical == null ? null : physical.connection;
    }

    /** Returns the server's number for the session, or 0. */
    static long numberOf(Connection connection) {
        Physical physical = physicalOf(connection);
        return physical == null ? 0 : physical.number;
    }

    /** Opens another connection to MariaDB or MySQL, because the pool may have no free one. */
    static Connection connectApart(Connection connection) throws SQLException {
        Physical physical = physicalOf(connection);
        if (physical == null) {
            throw new SQLException("the driver is unknown, or the connection is closed");
        }
        try {
            if (!physical.kind.type.getName().equals(MARIADB)) {
                return DriverManager.getConnection((String) call(physical.connection, "getURL"),
                        (Properties) call(physical.connection, "getProperties"));
            }
            Object settings = call(call(physical.connection, "getContext"), "getConf");
            return (Connection) Class.forName("org.mariadb.jdbc.Driver").getMethod("connect", settings.getClass())
                    .invoke(null, settings);
        } catch (ReflectiveOperationException e) {
            throw new SQLException(String.valueOf(e instanceof InvocationTargetException ? e.getCause() : e), e);
        }
    }

    /** Closes the connection from any thread. During a statement, MariaDB's own abort() would also send a KILL. */
    static void sever(Connection connection) throws SQLException {
        Physical physical = physicalOf(connection);
        if (physical == null || !physical.kind.type.getName().equals(MARIADB)) {
            connection.abort(Runnable::run);
            return;
        }
        try {
            Object client = call(physical.connection, "getClient");
            ((Socket) fieldOf(hasField(client, "socket") ? client : fieldOf(client, "currentClient"), "socket")).close();
        } catch (ReflectiveOperationException | IOException | RuntimeException e) {
            warnOnce("MariaDB Connector/J " + physical.kind.type.getPackage().getImplementationVersion(),
                    "cannot close a connection whose statement is running", e);
        }
    }

    private static Stream<Field> fieldsOf(Object target, String name) {
        return Stream.<Class<?>>iterate(target.getClass(), type -> type != null, Class::getSuperclass)
                .flatMap(type -> Stream.of(type.getDeclaredFields())).filter(field -> field.getName().equals(name));
    }

    private static boolean hasField(Object target, String name) {
        return fieldsOf(target, name).findAny().isPresent();
    }

    private static Object fieldOf(Object target, String name) throws ReflectiveOperationException {
        Field field = fieldsOf(target, name).findFirst().orElseThrow(() -> new NoSuchFieldException(name));
        field.setAccessible(true);
        return field.get(target);
    }

    /** Returns whether PostgreSQL has reported that a backslash is an escape character in every string. */
    static boolean hasEscapes(Connection connection) {
        try {
            return call(physicalOf(connection).connection, "getParameterStatuses") instanceof Map<?, ?> parameters
                    && "off".equals(parameters.get("standard_conforming_strings"));
        } catch (ReflectiveOperationException | RuntimeException e) {
            return false; // A string with several statements is also watched, so an early end is still reported.
        }
    }

    /** Returns whether the driver is MariaDB's, in this major version or a later one. */
    static boolean isMariadbFrom(Connection connection, int major) throws SQLException {
        Physical physical = physicalOf(connection);
        return physical != null && physical.kind.type.getName().equals(MARIADB)
                && connection.getMetaData().getDriverMajorVersion() >= major;
    }

    static void warnOnce(String driver, String problem, Throwable cause) {
        String message = "with " + driver + ", Assent " + problem;
        if (WARNINGS.add(message)) {
            AssentTransactionManager.LOG.log(Level.WARNING, message, cause);
        }
    }
}
