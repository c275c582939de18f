package assent.service;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The statements for the table {@code assent_barrier}, on one connection. */
final class BarrierTable {
    private static final int PURGE_BATCH = 500;

    final Connection connection;
    private final boolean postgresql;

    BarrierTable(Connection connection) throws SQLException {
        String product = connection.getMetaData().getDatabaseProductName();
        if (!List.of("PostgreSQL", "MariaDB", "MySQL").contains(product)) {
            throw new SQLFeatureNotSupportedException(
                    "the database must be PostgreSQL, MariaDB or MySQL, but is " + product);
        }
        this.connection = connection;
        this.postgresql = product.equals("PostgreSQL");
    }

    int create() throws SQLException {
        String text = postgresql ? "TEXT" : "MEDIUMTEXT";
        return update("CREATE TABLE IF NOT EXISTS assent_barrier (id VARCHAR(64) NOT NULL, step VARCHAR(8) NOT NULL, "
                + "created BIGINT NOT NULL, result " + text + ", PRIMARY KEY (id, step))"
                + (postgresql ? "" : " ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin"));
    }

    /** Adds the row of a step, and returns whether it was absent. Otherwise it locks the existing row. */
    boolean insert(Call call, Step step, String result) throws SQLException {
        String row = "INTO assent_barrier (id, step, created, result) VALUES (?, ?, ?, ?)";
        String sql = postgresql ? "INSERT " + row + " ON CONFLICT (id, step) DO UPDATE SET created = 0 WHERE false"
                : "INSERT IGNORE " + row;
        return update(sql, call.id(), step.toString(), call.created().getEpochSecond(), result) == 1;
    }

    /** Locks the reservation's prepare row, and returns whether there is one. */
    boolean lock(Call call) throws SQLException {
        String sql = "SELECT step FROM assent_barrier WHERE id = ? AND step = 'prepare' FOR UPDATE";
        return !column(sql, call.id()).isEmpty();
    }

    /**
     * Maps the recorded steps of a reservation to their results. InnoDB takes a transaction's snapshot at its first
     * read without a lock, so this must follow the statement that waits for concurrent calls.
     */
    Map<Step, String> read(Call call) throws SQLException {
        Map<Step, String> results = new EnumMap<>(Step.class);
        try (PreparedStatement query = statement("SELECT step, result FROM assent_barrier WHERE id = ?", call.id());
                ResultSet rows = query.executeQuery()) {
            while (rows.next()) {
                results.put(Step.named(rows.getString(1)), Objects.requireNonNullElse(rows.getString(2), ""));
            }
        }
        return results;
    }

    void storeResult(Call call, String result) throws SQLException {
        update("UPDATE assent_barrier SET result = ? WHERE id = ? AND step = 'prepare'", result, call.id());
    }

    /** Returns the next ids of finished reservations that were created before the cutoff, in Unix seconds. */
    List<String> finishedIds(long cutoff, String after) throws SQLException {
        return column("SELECT id FROM assent_barrier WHERE id > ? AND step <> 'prepare' AND created < ? "
                + "ORDER BY id LIMIT " + PURGE_BATCH, after, cutoff);
    }

    /** Deletes both rows of each reservation at once, because a remaining prepare row would look unfinished. */
    int delete(List<String> ids) throws SQLException {
        return update("DELETE FROM assent_barrier WHERE id IN (?" + ", ?".repeat(ids.size() - 1) + ")", ids.toArray());
    }

    /** Runs a statement, and returns the number of rows that it changed. */
    int update(String sql, Object... parameters) throws SQLException {
        try (PreparedStatement statement = statement(sql, parameters)) {
            return statement.executeUpdate();
        }
    }

    private List<String> column(String sql, Object... parameters) throws SQLException {
        List<String> values = new ArrayList<>();
        try (PreparedStatement query = statement(sql, parameters); ResultSet rows = query.executeQuery()) {
            while (rows.next()) {
                values.add(rows.getString(1));
            }
        }
        return values;
    }

    private PreparedStatement statement(String sql, Object... parameters) throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql);
        for (int i = 0; i < parameters.length; i++) {
            statement.setObject(i + 1, parameters[i]);
        }
        return statement;
    }
}
