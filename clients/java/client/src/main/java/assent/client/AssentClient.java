package assent.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.security.SecureRandom;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.sql.DataSource;

/** A client for assent-gateway. It is thread-safe. Failed calls throw an {@link AssentException}. */
public final class AssentClient {
    /** This preference lets the databases delete the evidence of an id early. */
    static final String GENERATED_ID = "assent-generated-id";
    private static final byte[] NO_BODY = {};
    private static final SecureRandom RANDOM = new SecureRandom();

    private final Transport transport;
    private final String idPrefix;
    private final Blocks blocks;
    private final List<Snapshot.Listener> snapshotListeners = new CopyOnWriteArrayList<>();

    private AssentClient(Builder builder) {
        transport = new Transport(builder.urls, builder.token, builder.timeout, builder.tls);
        idPrefix = builder.idPrefix;
        blocks = new Blocks(this, transport);
    }

    /** Begins to configure a client that uses the first of these gateways that works. */
    public static Builder builder(String... urls) {
        return new Builder(List.of(urls));
    }

    /** Returns a new idempotency key. It begins with the time, so that receipts are stored next to each other. */
    public String newId() {
        byte[] random = new byte[12];
        RANDOM.nextBytes(random);
        return idPrefix + HexFormat.of().toHexDigits(System.currentTimeMillis(), 12) + HexFormat.of().formatHex(random);
    }

    /** Returns the prefix of generated ids. */
    public String idPrefix() {
        return idPrefix;
    }

    /** Returns the calls for a transaction manager. Applications do not need them. */
    public Blocks blocks() {
        return blocks;
    }

    /** Commits the operations. Like the other commits, it refuses to write while the thread has a transaction. */
    public Commit commit(Operations operations) {
        requireOutside(operations);
        String id = newId();
        transport.entrance.check(id, operations);
        return transport.entrance.listen(operations,
                () -> Commit.fromJson(request(id, operations, GENERATED_ID, Duration.ZERO).get()));
    }

    /** Commits at most once for this id. A repeated call with the same operations returns the first outcome. */
    public Commit commit(String id, Operations operations) {
        requireOutside(operations);
        return Commit.fromJson(request(id, operations, null, Duration.ZERO).get());
    }

    private static void requireOutside(Operations operations) {
        Blocks.Running running = Blocks.RUNNING.get();
        if (running != null && !Set.of("get", "scan", "check").containsAll(operations.list.findValuesAsText("op"))) {
            RefusedException refusal = Blocks.refusal("INSIDE_BLOCK", "these operations would commit although the"
                    + " thread's transaction may roll back; add them to the manager's operations(), or commit them"
                    + " outside the transaction, after suspend() or with Spring's propagation NOT_SUPPORTED", null);
            if (running.refuse(refusal)) {
                throw refusal;
            }
        }
    }

    /** Builds a commit request with this thread's trace context. Any thread can then send it. */
    Supplier<JsonNode> request(String id, Operations operations, String preference, Duration within) {
        Map<String, String> headers = new HashMap<>(preference == null ? Map.of() : Map.of("Prefer", preference));
        if (operations.combine != null) {
            headers.merge("Prefer", "assent-combine=" + operations.combine, (first, second) -> first + ", " + second);
        }
        if (operations.labelPreference != null) {
            headers.merge("Prefer", operations.labelPreference, (first, second) -> first + ", " + second);
        }
        Tracing.traceparent().ifPresent(value -> headers.put("traceparent", value));
        byte[] bytes = bytesOf(operations);
        return () -> call("PUT", id, bytes, new Attempts(transport.timeout, within, true), headers);
    }

    static byte[] bytesOf(Operations operations) {
        ObjectNode body = bodyOf(operations);
        return (operations.waits ? body : body.put("nowait", true)).toString().getBytes(UTF_8);
    }

    static ObjectNode bodyOf(Operations operations) {
        ObjectNode body = Transport.object();
        ArrayNode list = body.putArray("ops").addAll(operations.list);
        if (operations instanceof Transaction transaction) {
            list.addAll(transaction.conditions);
        }
        return body;
    }

    /** Commits the function's operations. If a key that it read has changed, the function is called again. */
    public <T> T run(Function<Transaction, T> function) {
        Attempts attempts = new Attempts(transport.timeout);
        while (true) {
            Transaction transaction = new Transaction(this);
            T result = function.apply(transaction);
            try {
                if (!transaction.isEmpty() || !transaction.conditions.isEmpty()) {
                    commit(transaction);
                }
                return result;
            } catch (AbortedException e) {
                if (!e.reason().equals("CHANGED") || !attempts.pause()) {
                    throw e;
                }
            }
        }
    }

    /**
     * Returns the commit of an id, or nothing if the id has no outcome and may still commit.
     *
     * @throws AbortedException if the id has aborted
     */
    public Optional<Commit> outcome(String id) {
        return outcome(id, new Attempts(transport.timeout));
    }

    Optional<Commit> outcome(String id, Attempts attempts) {
        return Optional.of(call("GET", id, NO_BODY, attempts, Map.of())).filter(answer -> !answer.has("reason"))
                .map(Commit::fromJson);
    }

    /** Returns the commit of an id if there is one. Otherwise it makes sure that the id never commits. */
    public Optional<Commit> cancel(String id) {
        try {
            return Optional.of(Commit.fromJson(call("DELETE", id, NO_BODY, new Attempts(transport.timeout), Map.of())));
        } catch (AbortedException e) {
            return Optional.empty();
        }
    }

    /** Returns the spans of time in which commits to a key may have been discarded. */
    public List<Loss> losses(String key) {
        return Transport.list(page("/v1/losses?key=" + Bytes.of(key).percentEncoded()).required("losses"),
                loss -> new Loss(loss.get("cause").asText(), Bytes.fromJson(loss.get("prefix")),
                        loss.get("from_ms").asLong(), loss.get("to_ms").asLong()));
    }

    /** Names a branch. Once prepared, the branch is rolled back unless a commit includes it within this time. */
    public Branch newBranch(String database, Duration within) {
        return newBranches(database, within, 1).get(0);
    }

    /** Names from 1 to 256 branches with one request, as {@link #newBranch} does. Use them within a few seconds. */
    public List<Branch> newBranches(String database, Duration within, int count) {
        JsonNode answer = requestNames(database, within, count, new Attempts(transport.timeout));
        Branch first = Branch.fromJson(answer);
        List<Branch> more = Transport.list(answer.path("more"), name -> first.renamed(name.asText()));
        return Stream.concat(Stream.of(first), more.stream()).toList();
    }

    JsonNode requestNames(String database, Duration within, int count, Attempts attempts) {
        return transport.call("POST", "/v1/branches/" + Bytes.of(database).percentEncoded()
                + "?count=" + count + "&within=" + within.toMillis() + "ms", NO_BODY, null, attempts, Map.of());
    }

    /**
     * Takes a connection from each data source, given by participant name, and makes all show the same instant.
     *
     * @throws RefusedException with the reason NO_POINT if something prevents such a point
     */
    public Snapshot snapshot(Map<String, ? extends DataSource> sources) throws SQLException {
        return snapshot(sources, null);
    }

    /** Does the same, and pauses commits for at most this time, up to five seconds. Null selects the default. */
    public Snapshot snapshot(Map<String, ? extends DataSource> sources, Duration limit) throws SQLException {
        return new Snapshot(this, transport, sources, limit).makeCurrent(snapshotListeners);
    }

    /** Lets a framework adapt a thread's connections and caches to each snapshot of this client. */
    public void addSnapshotListener(Snapshot.Listener listener) {
        snapshotListeners.add(Objects.requireNonNull(listener));
    }

    public void removeSnapshotListener(Snapshot.Listener listener) {
        snapshotListeners.remove(listener);
    }

    public Optional<Entry> get(String key) {
        return get(Bytes.of(key), Level.STRONG);
    }

    public Optional<Entry> get(Bytes key, Level level) {
        return pages(Range.key(key), level).findFirst().flatMap(Entry::fromJson);
    }

    /** Returns the entries of a range, page by page. The pages show one moment only at a snapshot level. */
    public Stream<Entry> scan(Range range, Level level) {
        return pages(range, level).flatMap(AssentClient::entries);
    }

    /** Follows every commit in the range after a timestamp, such as {@link Commit#timestamp()}. */
    public Watch watch(Range range, long since) {
        return new Watch(transport, range, since);
    }

    /** Follows every commit in the range after this call. */
    public Watch watch(Range range) {
        return new Watch(transport, range, 0);
    }

    Stream<JsonNode> pages(Range range, Level level) {
        return Stream.iterate(page("/v1/keys?" + range.query() + "&" + level.query), Objects::nonNull,
                page -> page.has("next") ? page(page.get("next").asText()) : null);
    }

    static Stream<Entry> entries(JsonNode page) {
        return Transport.list(page.get("entries"), Entry::fromJson).stream().flatMap(Optional::stream);
    }

    private JsonNode page(String path) {
        return transport.call("GET", path, NO_BODY, null);
    }

    private JsonNode call(String method, String id, byte[] body, Attempts attempts, Map<String, String> headers) {
        return transport.call(method, pathOf(id), body, id, attempts, headers);
    }

    static String pathOf(String id) {
        return "/v1/txn/" + Bytes.of(id).percentEncoded();
    }

    /** The settings of a client. */
    public static final class Builder {
        private final List<String> urls;
        private String token;
        private Duration timeout = Duration.ofSeconds(30);
        private SSLContext tls;
        private String idPrefix = "";

        private Builder(List<String> urls) {
            this.urls = urls;
        }

        /** Sets the bearer token. Null means none. */
        public Builder token(String token) {
            this.token = token;
            return this;
        }

        /** Sets the time after which a call throws {@link UnknownException}. One attempt gets a third of it. */
        public Builder timeout(Duration timeout) {
            this.timeout = timeout;
            return this;
        }

        /** Sets the trusted certificates for https. The default is the JVM's trust store. */
        public Builder tls(SSLContext tls) {
            this.tls = tls;
            return this;
        }

        /** Sets the prefix of generated ids, which determines where their receipts are stored. */
        public Builder idPrefix(String idPrefix) {
            this.idPrefix = Objects.requireNonNull(idPrefix);
            return this;
        }

        public AssentClient build() {
            return new AssentClient(this);
        }
    }
}
