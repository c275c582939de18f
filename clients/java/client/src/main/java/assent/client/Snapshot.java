package assent.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import javax.sql.DataSource;

/** Read-only transactions that show the same instant in several databases. It belongs to the thread that began it. */
public final class Snapshot implements AutoCloseable {
    /** A data source that gives out the connection of the thread's snapshot, such as one of the transaction manager. */
    public interface Source {
        /** Returns a new connection that is outside any transaction. */
        Connection connectForSnapshot() throws SQLException;
    }

    /** A framework that keeps connections or entities for a thread, which would show another instant. */
    public interface Listener {
        /** Runs on the thread that has begun the snapshot. Each action that it adds runs when that thread closes it. */
        void begun(Snapshot snapshot, Consumer<Runnable> atClose);
    }

    private static final ThreadLocal<Snapshot> CURRENT = new ThreadLocal<>();

    private final AssentClient client;
    private final Map<String, SnapshotConnection> connections = new TreeMap<>();
    private final Map<String, DataSource> sources;
    private final Deque<Runnable> closingActions = new ArrayDeque<>();
    private long timestamp;
    private volatile boolean open;

    Snapshot(AssentClient client, Transport transport, Map<String, ? extends DataSource> sources, Duration limit)
            throws SQLException {
        if (current().isPresent() || sources.isEmpty()) {
            throw new IllegalStateException("a snapshot needs a data source, and cannot be inside another snapshot");
        }
        this.client = client;
        this.sources = Map.copyOf(sources);
        try {
            // The fixed order keeps threads from waiting for each other's pools.
            for (var source : new TreeMap<>(sources).entrySet()) {
                connections.put(source.getKey(), new SnapshotConnection(source.getKey(), source.getValue()));
            }
            String path = "/v1/points?databases=" + Bytes.of(String.join(",", connections.keySet())).percentEncoded()
                    + (limit == null ? "" : "&limit=" + limit.toMillis() + "ms");
            for (Attempts attempts = new Attempts(transport.timeout); !open; ) {
                AssentException failure = capture(transport, transport.call("POST", path, new byte[0], null));
                open = failure == null;
                if (!open && !attempts.pause()) {
                    throw failure;
                }
            }
        } finally {
            if (!open) {
                connections.values().forEach(SnapshotConnection::release);
            }
        }
    }

    /** Returns the error if the point is not known to be valid, and otherwise null. */
    private AssentException capture(Transport transport, JsonNode point) throws SQLException {
        AssentException failure;
        try {
            for (SnapshotConnection connection : connections.values()) {
                connection.begin(point);
            }
        } finally {
            failure = end(transport, point);
        }
        for (SnapshotConnection connection : connections.values()) {
            connection.settle(point, failure == null);
        }
        timestamp = point.required("timestamp").asLong();
        return failure;
    }

    private static AssentException end(Transport transport, JsonNode point) {
        try {
            String path = "/v1/points/" + point.path("point").asText();
            return transport.call("DELETE", path, new byte[0], null).path("valid").asBoolean() ? null
                    : new RefusedException(Transport.failure("HTTP", "the response is not a gateway's"), null);
        } catch (AssentException e) {
            return e;
        }
    }

    Snapshot makeCurrent(List<Listener> listeners) {
        CURRENT.set(this);
        try {
            listeners.forEach(listener -> listener.begun(this, closingActions::push));
        } catch (RuntimeException | Error e) {
            close();
            throw e;
        }
        return this;
    }

    /** Returns the thread's open snapshot. */
    public static Optional<Snapshot> current() {
        return Optional.ofNullable(CURRENT.get()).filter(snapshot -> snapshot.open);
    }

    /** Returns whether the snapshot includes the database with this participant name. */
    public boolean has(String database) {
        return connections.containsKey(database);
    }

    /** Returns the data sources that the snapshot was given, by participant name. */
    public Map<String, DataSource> sources() {
        return sources;
    }

    /** Returns the connection to a database. Closing it has no effect. Do not commit it or roll it back. */
    public Connection connection(String database) {
        if (!has(database)) {
            throw new IllegalArgumentException(database + " is not part of the snapshot");
        }
        return connections.get(database).shared(this);
    }

    public long timestamp() {
        return timestamp;
    }

    public Optional<Entry> get(String key) {
        return client.get(Bytes.of(key), Level.snapshot(timestamp));
    }

    public Stream<Entry> scan(Range range) {
        return client.scan(range, Level.snapshot(timestamp));
    }

    /**
     * Rolls back and closes the connections.
     *
     * @throws RefusedException with the reason TRANSACTION_ENDED if some queries may have run outside the snapshot
     */
    @Override
    public void close() {
        if (!open) {
            return;
        }
        open = false;
        try {
            if (CURRENT.get() == this) {
                CURRENT.remove();
                closingActions.forEach(Runnable::run);
            }
            connections.values().forEach(SnapshotConnection::verify);
        } finally {
            connections.values().forEach(SnapshotConnection::release);
        }
    }
}
