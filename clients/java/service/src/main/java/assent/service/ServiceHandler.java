package assent.service;

import java.io.IOException;
import java.io.InputStream;
import java.lang.System.Logger;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.UnaryOperator;
import javax.sql.DataSource;

/**
 * Answers the calls of a service participant, independently of any web framework. It verifies the signature of each
 * call, and runs the {@link Service} in a transaction of the service's own database. It records the call in the table
 * {@code assent_barrier} in the same transaction, so that duplicated and reordered calls have no effect.
 *
 * <p>An instance is safe for concurrent use. It takes one connection for each call, and does not own the data source.
 */
public final class ServiceHandler {
    private static final Logger LOG = System.getLogger(ServiceHandler.class.getName());
    private static final int MAX_ATTEMPTS = 10;
    private static final int ER_CHECKREAD = 1020; // MariaDB's serialization failure.

    private final DataSource dataSource;
    private final Secrets secrets;
    private final Service service;
    private final Duration retention;

    /** Creates a handler with a retention of seven days. It does not contact the database. */
    public ServiceHandler(DataSource dataSource, Secrets secrets, Service service) {
        this(dataSource, secrets, service, Duration.ofDays(7));
    }

    /**
     * Creates a handler without contacting the database, which must be PostgreSQL, MariaDB or MySQL.
     *
     * @param retention the age beyond which a prepare is refused and {@link #purge} deletes a finished reservation;
     *     all handlers that share a database must have the same retention
     */
    public ServiceHandler(DataSource dataSource, Secrets secrets, Service service, Duration retention) {
        if (retention.toSeconds() < 1) {
            throw new IllegalArgumentException("the retention must be at least one second");
        }
        this.dataSource = Objects.requireNonNull(dataSource, "dataSource");
        this.secrets = Objects.requireNonNull(secrets, "secrets");
        this.service = Objects.requireNonNull(service, "service");
        this.retention = retention;
    }

    /** Creates the table {@code assent_barrier} unless it exists. */
    public void createTable() throws SQLException {
        try {
            inTransaction(BarrierTable::create);
        } catch (SQLException e) {
            // In PostgreSQL, the statement fails if another process creates the table at the same time.
            inTransaction(BarrierTable::create);
        }
    }

    /**
     * Deletes the committed and aborted reservations that are older than the retention, and returns their number. It
     * can run while the handler answers calls.
     */
    public long purge() throws SQLException {
        long cutoff = Barrier.cutoff(retention);
        long deleted = 0;
        for (String last = "";;) {
            String after = last;
            List<String> ids = inTransaction(table -> table.finishedIds(cutoff, after));
            if (ids.isEmpty()) {
                return deleted;
            }
            inTransaction(table -> table.delete(ids));
            deleted += ids.size();
            last = ids.get(ids.size() - 1);
        }
    }

    /**
     * Does the same as {@link #handle(UnaryOperator, byte[])}, but stops reading a body that exceeds 128 KiB. It does
     * not close the stream.
     */
    public Response handle(UnaryOperator<String> headers, InputStream body) throws IOException {
        return handle(headers, body.readNBytes(Request.MAX_BYTES + 1));
    }

    /**
     * Answers one POST request. It contacts the database only if the call is signed and well formed. An exception of
     * the service or the database is logged with {@link System.Logger}, and answered with status 500.
     *
     * @param headers returns the value of a request header, or null; it must ignore the case of the name
     * @param body the request's body, exactly as it arrived
     */
    public Response handle(UnaryOperator<String> headers, byte[] body) {
        if (body.length > Request.MAX_BYTES) {
            return new Response(413, "the body exceeds 128 KiB");
        }
        Optional<String> rejection = secrets.rejection(headers, body);
        if (rejection.isPresent()) {
            return new Response(401, rejection.get());
        }
        Request request;
        try {
            request = Request.parse(body);
        } catch (IllegalArgumentException e) {
            return new Response(400, e.getMessage());
        }
        try {
            Barrier barrier = new Barrier(service, retention, request.call());
            return inTransaction(table -> barrier.run(request.step(), table));
        } catch (Exception | Error e) {
            LOG.log(Logger.Level.ERROR, "the " + request.step() + " of " + request.call().id() + " failed", e);
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            return new Response(500, "the call failed; see the service's log");
        }
    }

    private interface Work<T, E extends Exception> {
        T run(BarrierTable table) throws E;
    }

    /** Commits the work on a connection of its own. Repeats it after a deadlock or a serialization failure. */
    private <T, E extends Exception> T inTransaction(Work<T, E> work) throws E, SQLException {
        for (int attempt = 1;; attempt++) {
            try {
                return attempt(work);
            } catch (Exception e) {
                if (attempt == MAX_ATTEMPTS || !isConflict(e) || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
            }
            LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(1_000_000L << attempt));
        }
    }

    /** Also examines the causes, because libraries such as Spring's JdbcTemplate wrap the driver's exception. */
    private static boolean isConflict(Throwable failure) {
        if (failure instanceof SQLException e && ("40001".equals(e.getSQLState()) || "40P01".equals(e.getSQLState())
                || e.getErrorCode() == ER_CHECKREAD)) {
            return true;
        }
        return failure != null && isConflict(failure.getCause());
    }

    private <T, E extends Exception> T attempt(Work<T, E> work) throws E, SQLException {
        try (Connection connection = dataSource.getConnection()) {
            BarrierTable table = new BarrierTable(connection);
            boolean autoCommit = connection.getAutoCommit();
            connection.setAutoCommit(false);
            T result;
            try {
                result = work.run(table);
                connection.commit();
            } catch (Throwable failure) {
                try {
                    connection.rollback();
                    connection.setAutoCommit(autoCommit); // This would commit if the rollback had failed.
                } catch (SQLException e) {
                    failure.addSuppressed(e);
                }
                throw failure;
            }
            connection.setAutoCommit(autoCommit);
            return result;
        }
    }
}
