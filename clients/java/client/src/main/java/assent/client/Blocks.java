package assent.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** The requests of a transaction manager. Each commit leaves the names for a later one. It is thread-safe. */
public final class Blocks {
    /**
     * A name under which nothing has been prepared. The times are values of {@link System#nanoTime}.
     *
     * @param overlap the round-trip time from which a database is distant, or null if the gateway does not say
     */
    public record Name(String database, Duration within, Branch branch, long receivedNanos, long expiryNanos,
            Duration overlap) {
        public Name(String database, Duration within, Branch branch, long receivedNanos, long expiryNanos) {
            this(database, within, branch, receivedNanos, expiryNanos, null);
        }
    }

    private record Key(String database, Duration within) {
    }

    private final AssentClient client;
    private final Entrance entrance;
    private final Map<Key, Queue<Name>> spares = new ConcurrentHashMap<>();

    Blocks(AssentClient client, Entrance entrance) {
        this.client = client;
        this.entrance = entrance;
    }

    /** Asks the gateway only if no earlier transaction has left a name. */
    public Name takeName(String database, Duration within) {
        for (Name spare; (spare = spares(database, within).poll()) != null;) {
            if (spare.expiryNanos - System.nanoTime() > 0) {
                return spare;
            }
        }
        Operations slot = new Operations();
        slot.list.addObject().put("database", database);
        entrance.check(null, slot);
        return nameOf(database, within, entrance.listen(slot, () -> client.requestNames(database, within, 1, true)));
    }

    /** Takes back the name of a branch that was rolled back before any attempt to prepare it. */
    public void keep(Name name) {
        spares(name.database, name.within).add(name);
    }

    /**
     * Call this before the first prepare.
     *
     * @throws RefusedException while a gateway would abort these operations because of an overload
     */
    public void admit(String id, Operations operations) {
        entrance.check(id, operations);
    }

    /** Commits operations that end with one branch for each of these names. */
    public void commit(String id, Operations operations, List<Name> names) {
        send(client.request(id, operations, "assent-next"), operations, names);
    }

    /** Does the work of {@link #commit} on another thread. */
    public CompletableFuture<Void> commitInBackground(String id, Operations operations, List<Name> names) {
        Supplier<JsonNode> request = client.request(id, operations, "assent-next");
        return CompletableFuture.runAsync(() -> send(request, operations, names), Transport.BACKGROUND);
    }

    /** Waits for a commit in the background, and throws its error. After an interrupt, the request continues. */
    public static void await(String id, Future<?> commit) {
        try {
            commit.get();
        } catch (InterruptedException e) {
            throw Transport.interrupted(id);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e.getCause());
        }
    }

    private void send(Supplier<JsonNode> request, Operations operations, List<Name> names) {
        JsonNode next;
        try {
            next = entrance.listen(operations, request).path("next");
        } catch (AbortedException e) {
            if (e.reason().equals("MAP_CHANGED")) {
                spares.clear();
            }
            throw e;
        } catch (UnknownException e) {
            // The request may not have left, and the prepared branches would then keep their locks until their timeout.
            if (Thread.currentThread().isInterrupted() && !names.isEmpty()) {
                Transport.BACKGROUND.submit(request::get);
            }
            throw e;
        }
        int index = next.size() - names.size();
        for (Name used : names) {
            JsonNode offer = next.path(index++);
            if (offer.has("begin")) {
                keep(nameOf(used.database, used.within, offer));
            }
        }
    }

    private Queue<Name> spares(String database, Duration within) {
        return spares.computeIfAbsent(new Key(database, within), key -> new ConcurrentLinkedQueue<>());
    }

    private static Name nameOf(String database, Duration within, JsonNode answer) {
        long now = System.nanoTime();
        return new Name(database, within, Branch.fromJson(answer), now,
                now + answer.path("keep_ms").asLong() * 1_000_000,
                answer.has("overlap_ms") ? Duration.ofMillis(answer.get("overlap_ms").asLong()) : null);
    }
}
