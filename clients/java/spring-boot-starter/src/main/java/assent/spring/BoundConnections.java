package assent.spring;

import assent.client.Snapshot;
import assent.jta.AssentDataSource;
import assent.jta.AssentTransactionManager;
import jakarta.transaction.Status;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import javax.sql.DataSource;
import org.springframework.jdbc.CannotGetJdbcConnectionException;
import org.springframework.jdbc.datasource.ConnectionHandle;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.support.JdbcUtils;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Binds a transaction's connections to its thread, as Spring's manager for JDBC does, but obtains each only on first
 * use. A library's own DataSourceTransactionManager then finds the transaction, and joins or suspends it.
 */
final class BoundConnections {
    private static final class LazyConnection implements ConnectionHandle {
        private final DataSource source;
        private final DataSource route;
        private Connection connection;

        LazyConnection(DataSource source, DataSource route) {
            this.source = source;
            this.route = route;
        }

        @Override
        public Connection getConnection() {
            if (connection == null) {
                connection = connect(route);
            }
            return connection;
        }
    }

    private final class Holder extends ConnectionHolder {
        private final LazyConnection lazy;
        private Object previous;

        Holder(LazyConnection lazy) {
            super(lazy);
            this.lazy = lazy;
            setSynchronizedWithTransaction(true);
            setTransactionActive(true);
        }

        /** The mark applies to all databases, so a local manager's savepoint in one of them does not remove it. */
        @Override
        public void setRollbackOnly() {
            manager.setRollbackOnly();
        }

        @Override
        public boolean isRollbackOnly() {
            return manager.getStatus() == Status.STATUS_MARKED_ROLLBACK;
        }
    }

    private final AssentTransactionManager manager;
    private final List<Holder> holders = new ArrayList<>();
    /** This is null while the transaction is suspended, and from the beginning of its commit or rollback. */
    private volatile Thread thread;

    /**
     * A data source may be in a local transaction. Only an independent transaction hides that one's connection. Any
     * other should have joined it, and fails when it uses that connection.
     */
    BoundConnections(AssentTransactionManager manager, Map<DataSource, DataSource> routes, boolean isIndependent) {
        this.manager = manager;
        routes.forEach((source, route) -> {
            if (isIndependent || !TransactionSynchronizationManager.hasResource(source)) {
                holders.add(new Holder(new LazyConnection(source, route)));
            }
        });
    }

    /** In a snapshot, a router must not choose a replica, or another data source that is not Assent's. */
    static Connection connect(DataSource source) {
        Connection connection = null;
        try {
            connection = source.getConnection();
            if (source instanceof AssentDataSource) {
                Routes.claim(connection);
            } else if (Snapshot.current().filter(snapshot -> Routes.reaches(source, snapshot)).isPresent()
                    && !Routes.claim(connection)) {
                throw Routes.strayConnection("a routing data source");
            }
            return connection;
        } catch (SQLException e) {
            JdbcUtils.closeConnection(connection);
            throw new CannotGetJdbcConnectionException("Failed to obtain JDBC Connection", e);
        }
    }

    void bind() {
        thread = Thread.currentThread();
        for (Holder holder : holders) {
            holder.previous = Bindings.replace(holder.lazy.source, holder);
        }
    }

    /** The holders that are restored later include that of a local manager which has suspended this transaction. */
    Runnable suspend() {
        thread = null;
        List<Runnable> restorations = new ArrayList<>();
        for (Holder holder : holders) {
            Object current = Bindings.replace(holder.lazy.source, null);
            restorations.add(() -> Bindings.replace(holder.lazy.source, current));
        }
        return () -> {
            thread = Thread.currentThread();
            restorations.forEach(Runnable::run);
        };
    }

    void release() {
        thread = null;
        for (Holder holder : holders) {
            Bindings.replace(holder.lazy.source, holder.previous);
            JdbcUtils.closeConnection(holder.lazy.connection);
        }
        holders.clear();
    }

    boolean isPartlySuspended() {
        return isSuspendedInAny(source -> true);
    }

    boolean isSuspendedIn(AssentDataSource end) {
        return isSuspendedInAny(source -> Routes.ends(source).contains(end));
    }

    private boolean isSuspendedInAny(Predicate<DataSource> filter) {
        if (thread == Thread.currentThread()) {
            for (Holder holder : holders) {
                DataSource source = holder.lazy.source;
                if (TransactionSynchronizationManager.getResource(source) != holder && filter.test(source)) {
                    return true;
                }
            }
        }
        return false;
    }
}
