package assent.jta;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds out whether a driver for MariaDB or MySQL may replace its session between two statements. Drivers do that only
 * in auto-commit mode, where the next statement would then commit outside the branch.
 */
final class Reconnection {
    private static final String ONE_SERVER = "(?i)(?!.*reconnect)jdbc:(mariadb|mysql)://[^,/]*(/.*)?";

    /** A router can lead to several pools, so each URL has its own answer. */
    private final Map<String, Boolean> answers = new ConcurrentHashMap<>();

    boolean isPossible(Connection connection) throws SQLException {
        return answers.computeIfAbsent(String.valueOf(connection.getMetaData().getURL()),
                url -> !url.matches(ONE_SERVER) || !url.startsWith("jdbc:mariadb:") && isEnabledInMysql(connection));
    }

    /** MySQL's driver leaves the properties of a pool out of its URL. If in doubt, the answer is true. */
    private static boolean isEnabledInMysql(Connection connection) {
        try {
            Class<?> type = Class.forName("com.mysql.cj.jdbc.JdbcConnection");
            Properties properties = (Properties) type.getMethod("getProperties").invoke(connection.unwrap(type));
            return properties.entrySet().stream()
                    .anyMatch(property -> property.toString().matches("(?i).*reconnect.*=(true|yes)"));
        } catch (ReflectiveOperationException | SQLException | RuntimeException e) {
            return true;
        }
    }
}
