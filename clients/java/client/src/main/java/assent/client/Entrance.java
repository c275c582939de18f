package assent.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** Refuses transactions without a request, while a gateway has said that it would refuse them. */
final class Entrance {
    private record Closure(long untilNanos, JsonNode refusal) {
    }

    private final Map<String, Closure> closures = new ConcurrentHashMap<>();

    /** Key 0 stands for the label, the statements and the services. Each further one is an operation. */
    private static String key(Operations operations, int number) {
        if (number > 0) {
            return operations.list.path(number - 1).toString();
        }
        StringBuilder key = new StringBuilder().append(operations.labelPreference);
        for (JsonNode op : operations.list) {
            if (!op.path("op").asText().equals("branch")) {
                key.append(op.get("database")).append(op.get("statement")).append(op.get("service"));
            }
        }
        return key.toString();
    }

    /** The caller must not have sent or prepared the transaction. */
    void check(String id, Operations operations) {
        closures.values().removeIf(closure -> closure.untilNanos - System.nanoTime() < 0);
        if (!closures.isEmpty() && !operations.isEmpty()
                && !operations.list.findValuesAsText("op").contains("branch")) {
            for (int number = 0; number <= operations.list.size(); number++) {
                Closure closure = closures.get(key(operations, number));
                if (closure != null) {
                    throw new RefusedException(closure.refusal, id);
                }
            }
        }
    }

    /** Makes a request, and takes note of its refusal. */
    <T> T listen(Operations operations, Supplier<T> send) {
        try {
            return send.get();
        } catch (AbortedException | RefusedException e) {
            JsonNode closed = e.answer.path("closed");
            if (closed.isObject()) {
                JsonNode refusal = e.answer.<ObjectNode>deepCopy().put("repeated", false).putNull("txid");
                closures.putIfAbsent(key(operations, closed.path("op").asInt()),
                        new Closure(System.nanoTime() + closed.path("ms").asInt() * 1_000_000L, refusal));
            }
            throw e;
        }
    }
}
