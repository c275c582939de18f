package assent.spring;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.flywaydb.core.api.callback.Callback;
import org.flywaydb.core.api.callback.Context;
import org.flywaydb.core.api.callback.Event;
import org.flywaydb.core.api.configuration.Configuration;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/**
 * Makes Flyway disregard the participant's journal. Without this callback, Flyway refuses a schema that has only the
 * journal, or skips the first migration if {@code baselineOnMigrate} is set, and {@code clean} drops the journal.
 */
final class FlywayJournal implements InvocationHandler {
    private static final String JOURNAL = "assent_journal";
    private static final String COPY = "assent_journal_copy";
    private static final Set<String> EVENTS =
            Set.of("beforeValidate", "beforeCreateSchema", "beforeBaseline", "beforeClean", "afterClean");

    private boolean copied;
    private boolean receivedEvents;

    /** The callback is a proxy, because the signatures of its methods differ between Flyway's versions. */
    static Callback callback() {
        return (Callback) Proxy.newProxyInstance(Callback.class.getClassLoader(), new Class<?>[] {Callback.class},
                new FlywayJournal());
    }

    static boolean isIn(Configuration configuration) {
        return Stream.of(configuration.getCallbacks()).map(Callback::getCallbackName).anyMatch(JOURNAL::equals);
    }

    static boolean hasReceivedEvents(Configuration configuration) {
        return Stream.of(configuration.getCallbacks()).anyMatch(callback -> Proxy.isProxyClass(callback.getClass())
                && Proxy.getInvocationHandler(callback) instanceof FlywayJournal journal && journal.receivedEvents);
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        return switch (method.getName()) {
            case "getCallbackName" -> JOURNAL;
            case "supports" -> {
                receivedEvents = true;
                yield arguments[0] instanceof Event event && EVENTS.contains(event.getId());
            }
            case "canHandleInTransaction" -> false;
            case "equals" -> proxy == arguments[0];
            case "handle" -> {
                handle((Event) arguments[0], (Context) arguments[1]);
                yield null;
            }
            default -> method.isDefault() ? InvocationHandler.invokeDefault(proxy, method, arguments)
                    : method.invoke(this, arguments);
        };
    }

    private void handle(Event event, Context context) {
        Connection connection = context.getConnection();
        try {
            String server = connection.getMetaData().getDatabaseProductName();
            boolean postgresql = server.equals("PostgreSQL");
            if (!postgresql && !server.equals("MariaDB") && !server.equals("MySQL")) {
                return;
            }
            String schema = strings(connection, postgresql ? "SELECT current_schema" : "SELECT DATABASE()").get(0);
            if (event == Event.BEFORE_CLEAN) {
                copied = tables(connection, schema).contains(JOURNAL);
                copy(connection, postgresql, "TEMPORARY", JOURNAL, COPY);
            } else if (event == Event.AFTER_CLEAN && schema != null) {
                copy(connection, postgresql, "", COPY, JOURNAL);
            } else if (event == Event.BEFORE_BASELINE && schema != null) {
                dropEmptyHistory(context.getConfiguration(), connection, schema);
            } else if (schema != null
                    && (event != Event.BEFORE_VALIDATE || !context.getConfiguration().isCreateSchemas())) {
                // This is the last event before migrate requires an empty schema.
                beginHistory(context.getConfiguration(), connection, schema);
            }
            if (!connection.getAutoCommit()) {
                connection.commit();
            }
        } catch (SQLException e) {
            throw new FlywayException("Assent could not set its journal table aside: " + e.getMessage(), e);
        }
    }

    /** A run without migrations creates the empty history table. With skipExecutingMigrations, any schema qualifies. */
    private static void beginHistory(Configuration configuration, Connection connection, String schema)
            throws SQLException {
        if (allTables(configuration, connection, schema).equals(List.of(JOURNAL))
                && !configuration.isSkipExecutingMigrations()) {
            boolean autoCommit = connection.getAutoCommit();
            Flyway.configure(configuration.getClassLoader()).dataSource(new SingleConnectionDataSource(connection, true))
                    .schemas(configuration.getSchemas()).defaultSchema(configuration.getDefaultSchema())
                    .createSchemas(configuration.isCreateSchemas()).table(configuration.getTable())
                    .tablespace(configuration.getTablespace()).locations(new String[0]).validateOnMigrate(false)
                    .skipExecutingMigrations(true).load().migrate();
            connection.setAutoCommit(autoCommit);
        }
    }

    /** The command baseline begins with the same event as migrate, but refuses an empty history table. */
    private static void dropEmptyHistory(Configuration configuration, Connection connection, String schema)
            throws SQLException {
        String quote = connection.getMetaData().getIdentifierQuoteString();
        String history = quote + configuration.getTable().replace(quote, quote + quote) + quote;
        List<String> tables = allTables(configuration, connection, schema);
        if (tables.size() == 2 && tables.containsAll(List.of(JOURNAL, configuration.getTable()))
                && strings(connection, "SELECT 1 FROM " + history).isEmpty()) {
            try (Statement statement = connection.createStatement()) {
                statement.execute("DROP TABLE " + history);
            }
        }
    }

    private static List<String> allTables(Configuration configuration, Connection connection, String schema)
            throws SQLException {
        List<String> tables = new ArrayList<>();
        for (String each : configuration.getSchemas().length > 0 ? configuration.getSchemas() : new String[] {schema}) {
            tables.addAll(tables(connection, each));
        }
        return tables;
    }

    private void copy(Connection connection, boolean postgresql, String kind, String from, String to)
            throws SQLException {
        if (!copied) {
            return;
        }
        try (Statement statement = connection.createStatement()) {
            statement.execute("CREATE %s TABLE IF NOT EXISTS %s (LIKE %s%s)"
                    .formatted(kind, to, from, postgresql ? " INCLUDING ALL" : ""));
            statement.execute((postgresql ? "INSERT INTO %s SELECT * FROM %s ON CONFLICT DO NOTHING"
                    : "INSERT IGNORE INTO %s SELECT * FROM %s").formatted(to, from));
            if (from.equals(COPY)) {
                statement.execute("DROP TABLE " + COPY);
            }
        }
    }

    private static List<String> tables(Connection connection, String schema) throws SQLException {
        // PostgreSQL's information_schema omits the tables of other roles.
        return strings(connection, connection.getMetaData().getDatabaseProductName().equals("PostgreSQL")
                ? "SELECT relname FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = ? AND "
                        + "relkind <> 'i' AND pg_class.oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e')"
                : "SELECT table_name FROM information_schema.tables WHERE table_schema = ?", schema);
    }

    private static List<String> strings(Connection connection, String query, String... parameters) throws SQLException {
        List<String> found = new ArrayList<>();
        try (PreparedStatement statement = connection.prepareStatement(query)) {
            for (int i = 0; i < parameters.length; i++) {
                statement.setString(i + 1, parameters[i]);
            }
            try (ResultSet rows = statement.executeQuery()) {
                while (rows.next()) {
                    found.add(rows.getString(1));
                }
            }
        }
        return found;
    }
}
