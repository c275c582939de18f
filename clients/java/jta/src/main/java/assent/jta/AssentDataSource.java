package assent.jta;

import assent.client.Snapshot;
import java.io.PrintWriter;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.logging.Logger;
import javax.sql.DataSource;

/** The data source that {@link AssentTransactionManager#dataSource} returns. */
public final class AssentDataSource implements DataSource, Snapshot.Source {
    final String database;
    final DataSource pool;
    final BranchNames names;
    final Reconnection reconnection = new Reconnection();
    /** Whether the way to MySQL has refused to allow several statements in one request. */
    volatile boolean refusesBatches;
    /** Whether PostgreSQL is behind a pooler. It is null until the first transaction. */
    volatile Boolean hasPooler;
    /** The driver's name and version, for warnings. */
    volatile String driver;
    final AssentTransactionManager manager;
    private volatile Boolean readOnly;

    AssentDataSource(AssentTransactionManager manager, String database, DataSource pool) {
        this.manager = manager;
        this.database = Objects.requireNonNull(database);
        this.pool = Objects.requireNonNull(pool);
        this.names = new BranchNames(manager, database);
    }

    /** Returns whether the pool's connections are read-only. The answer is kept, because MySQL's driver runs a query. */
    boolean isReadOnly(Connection sample) throws SQLException {
        if (readOnly == null) {
            readOnly = sample.isReadOnly();
        }
        return readOnly;
    }

    /** Returns the name of the participant. */
    public String getDatabase() {
        return database;
    }

    /** Returns the pool's JDBC URL. Spring Boot calls this if Flyway or Liquibase has a user of its own. */
    public String getUrl() throws SQLException {
        for (String getter : List.of("getJdbcUrl", "getUrl")) {
            try {
                if (pool.getClass().getMethod(getter).invoke(pool) instanceof String url) {
                    return url;
                }
            } catch (ReflectiveOperationException e) {
                // Pools have no common interface for their settings.
            }
        }
        try (Connection connection = pool.getConnection()) {
            return connection.getMetaData().getURL();
        }
    }

    @Override
    public Connection connectForSnapshot() throws SQLException {
        if (manager.current() != null) {
            throw new SQLException("a snapshot cannot begin inside a transaction", "25001");
        }
        return pool.getConnection();
    }

    /**
     * Within one transaction or snapshot, all results of this method share one physical connection. Each result is a
     * wrapper for this data source or for the snapshot, which identifies it behind other wrappers.
     */
    @Override
    public Connection getConnection() throws SQLException {
        Snapshot snapshot = Snapshot.current().orElse(null);
        if (snapshot != null && snapshot.has(database)) {
            return snapshot.connection(database);
        }
        AssentTransaction transaction = manager.current();
        if (transaction == null) {
            return new Handle(this, null, pool.getConnection()).proxy;
        }
        Predicate<AssentDataSource> isSuspended = transaction.isSuspendedIn;
        return isSuspended != null && isSuspended.test(this) ? pool.getConnection() : transaction.connect(this);
    }

    @Override
    public Connection getConnection(String user, String password) throws SQLException {
        throw new SQLFeatureNotSupportedException("set the user and the password on the underlying data source");
    }

    @Override
    public PrintWriter getLogWriter() throws SQLException {
        return pool.getLogWriter();
    }

    @Override
    public void setLogWriter(PrintWriter writer) throws SQLException {
        pool.setLogWriter(writer);
    }

    @Override
    public int getLoginTimeout() throws SQLException {
        return pool.getLoginTimeout();
    }

    @Override
    public void setLoginTimeout(int seconds) throws SQLException {
        pool.setLoginTimeout(seconds);
    }

    @Override
    public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        return pool.getParentLogger();
    }

    @Override
    public <T> T unwrap(Class<T> type) throws SQLException {
        if (type.isInstance(this)) {
            return type.cast(this);
        }
        return type.isInstance(pool) ? type.cast(pool) : pool.unwrap(type);
    }

    @Override
    public boolean isWrapperFor(Class<?> type) throws SQLException {
        return type.isInstance(this) || type.isInstance(pool) || pool.isWrapperFor(type);
    }
}
