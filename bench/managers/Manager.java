import assent.client.AssentClient;
import assent.jta.AssentTransactionManager;
import com.arjuna.ats.arjuna.common.ObjectStoreEnvironmentBean;
import com.arjuna.ats.arjuna.common.arjPropertyManager;
import com.arjuna.ats.internal.arjuna.objectstore.hornetq.HornetqJournalEnvironmentBean;
import com.arjuna.ats.internal.arjuna.objectstore.hornetq.HornetqObjectStoreAdaptor;
import com.arjuna.ats.internal.arjuna.objectstore.jdbc.JDBCStore;
import com.arjuna.ats.internal.jta.transaction.arjunacore.TransactionSynchronizationRegistryImple;
import com.arjuna.common.internal.util.propertyservice.BeanPopulator;
import com.atomikos.icatch.jta.UserTransactionManager;
import com.atomikos.jdbc.AtomikosDataSourceBean;
import com.zaxxer.hikari.HikariDataSource;
import io.agroal.api.AgroalDataSource;
import io.agroal.api.configuration.supplier.AgroalDataSourceConfigurationSupplier;
import io.agroal.narayana.NarayanaTransactionIntegration;
import jakarta.transaction.TransactionManager;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import javax.sql.XADataSource;
import org.mariadb.jdbc.MariaDbDataSource;
import org.postgresql.xa.PGXADataSource;

/**
 * A transaction manager with a connection pool for each database. The addresses come from the environment variables
 * GATEWAY, LEDGER and SHOP. Log files are written to the working directory, and every decision is synced.
 */
record Manager(String name, TransactionManager transactions, DataSource ledger, DataSource shop) {
    static final String NODE = "bench";
    private static final String LEDGER = System.getenv("LEDGER") + System.getProperty("jdbc.options", "");
    private static final String SHOP = System.getenv("SHOP") + System.getProperty("jdbc.options", "");
    private static final int TIMEOUT_SECONDS = 60;
    private static final int LOG_CONNECTIONS = 64;
    private static final AtomicInteger POOLS = new AtomicInteger();

    /** Begins a transaction that moves one unit of an account from PostgreSQL to MariaDB. */
    void beginTransfer(int account) throws Exception {
        transactions.begin();
        add(ledger, account, -1);
        add(shop, account, 1);
    }

    private static void add(DataSource source, int account, int amount) throws SQLException {
        try (Connection connection = source.getConnection();
                PreparedStatement update =
                        connection.prepareStatement("UPDATE account SET balance = balance + ? WHERE id = ?")) {
            update.setInt(1, amount);
            update.setInt(2, account);
            if (update.executeUpdate() != 1) {
                throw new SQLException("the account " + account + " does not exist");
            }
        }
    }

    static Manager named(String name, int connections) throws Exception {
        return switch (name) {
            case "Assent" -> assent(name, connections, true);
            case "Narayana" -> narayana(connections, false);
            case "Narayana-JDBC" -> narayanaJdbc(connections);
            case "Atomikos" -> atomikos(connections);
            default -> throw new IllegalArgumentException(name + " is not a manager");
        };
    }

    static Manager assent(String name, int connections, boolean waits) {
        AssentTransactionManager manager =
                new AssentTransactionManager(AssentClient.builder(System.getenv("GATEWAY")).build());
        manager.setWaitForDatabases(waits);
        return new Manager(name, manager, manager.dataSource("ledger", hikari(LEDGER, connections)),
                manager.dataSource("shop", hikari(SHOP, connections)));
    }

    private static DataSource hikari(String url, int connections) {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(url);
        pool.setMaximumPoolSize(connections);
        pool.setAutoCommit(false);
        return pool;
    }

    /**
     * Uses the journal store, which combines the syncs of concurrent transactions, and the pool of Quarkus. Parallel
     * prepares shorten a commit, but cost CPU time.
     */
    static Manager narayana(int connections, boolean preparesInParallel) throws Exception {
        arjPropertyManager.getCoordinatorEnvironmentBean().setAsyncPrepare(preparesInParallel);
        BeanPopulator.getDefaultInstance(ObjectStoreEnvironmentBean.class)
                .setObjectStoreType(HornetqObjectStoreAdaptor.class.getName());
        HornetqJournalEnvironmentBean journal = BeanPopulator.getDefaultInstance(HornetqJournalEnvironmentBean.class);
        journal.setSyncWrites(true);
        journal.setSyncDeletes(false); // A lost deletion only makes recovery repeat a commit.
        journal.setBufferFlushesPerSecond(4000); // The default of 500 would add up to 2 ms to a commit.
        return narayana("Narayana", connections);
    }

    /** Keeps the log in PostgreSQL, where it survives the application's machine. A JVM can have only one kind of log. */
    static Manager narayanaJdbc(int connections) throws Exception {
        ObjectStoreEnvironmentBean store = BeanPopulator.getDefaultInstance(ObjectStoreEnvironmentBean.class);
        if (store.getJdbcDataSource() == null) {
            store.setObjectStoreType(JDBCStore.class.getName());
            store.setJdbcDataSource(hikari(LEDGER, LOG_CONNECTIONS));
            store.setCreateTable(true);
        }
        return narayana("Narayana-JDBC", connections);
    }

    private static Manager narayana(String name, int connections) throws Exception {
        arjPropertyManager.getCoreEnvironmentBean().setNodeIdentifier(NODE);
        arjPropertyManager.getCoordinatorEnvironmentBean().setTransactionStatusManagerEnable(false);
        arjPropertyManager.getCoordinatorEnvironmentBean().setDefaultTimeout(TIMEOUT_SECONDS);
        TransactionManager manager = com.arjuna.ats.jta.TransactionManager.transactionManager();
        return new Manager(name, manager, agroal(manager, PGXADataSource.class, LEDGER, connections),
                agroal(manager, MariaDbDataSource.class, SHOP, connections));
    }

    private static DataSource agroal(TransactionManager manager, Class<?> driver, String url, int connections)
            throws SQLException {
        return AgroalDataSource.from(new AgroalDataSourceConfigurationSupplier()
                .connectionPoolConfiguration(pool -> pool.initialSize(connections).minSize(connections)
                        .maxSize(connections)
                        .transactionIntegration(new NarayanaTransactionIntegration(manager,
                                new TransactionSynchronizationRegistryImple()))
                        .connectionFactoryConfiguration(
                                factory -> factory.connectionProviderClass(driver).jdbcUrl(url).autoCommit(false))));
    }

    /** Uses the pool of Atomikos. The limit of 50 transactions is lifted, and checkpoints are rare. */
    static Manager atomikos(int connections) throws Exception {
        System.setProperty("com.atomikos.icatch.tm_unique_name", "bench");
        System.setProperty("com.atomikos.icatch.max_actives", "-1");
        System.setProperty("com.atomikos.icatch.checkpoint_interval", "100000");
        System.setProperty("com.atomikos.icatch.default_jta_timeout", String.valueOf(1000 * TIMEOUT_SECONDS));
        UserTransactionManager manager = new UserTransactionManager();
        manager.init();
        PGXADataSource ledger = new PGXADataSource();
        ledger.setUrl(LEDGER);
        return new Manager("Atomikos", manager, atomikosPool(ledger, connections),
                atomikosPool(new MariaDbDataSource(SHOP), connections));
    }

    private static DataSource atomikosPool(XADataSource driver, int connections) throws SQLException {
        AtomikosDataSourceBean pool = new AtomikosDataSourceBean();
        pool.setUniqueResourceName("pool" + POOLS.incrementAndGet());
        pool.setXaDataSource(driver);
        pool.setPoolSize(connections);
        pool.setConcurrentConnectionValidation(true);
        pool.init();
        return pool;
    }
}
