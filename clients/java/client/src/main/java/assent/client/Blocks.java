package assent.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
     * A name under which nothing has been prepared.
     *
     * @param expiryNanos a value of {@link System#nanoTime}
     * @param impaired whether a part of the cluster was unavailable
     */
    public record Name(String database, Duration within, Branch branch, long expiryNanos, boolean impaired,
            Template template) {
    }

    /** The attempt at which an id stands. If it has committed, the list has its databases and services. */
    public record Attempt(String id, boolean hasCommitted, List<String> committedIn) {
    }

    /** A transaction that runs on a thread. */
    public interface Running {
        /** Fails the transaction, unless the application's code in it has ended. Returns whether it has done so. */
        boolean refuse(Exception refusal);
    }

    /** Each thread has at most one transaction, whichever manager has begun it. */
    public static final ThreadLocal<Running> RUNNING = new ThreadLocal<>();

    private record Key(String database, Duration within) {
    }

    private final AssentClient client;
    private final Transport transport;
    private final Entrance entrance;
    private final Reports reports;
    private final Map<Key, Queue<Name>> spares = new ConcurrentHashMap<>();

    Blocks(AssentClient client, Transport transport) {
        this.client = client;
        this.transport = transport;
        this.entrance = transport.entrance;
        this.reports = new Reports(transport);
    }

    public Reports reports() {
        return reports;
    }

    /** Returns the client's timeout. */
    public Duration timeout() {
        return transport.timeout;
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
        return nameOf(database, within,
                entrance.listen(slot, () -> client.requestNames(database, within, 1, attempts(within))));
    }

    /** Requests a name, and fails as soon as each gateway has failed once. */
    public Name tryTakeName(String database, Duration within) {
        return nameOf(database, within,
                client.requestNames(database, within, 1, new Attempts(transport.timeout, within, false)));
    }

    /** Returns the first of the ids ID, ID~attempt-2 and so on that has not aborted. */
    public Attempt follow(String id, Duration within) {
        JsonNode answer = transport.call("GET", AssentClient.pathOf(id) + "?attempts=true", new byte[0], id,
                attempts(within), Map.of());
        return new Attempt(answer.path("id").asText(), !answer.has("reason"), committedIn(answer));
    }

    /** Returns the commit that a refusal with the reason ID_REUSED reports. */
    public static Attempt commitOf(AssentException reuse) {
        return new Attempt(reuse.id().orElseThrow(), true, committedIn(reuse.answer));
    }

    private static List<String> committedIn(JsonNode answer) {
        return Transport.list(answer.path("committed_in"), JsonNode::asText);
    }

    /** Returns an abort that the manager has decided, and that another attempt can avoid. */
    public static AbortedException abort(String reason, String message) {
        return new AbortedException(Transport.failure(reason, message).put("repeatable", true), null);
    }

    public static RefusedException refusal(String reason, String message, String id) {
        return new RefusedException(Transport.failure(reason, message), id);
    }

    /** Reads a key, and returns the cluster's id from the session token. Branch names have the same 16 digits. */
    public String clusterId(String key) {
        return client.pages(Range.key(Bytes.of(key)), Level.STRONG).findFirst().orElseThrow().required("session").asText()
                .split("-")[1].substring(0, 16);
    }

    /**
     * Aborts an id whose commit request has had no clear answer, unless it has an outcome.
     *
     * @param age the time since that request
     * @return whether the commit of these operations is confirmed
     * @throws RefusedException with the reason ID_REUSED if other operations have decided the id
     */
    public boolean settle(String id, Operations operations, Duration within, Duration age) {
        Attempts lookups = attempts(within);
        JsonNode answer = transport.call("DELETE", AssentClient.pathOf(id) + "?settle=true",
                AssentClient.bytesOf(operations), id, new Attempts(transport.timeout),
                Map.of("Idempotency-Age", Long.toString(age.toMillis() + 1)));
        return isConfirmed(answer) || operations.waits && confirm(id, within, lookups);
    }

    private static boolean isConfirmed(JsonNode answer) {
        return !answer.path("databases").asText().equals("unconfirmed");
    }

    private Attempts attempts(Duration within) {
        return new Attempts(transport.timeout, within, true);
    }

    /** Makes one attempt to have a prepared branch rolled back by its participant, and returns whether it was. */
    public boolean rollBack(String branch) {
        return transport.callOnce("DELETE", "/v1/prepared/" + branch, new byte[0], Duration.ofSeconds(2))
                .map(response -> Transport.parse(response, false))
                .filter(answer -> answer.path("status").asText().equals("rolled_back")).isPresent();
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

    /**
     * Call this before the first prepare. It sends a request only if one of the transaction's names is impaired.
     *
     * @throws RefusedException if these operations cannot commit now
     */
    public void preflight(Operations operations, List<Name> names) {
        if (operations.isEmpty() || names.stream().noneMatch(Name::impaired)) {
            return;
        }
        byte[] body = AssentClient.bodyOf(operations).toString().getBytes(UTF_8);
        transport.call("POST", "/v1/preflight", body, null, attempts(withinOf(names)), Map.of());
    }

    /**
     * Commits operations that end with one branch for each of these names.
     *
     * @return whether all databases and services have confirmed the commit
     */
    public boolean commit(String id, boolean isIdGenerated, Operations operations, List<Name> names) {
        return send(id, request(id, isIdGenerated, operations, names), operations, names);
    }

    /** Does the work of {@link #commit} on another thread. */
    public CompletableFuture<Boolean> commitInBackground(String id, boolean isIdGenerated, Operations operations,
            List<Name> names) {
        Supplier<JsonNode> request = request(id, isIdGenerated, operations, names);
        return CompletableFuture.supplyAsync(() -> send(id, request, operations, names), Transport.BACKGROUND);
    }

    private Supplier<JsonNode> request(String id, boolean isIdGenerated, Operations operations, List<Name> names) {
        String preferences = isIdGenerated ? "assent-next, " + AssentClient.GENERATED_ID : "assent-next";
        return client.request(id, operations, preferences, withinOf(names));
    }

    private static Duration withinOf(List<Name> names) {
        return names.stream().map(Name::within).min(Duration::compareTo).orElse(Duration.ZERO);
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

    private boolean send(String id, Supplier<JsonNode> request, Operations operations, List<Name> names) {
        Duration within = withinOf(names);
        Attempts lookups = attempts(within);
        JsonNode answer;
        try {
            answer = entrance.listen(operations, request);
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
        JsonNode next = answer.path("next");
        int index = next.size() - names.size();
        for (Name used : names) {
            JsonNode offer = next.path(index++);
            if (offer.has("template")) {
                keep(nameOf(used.database, used.within, offer));
            }
        }
        return isConfirmed(answer) || operations.waits && confirm(id, within, lookups);
    }

    /** Waits for the databases to confirm a commit. It throws only a {@link MixedException}. */
    private boolean confirm(String id, Duration within, Attempts lookups) {
        try {
            for (boolean more = lookups.millisLeft() > 0; more; more = lookups.pause()) {
                Optional<Commit> commit =
                        client.outcome(id, new Attempts(Duration.ofMillis(lookups.millisLeft()), within, true));
                if (commit.isEmpty() || commit.get().confirmed()) {
                    return commit.isPresent();
                }
            }
        } catch (AbortedException | RefusedException | UnknownException e) {
            // The transaction has committed nevertheless.
        }
        return false;
    }

    private Queue<Name> spares(String database, Duration within) {
        return spares.computeIfAbsent(new Key(database, within), key -> new ConcurrentLinkedQueue<>());
    }

    private static Name nameOf(String database, Duration within, JsonNode answer) {
        return new Name(database, within, Branch.fromJson(answer),
                System.nanoTime() + answer.path("keep_ms").asLong() * 1_000_000, answer.path("impaired").asBoolean(),
                new Template(answer.required("template")));
    }
}
