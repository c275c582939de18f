package assent.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;

/** The transaction of a {@link Snapshot} in one database. */
final class SnapshotConnection {
    private final String database;
    private final Connection connection;
    private Boolean autoCommit; // The connection's own setting, once the snapshot has changed it.

    SnapshotConnection(String database, DataSource source) throws SQLException {
        this.database = database;
        connection = withoutManager(source.isWrapperFor(Snapshot.Source.class)
                ? source.unwrap(Snapshot.Source.class).connectForSnapshot() : source.getConnection());
    }

    /** A wrapper can hide a source, whose ordinary connections reject statements during a snapshot. */
    private static Connection withoutManager(Connection connection) throws SQLException {
        boolean keeps = false;
        try {
            keeps = !connection.isWrapperFor(Snapshot.Source.class);
            return keeps ? connection : withoutManager(connection.unwrap(Snapshot.Source.class).connectForSnapshot());
        } finally {
            if (!keeps) {
                connection.close();
            }
        }
    }

    private boolean hasRows(String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            return statement.execute(sql) && statement.getResultSet().next();
        }
    }

    /** A pool without auto-commit may have left a transaction open, whose snapshot would be too old. */
    void begin(JsonNode point) throws SQLException {
        if (autoCommit == null) {
            autoCommit = connection.getAutoCommit();
            if (!autoCommit) {
                connection.rollback();
            }
            connection.setAutoCommit(false);
        }
        for (JsonNode sql : point.required("databases").required(database).required("begin")) {
            hasRows(sql.asText().replace("BEGIN", "SET TRANSACTION")); // PostgreSQL's driver sends BEGIN itself.
        }
    }

    /** Follows the end of the point. */
    void settle(JsonNode point, boolean isValid) throws SQLException {
        if (!isValid) {
            connection.rollback();
        } else if (hasRows(point.get("databases").get(database).required("check").asText())) {
            hasRows("SAVEPOINT assent_snapshot");
        } else {
            throw new RefusedException(Transport.failure("WRONG_SERVER", "the connection for " + database
                    + " leads to a replica, or to another database than the one that its participant uses"), null);
        }
    }

    /** The result is a wrapper for the snapshot, which identifies it behind other wrappers. */
    Connection shared(Snapshot snapshot) {
        Class<?>[] types = {Connection.class};
        return (Connection) Proxy.newProxyInstance(getClass().getClassLoader(), types, (self, method, arguments) -> {
            try {
                return switch (method.getName()) {
                    case "close", "setReadOnly" -> null;
                    case "equals" -> self == arguments[0];
                    case "isWrapperFor" -> arguments[0] == Snapshot.class
                            || connection.isWrapperFor((Class<?>) arguments[0]);
                    case "unwrap" -> arguments[0] == Snapshot.class ? snapshot : connection.unwrap((Class<?>) arguments[0]);
                    default -> method.invoke(connection, arguments);
                };
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
    }

    void verify() {
        try {
            hasRows("ROLLBACK TO assent_snapshot");
        } catch (SQLException e) {
            RefusedException ended = new RefusedException(Transport.failure("TRANSACTION_ENDED",
                    "the snapshot in " + database + " ended before it was closed, so discard what was read"), null);
            ended.initCause(e);
            throw ended;
        }
    }

    void release() {
        try (connection) {
            if (autoCommit != null) {
                connection.rollback();
                connection.setAutoCommit(autoCommit);
            }
        } catch (SQLException e) {
            // A lost connection has ended the transaction.
        }
    }
}
