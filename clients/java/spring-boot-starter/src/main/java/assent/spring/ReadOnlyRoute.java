package assent.spring;

import assent.client.Snapshot;
import assent.jta.AssentDataSource;
import assent.jta.AssentTransactionManager;
import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Treats an excluded router as a named one during a read-only transaction, as Spring's own managers would. The router
 * then learns that the transaction only reads, and the queries on a replica that it chooses share one transaction.
 */
final class ReadOnlyRoute extends DelegatingDataSource {
    private final AssentTransactionManager manager;
    private final DataSource named;

    private ReadOnlyRoute(AssentTransactionManager manager, DataSource router, String database) {
        super(router);
        this.manager = manager;
        this.named = manager.dataSource(database, router);
    }

    /** Returns the data source from which a transaction takes its connections. */
    static DataSource of(AssentTransactionManager manager, DataSource source) {
        for (DataSource end : Routes.ends(source)) {
            if (end instanceof AssentDataSource own) {
                return new ReadOnlyRoute(manager, source, own.getDatabase());
            }
        }
        return source;
    }

    @Override
    public Connection getConnection() throws SQLException {
        boolean onlyReads = manager.getTransaction() != null
                && TransactionSynchronizationManager.isCurrentTransactionReadOnly();
        return onlyReads && Snapshot.current().isEmpty() ? named.getConnection() : super.getConnection();
    }
}
