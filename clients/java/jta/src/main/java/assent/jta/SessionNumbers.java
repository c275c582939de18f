package assent.jta;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.stream.Stream;

/** Asks a driver for the server's number of a session. The drivers are optional, so it calls them by reflection. */
final class SessionNumbers {
    private record Getter(Class<?> type, Method method) {
    }

    private static final List<Getter> GETTERS = Stream.of(
            find("org.postgresql.PGConnection", "getBackendPID"),
            find("org.mariadb.jdbc.Connection", "getThreadId"),
            find("com.mysql.cj.jdbc.JdbcConnection", "getId")).flatMap(found -> found).toList();

    private SessionNumbers() {
    }

    private static Stream<Getter> find(String className, String method) {
        try {
            Class<?> type = Class.forName(className);
            return Stream.of(new Getter(type, type.getMethod(method)));
        } catch (ReflectiveOperationException | LinkageError e) {
            return Stream.empty();
        }
    }

    /** Returns 0 if the driver is unknown. It sends no request, and does not wait for a running statement. */
    static long of(Connection connection) {
        for (Getter getter : GETTERS) {
            try {
                return ((Number) getter.method.invoke(connection.unwrap(getter.type))).longValue();
            } catch (ReflectiveOperationException | SQLException | RuntimeException e) {
                // The connection is another driver's, or closed.
            }
        }
        return 0;
    }
}
