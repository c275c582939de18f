package assent.client;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.UUID;

/** Operations that commit together or not at all. Only one thread at a time may use an instance. */
public sealed class Operations permits Transaction {
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

    final ArrayNode list = NODES.arrayNode();
    final Set<Bytes> written = new HashSet<>();
    /** If this is null, the cluster file decides. */
    Boolean combine;
    boolean waits = true;
    String labelPreference;
    /** The thread that reports a long transaction also reads this. */
    volatile String label;
    private volatile boolean sealed;

    public Operations() {
    }

    public boolean isEmpty() {
        return list.isEmpty();
    }

    public int size() {
        return list.size();
    }

    /**
     * Removes the operations that were added since {@link #size} returned this number. Checks of versions stay, because
     * the application still knows what it has read.
     */
    public void truncate(int size) {
        for (int i = list.size() - 1; i >= Math.max(size, 0); i--) {
            if (!list.get(i).has("version")) {
                list.remove(i);
            }
        }
    }

    /** Refuses all further operations. A manager calls this when its transaction ends. */
    public void seal() {
        sealed = true;
    }

    /** Returns the same operations and preferences in an instance that is not sealed. */
    public Operations copy() {
        Operations copy = new Operations();
        copy.list.addAll(list);
        copy.combine = combine;
        copy.waits = waits;
        copy.labelPreference = labelPreference;
        return copy;
    }

    /** Returns whether a statement or a call names this database or service. */
    public boolean names(String participant) {
        return list.findValuesAsText("database").contains(participant)
                || list.findValuesAsText("service").contains(participant);
    }

    public Operations put(String key, String value) {
        return put(Bytes.of(key), Bytes.of(value));
    }

    public Operations put(Bytes key, Bytes value) {
        return write(key, operation("put", key).set("value", value.toJson()));
    }

    public Operations delete(String key) {
        return delete(Bytes.of(key));
    }

    public Operations delete(Bytes key) {
        return write(key, operation("delete", key));
    }

    public Operations add(String key, long amount) {
        return add(Bytes.of(key), amount);
    }

    /** Adds to a 64-bit integer. A missing key counts as 0. */
    public Operations add(Bytes key, long amount) {
        return write(key, operation("add", key).put("by", amount));
    }

    public Operations add(String key, long amount, long min, long max) {
        return add(Bytes.of(key), amount, min, max);
    }

    /** Adds to a 64-bit integer, and aborts the transaction if the sum is outside the bounds. */
    public Operations add(Bytes key, long amount, long min, long max) {
        return write(key, operation("add", key).put("by", amount).put("min", min).put("max", max));
    }

    /** Makes the preceding addition return its sum as a {@link Result.Value}. */
    public Operations returningSum() {
        last("add").put("returns", true);
        return this;
    }

    public Operations checkExists(String key, boolean exists) {
        return checkExists(Bytes.of(key), exists);
    }

    /** Aborts the transaction with {@code CHECK_FAILED} unless the condition holds, as all checks do. */
    public Operations checkExists(Bytes key, boolean exists) {
        return append(operation("check", key).put("exists", exists));
    }

    public Operations checkValue(String key, String value) {
        return checkValue(Bytes.of(key), Bytes.of(value));
    }

    public Operations checkValue(Bytes key, Bytes value) {
        return append(operation("check", key).set("value", value.toJson()));
    }

    /** Checks that the key still has the version with which it was read. */
    public Operations checkVersion(Entry entry) {
        return append(operation("check", entry.key()).put("version", entry.version()));
    }

    public Operations checkAtLeast(String key, long min) {
        return checkAtLeast(Bytes.of(key), min);
    }

    public Operations checkAtLeast(Bytes key, long min) {
        return append(operation("check", key).put("at_least", min));
    }

    public Operations read(String key) {
        return read(Bytes.of(key));
    }

    /** Returns the key's value from before the transaction as a {@link Result.Value}. */
    public Operations read(Bytes key) {
        return append(operation("get", key));
    }

    /** Returns at most {@code limit} entries from before the transaction as {@link Result.Entries}. */
    public Operations read(Range range, int limit) {
        return append(range.addTo(operation("scan")).put("limit", limit));
    }

    public Operations event(String topic, String key, String type, String payload) {
        return event(topic, Bytes.of(key), type, Bytes.of(payload));
    }

    /** Publishes an event if the transaction commits. */
    public Operations event(String topic, Bytes key, String type, Bytes payload) {
        return append(operation("event", key).put("topic", topic).put("type", type).set("payload", payload.toJson()));
    }

    /**
     * Runs a statement during the commit. Placeholders are {@code $1} in PostgreSQL and {@code ?} in MariaDB and
     * MySQL. A parameter is null, a string, a boolean, a number, a byte array, {@link Bytes}, a UUID, an
     * {@code Instant}, an {@code OffsetDateTime}, a local date or time, or a list for a PostgreSQL array.
     */
    public Operations sql(String database, String statement, Object... parameters) {
        ObjectNode operation = operation("sql").put("database", database).put("statement", statement);
        ArrayNode values = operation.putArray("parameters");
        for (Object parameter : parameters) {
            values.add(parameter(parameter));
        }
        return append(operation);
    }

    /** Aborts the transaction unless the preceding statement matches exactly this number of rows. */
    public Operations expectRows(long count) {
        last("sql").put("expect_rows", count);
        return this;
    }

    /**
     * Makes a service take part in the transaction, and returns its result as a {@link Result.Reply}. A transaction
     * can call each service once. If the service refuses, the transaction aborts with {@code SERVICE_REFUSED}.
     *
     * @param payload a value that Jackson encodes as at most 64 KiB of JSON, such as a record, a map or a
     *     {@code JsonNode}; a string becomes a JSON string
     * @throws IllegalArgumentException if the payload cannot be encoded
     */
    public Operations call(String service, Object payload) {
        try {
            // Bytes.of rejects an unpaired surrogate, which would otherwise be sent as a question mark.
            RawValue json = new RawValue(Bytes.of(Transport.JSON.writeValueAsString(payload)).toString());
            return append(operation("call").put("service", service).putRawValue("payload", json));
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException("cannot encode the payload for the service " + service, e);
        }
    }

    /** Locks a name in all databases in which the transaction runs statements. */
    public Operations guard(String name) {
        return append(operation("guard").put("name", name));
    }

    /** Includes a branch that the application has prepared under a name from {@link AssentClient#newBranch}. */
    public Operations branch(String name) {
        return append(operation("branch").put("name", name));
    }

    /** Allows or forbids the gateway to commit these operations in one group with those of other requests. */
    public Operations combine(boolean allowed) {
        combine = allowed;
        return this;
    }

    /**
     * Names the transaction in conflicts, the slow log, {@code assent top} and {@code assent explain}.
     *
     * @throws IllegalArgumentException unless the label has at most 64 bytes of UTF-8 without control characters
     */
    public Operations label(String label) {
        labelPreference = Tracing.labelPreference(label);
        this.label = label;
        return this;
    }

    /** Returns whether {@link #combine} has been called. */
    public boolean hasChosenCombining() {
        return combine != null;
    }

    /** Makes the commit return as soon as it is decided, possibly before the databases have applied it. */
    public Operations noWait() {
        waits = false;
        return this;
    }

    static ObjectNode operation(String name) {
        return Transport.object().put("op", name);
    }

    private static ObjectNode operation(String name, Bytes key) {
        return operation(name).set("key", key.toJson());
    }

    private Operations append(ObjectNode operation) {
        if (sealed) {
            throw new IllegalStateException("the transaction has ended, so this operation would be lost; add it before"
                    + " the commit, or commit it outside the transaction with AssentClient.commit");
        }
        list.add(operation);
        return this;
    }

    private Operations write(Bytes key, ObjectNode operation) {
        written.add(key);
        return append(operation);
    }

    private ObjectNode last(String name) {
        if (!list.path(list.size() - 1).path("op").asText().equals(name)) {
            throw new IllegalStateException("this call must directly follow " + name + "()");
        }
        return (ObjectNode) list.get(list.size() - 1);
    }

    private static JsonNode parameter(Object value) {
        if (value == null) {
            return NODES.nullNode();
        } else if (value instanceof Boolean flag) {
            return NODES.booleanNode(flag);
        } else if (value instanceof Long || value instanceof Integer || value instanceof Short) {
            return NODES.numberNode(((Number) value).longValue());
        } else if (value instanceof BigDecimal || value instanceof BigInteger || value instanceof Double
                || value instanceof Float) {
            return Transport.object().put("number", new BigDecimal(value.toString()).toPlainString());
        } else if (value instanceof byte[] bytes) {
            return Transport.object().put("hex", HexFormat.of().formatHex(bytes));
        } else if (value instanceof Bytes bytes) {
            return parameter(bytes.toArray());
        } else if (value instanceof Instant time) {
            return Transport.object().put("timestamp", time.truncatedTo(ChronoUnit.MICROS).toString());
        } else if (value instanceof OffsetDateTime time) {
            return parameter(time.toInstant());
        } else if (value instanceof String || value instanceof UUID || value instanceof LocalDate
                || value instanceof LocalTime || value instanceof LocalDateTime) {
            return NODES.textNode(value.toString());
        } else if (value instanceof List<?> elements) {
            return NODES.arrayNode().addAll(elements.stream().map(Operations::parameter).toList());
        }
        throw new IllegalArgumentException(value.getClass().getName() + " cannot be an SQL parameter");
    }
}
