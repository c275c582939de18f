package assent.spring;

import assent.client.AssentClient;
import assent.client.Snapshot;
import assent.jta.AssentDataSource;
import java.sql.Connection;
import java.util.List;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHandle;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.support.JdbcUtils;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Sets a thread's connections and sessions aside during a snapshot, so that Spring's reads are at its point. */
final class SnapshotScope implements Snapshot.Listener, AutoCloseable {
    private final AssentClient client;
    private final DataSourceEnlister sources;
    private final Persistence persistence;

    SnapshotScope(AssentClient client, DataSourceEnlister sources, Persistence persistence) {
        this.client = client;
        this.sources = sources;
        this.persistence = persistence;
        client.addSnapshotListener(this);
    }

    @Override
    public void begun(Snapshot snapshot, Consumer<Runnable> atClose) {
        if (TransactionSynchronizationManager.isSynchronizationActive()
                && !TransactionSynchronizationManager.isActualTransactionActive()) {
            suspendSynchronizations(atClose);
        }
        if (Routes.HAS_JDBC) {
            sources.all.forEach(source -> Connections.bind(source, snapshot, atClose));
        }
        persistence.begun(snapshot, atClose);
    }

    /** A method with the propagation SUPPORTS or NOT_SUPPORTED keeps the connections and sessions that it has used. */
    private static void suspendSynchronizations(Consumer<Runnable> atClose) {
        List<TransactionSynchronization> suspended = TransactionSynchronizationManager.getSynchronizations();
        String name = TransactionSynchronizationManager.getCurrentTransactionName();
        boolean readOnly = TransactionSynchronizationManager.isCurrentTransactionReadOnly();
        suspended.forEach(TransactionSynchronization::suspend);
        TransactionSynchronizationManager.clearSynchronization();
        atClose.accept(() -> {
            TransactionSynchronizationManager.setCurrentTransactionName(name);
            TransactionSynchronizationManager.setCurrentTransactionReadOnly(readOnly);
            TransactionSynchronizationManager.initSynchronization();
            for (TransactionSynchronization each : suspended) {
                each.resume();
                TransactionSynchronizationManager.registerSynchronization(each);
            }
        });
    }

    @Override
    public void close() {
        client.removeSnapshotListener(this);
    }

    /** An Assent data source follows the snapshot by itself. This class serves its routers, and excluded beans. */
    private static final class Connections {
        static void bind(DataSource source, Snapshot snapshot, Consumer<Runnable> atClose) {
            if (!Routes.reachesAssent(source)) {
                snapshot.sources().forEach((database, given) -> {
                    if (given == source) {
                        bind(source, new ConnectionHolder(snapshot.connection(database)), atClose);
                    }
                });
            } else if (!(source instanceof AssentDataSource) && Routes.reaches(source, snapshot)) {
                bind(source, new ConnectionHolder(new ConnectionHandle() {
                    @Override
                    public Connection getConnection() {
                        return BoundConnections.connect(source);
                    }

                    @Override
                    public void releaseConnection(Connection connection) {
                        JdbcUtils.closeConnection(connection);
                    }
                }), atClose);
            }
        }

        private static void bind(DataSource source, ConnectionHolder holder, Consumer<Runnable> atClose) {
            Object previous = Bindings.replace(source, holder);
            atClose.accept(() -> Bindings.replace(source, previous));
        }
    }
}
