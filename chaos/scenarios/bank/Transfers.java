import assent.client.AssentClient;
import assent.client.AssentException;
import assent.jta.AssentTransactionManager;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.SystemException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Locale;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;

/** A bank that moves money from PostgreSQL to MariaDB in JTA transactions. The script `bank` starts it. */
public final class Transfers {
    private static final int ACCOUNTS = Integer.parseInt(System.getenv("BANK_ACCOUNTS"));
    private static final int THREADS = Integer.parseInt(System.getenv("BANK_THREADS"));
    private static final boolean RANDOM_ORDER = "random".equals(System.getenv("BANK_ORDER"));
    private static final boolean RETRIES = "1".equals(System.getenv("BANK_RETRY"));

    private final DataSource ledgerPool = pool("postgresql", "LEDGER");
    private final DataSource shopPool = pool("mariadb", "SHOP");
    private final AssentTransactionManager manager =
            new AssentTransactionManager(AssentClient.builder(System.getenv("ASSENT_URLS").split(",")).build());
    private final DataSource ledger = manager.dataSource("ledger", ledgerPool);
    private final DataSource shop = manager.dataSource("shop", shopPool);
    private volatile boolean stopping;

    private interface Transfer {
        void run(String id) throws Exception;
    }

    private Transfers() {
    }

    private static DataSource pool(String driver, String name) {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:%s://%s:%s/%s".formatted(driver, System.getenv(name + "_HOST"),
                System.getenv(name + "_PORT"), System.getenv(name + "_DATABASE")));
        if (driver.equals("mariadb")) {
            pool.addDataSourceProperty("sslMode", "disable"); // The harness's servers have no TLS.
        }
        pool.setUsername(System.getenv(name + "_USER"));
        pool.setPassword(System.getenv(name + "_PASSWORD"));
        pool.setMaximumPoolSize(THREADS);
        pool.setAutoCommit(false);
        return pool;
    }

    /** Records one side of a transfer. A trigger adds the amount to the account. */
    private static void book(Connection connection, String id, int amount) throws SQLException {
        try (PreparedStatement insert = connection.prepareStatement("INSERT INTO transfer VALUES (?, ?, ?)")) {
            insert.setString(1, id);
            insert.setInt(2, 1 + ThreadLocalRandom.current().nextInt(ACCOUNTS));
            insert.setInt(3, amount);
            insert.executeUpdate();
        }
    }

    private Void bookBothSides(String id, boolean isReversed) throws SQLException {
        try (Connection from = ledger.getConnection(); Connection to = shop.getConnection()) {
            book(isReversed ? to : from, id, isReversed ? 10 : -10);
            book(isReversed ? from : to, id, isReversed ? -10 : 10);
        }
        return null;
    }

    private void transferAtomically(String id) throws Exception {
        boolean isReversed = RANDOM_ORDER && ThreadLocalRandom.current().nextBoolean();
        if (RETRIES) {
            manager.retry(() -> bookBothSides(id, isReversed));
            return;
        }
        manager.begin();
        try {
            bookBothSides(id, isReversed);
        } catch (SQLException | RuntimeException e) {
            rollBack();
            throw e;
        }
        manager.commit();
    }

    private void rollBack() throws HeuristicMixedException {
        try {
            manager.rollback();
        } catch (SystemException e) { // From a rollback, this exception means that some writes may remain.
            throw new HeuristicMixedException(e.getMessage());
        }
    }

    /** A failure between the two commits loses the money. */
    private void transferSeparately(String id) throws SQLException {
        try (Connection from = ledgerPool.getConnection(); Connection to = shopPool.getConnection()) {
            book(from, id, -10);
            from.commit();
            book(to, id, 10);
            to.commit();
        }
    }

    private static String answerOf(Exception error) {
        if (error instanceof SystemException) {
            return "unknown";
        }
        if (error instanceof HeuristicMixedException) {
            return "mixed";
        }
        return "failed"; // After any other exception, including a driver's, nothing has committed.
    }

    private static String reasonOf(Throwable error) {
        if (error instanceof AssentException failure) {
            return failure.reason();
        }
        return error.getCause() != null ? reasonOf(error.getCause()) : String.valueOf(error.getMessage());
    }

    /** Runs one transfer, prints its answer for assent-chaos, and returns whether it has committed. */
    private static boolean attempt(Transfer transfer) {
        String id = UUID.randomUUID().toString();
        String answer = "committed";
        String reason = "";
        long began = System.nanoTime();
        try {
            transfer.run(id);
        } catch (Exception e) {
            answer = answerOf(e);
            reason = reasonOf(e).replaceAll("\\s+", " ");
        }
        double milliseconds = (System.nanoTime() - began) / 1e6;
        System.out.print(String.format(Locale.ROOT, "attempt %s %s %.1f %s\n", id, answer, milliseconds, reason));
        return answer.equals("committed");
    }

    private void work() {
        while (!stopping) {
            if (!attempt(this::transferAtomically)) {
                LockSupport.parkNanos(100_000_000);
            }
        }
    }

    public static void main(String[] arguments) throws SQLException {
        Transfers bank = new Transfers();
        if (arguments[0].equals("separately")) {
            bank.transferSeparately(UUID.randomUUID().toString()); // This opens the connections.
            for (int i = 0; i < 10; i++) {
                if (!attempt(bank::transferSeparately)) {
                    System.exit(1);
                }
            }
            System.exit(0);
        }
        ExecutorService workers = Executors.newCachedThreadPool();
        for (int i = 0; i < THREADS; i++) {
            workers.execute(bank::work);
        }
        workers.shutdown();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            bank.stopping = true; // After SIGTERM, the running transfers finish.
            while (!workers.isTerminated()) {
                LockSupport.parkNanos(10_000_000);
            }
        }));
    }
}
