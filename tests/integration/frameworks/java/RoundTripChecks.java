import assent.jta.AssentTransactionManager;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Tests the requests that a branch saves in cases that the conformance suite does not count. */
final class RoundTripChecks {
    private interface Write {
        void run(Statement statement, String sql) throws SQLException;
    }

    private final List<String> requests = new ArrayList<>();
    private Bank bank;
    private AssentTransactionManager manager;

    private void check(String sentence, Checks.Body body) {
        Checks.check("round trips: " + sentence, () -> {
            bank = new Bank(Bank.CLIENT, Duration.ofHours(1));
            manager = bank.manager;
            requests.clear();
            Bank.HOOK.set(requests::add);
            try {
                body.run();
            } finally {
                Bank.HOOK.remove();
                if (manager.getTransaction() != null) {
                    manager.rollback();
                }
            }
        });
    }

    private long count(String database) {
        return requests.stream().filter(step -> step.startsWith("before " + database)).count();
    }

    void run() {
        check("a distant MariaDB takes the isolation level and counts its writes in the begin", this::compoundBegin);
        check("the isolation level of a prepared branch does not outlast it in MariaDB", () -> {
            try (Connection rival = Bank.POOLS.get("shop").getConnection()) {
                String id = Bank.newId();
                rival.setAutoCommit(false);
                rival.createStatement().execute("INSERT INTO note VALUES ('" + id + "')");
                manager.setOnePhase(false);
                manager.begin();
                manager.setTransactionIsolation(Connection.TRANSACTION_READ_UNCOMMITTED);
                bank.sql("shop", "INSERT INTO note VALUES ('" + Bank.newId() + "')");
                manager.commit();
                Checks.equal(Bank.query("shop", "SELECT id FROM note WHERE id = '" + id + "'"), List.of());
            }
        });
        check("PostgreSQL is not asked about a write in a batch or with RETURNING", () -> {
            expectSeen((statement, sql) -> statement.executeQuery(sql + " RETURNING id"));
            expectSeen((statement, sql) -> {
                statement.addBatch(sql);
                statement.executeBatch();
            });
        });
        check("auto-commit stays on in MariaDB, unless the driver may fail over", () -> {
            String url = Bank.POOLS.get("shop").getJdbcUrl();
            Checks.equal(hasAutoCommit("shop", Bank.POOLS.get("shop")), true);
            Checks.equal(hasAutoCommit("shop", new DriverManagerDataSource(url.replace("://", ":sequential://"))), false);
        });
        if (Bank.POOLS.containsKey("depot")) {
            check("auto-commit stays on in MySQL, unless a property lets the driver reconnect", () -> {
                Properties properties = new Properties();
                properties.put("autoReconnect", "true");
                String url = Bank.POOLS.get("depot").getJdbcUrl();
                Checks.equal(hasAutoCommit("depot", Bank.POOLS.get("depot")), true);
                Checks.equal(hasAutoCommit("depot", new DriverManagerDataSource(url, properties)), false);
            });
        }
    }

    private void compoundBegin() throws Exception {
        manager.setOverlapThreshold(Duration.ZERO);
        String id = Bank.newId();
        String query = "SELECT id FROM note WHERE id = '" + id + "'";
        try (Connection rival = Bank.POOLS.get("shop").getConnection()) {
            rival.setAutoCommit(false);
            rival.createStatement().execute("INSERT INTO note VALUES ('" + id + "')");
            manager.begin();
            manager.setTransactionIsolation(Connection.TRANSACTION_READ_UNCOMMITTED);
            bank.sql("ledger", "INSERT INTO note VALUES ('" + id + "')");
            ResultSet rows = bank.sources.get("shop").getConnection().createStatement().executeQuery(query);
            Checks.equal(List.of(rows.next(), count("shop")), List.of(true, 2L));
            manager.commit();
            Checks.equal(requests.toString().contains("ONE PHASE"), true);
            Checks.equal(Bank.query("shop", query), List.of());
        }
    }

    private void expectSeen(Write write) throws Exception {
        manager.begin();
        write.run(bank.sources.get("ledger").getConnection().createStatement(),
                "INSERT INTO note VALUES ('" + Bank.newId() + "')");
        bank.sql("shop", "SELECT 1");
        requests.clear();
        manager.commit();
        Checks.equal(count("ledger"), 0L);
    }

    private boolean hasAutoCommit(String database, DataSource pool) throws Exception {
        manager.begin();
        boolean isOn = new JdbcTemplate(manager.dataSource(database, pool))
                .queryForObject("SELECT @@autocommit", Boolean.class);
        manager.rollback();
        return isOn;
    }
}
