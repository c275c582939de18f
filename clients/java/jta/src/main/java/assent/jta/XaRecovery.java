package assent.jta;

import static assent.jta.AssentTransactionManager.LOG;
import static java.nio.charset.StandardCharsets.UTF_8;

import assent.client.AssentClient;
import assent.client.Range;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;

/**
 * Finishes transactions in XAResources that have no Assent participant. It keeps no local state, and any number
 * of processes may run it at the same time.
 */
public final class XaRecovery implements AutoCloseable {
    /** A connection to a resource manager: its XAResource, and the object that closes the connection. */
    public record Link(XAResource resource, AutoCloseable connection) {
    }

    final AssentClient client;
    private final String prefix;
    private final String owner;
    private final Duration delay;
    private final Map<String, Callable<Link>> connectors = new ConcurrentHashMap<>();
    private final Map<String, Link> identities = new ConcurrentHashMap<>();
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(task -> {
        Thread thread = new Thread(task, "assent-xa-recovery");
        thread.setDaemon(true);
        return thread;
    });

    /**
     * Creates a recovery service without resources.
     *
     * @param prefix the prefix of the keys that hold the decisions, ending in a slash
     * @param delay how long recovery leaves a transaction to the process that began to commit it
     */
    public XaRecovery(AssentClient client, String prefix, Duration delay) {
        if (!prefix.endsWith("/") || delay.toMillis() <= 0) {
            throw new IllegalArgumentException("the prefix must end in a slash, and the delay must be greater than 0");
        }
        this.client = client;
        this.prefix = prefix;
        this.owner = compact(UUID.nameUUIDFromBytes(prefix.getBytes(UTF_8)));
        this.delay = delay;
    }

    /** Runs recovery until the process is stopped. The argument names a class that supplies an XaRecovery. */
    public static void main(String[] args) throws ReflectiveOperationException, InterruptedException {
        if (args.length != 1) {
            System.err.println("usage: java assent.jta.XaRecovery CLASS, where CLASS implements Supplier<XaRecovery>");
            System.exit(64);
        }
        Supplier<?> supplier = (Supplier<?>) Class.forName(args[0]).getConstructor().newInstance();
        ((XaRecovery) supplier.get()).start();
        Thread.currentThread().join();
    }

    /** Adds a resource manager. The name must mean the same resource manager in every process. */
    public XaRecovery register(String name, Callable<Link> connector) {
        if (!name.matches("[\\w.-]+") || connectors.putIfAbsent(name, connector) != null) {
            throw new IllegalArgumentException("the name " + name + " must be unique and match [A-Za-z0-9_.-]+");
        }
        return this;
    }

    /** Runs {@link #recover} in the background, with a pause of the delay between the runs. */
    public XaRecovery start() {
        timer.scheduleWithFixedDelay(this::recover, 0, delay.toMillis(), TimeUnit.MILLISECONDS);
        return this;
    }

    @Override
    public void close() {
        timer.shutdownNow();
        identities.keySet().forEach(name -> disconnect(identities.remove(name)));
    }

    /** Runs recovery once. Failures are logged, and the next run tries again. */
    public void recover() {
        // The decisions are read before the resources are scanned, so the scans see all of their branches.
        List<Decision> committed = new ArrayList<>();
        attempt("read " + prefix, () -> client.scan(Range.prefix(prefix), assent.client.Level.STRONG)
                .filter(entry -> entry.key().toString().startsWith(prefix + owner))
                .forEach(entry -> attempt("recover " + entry.key(), () -> {
                    Decision decision = Decision.parse(entry);
                    if (isDue(decision) && decision.committed()) {
                        committed.add(decision);
                    } else if (isDue(decision)) {
                        decision.abort(client);
                    }
                })));
        Map<String, Set<String>> unfinished = new HashMap<>();
        connectors.keySet().forEach(name -> attempt("recover " + name, () -> unfinished.put(name, recover(name))));
        for (Decision decision : committed) {
            if (decision.resources().stream()
                    .allMatch(name -> unfinished.containsKey(name) && !unfinished.get(name).contains(decision.key()))) {
                attempt("delete " + decision.key(), () -> decision.delete(client));
            }
        }
    }

    /** Finishes the branches in one resource manager, and returns the keys of those that it still lists. */
    private Set<String> recover(String name) throws Exception {
        Link link = connectors.get(name).call();
        try {
            for (BranchId id : prepared(link.resource())) {
                attempt("recover " + id + " in " + name, () -> {
                    // This read must follow the scan. An earlier one could miss the key of a new transaction.
                    Optional<Decision> decision = client.get(keyOf(id)).map(Decision::parse);
                    if (decision.isEmpty() || decision.get().committed() && isDue(decision.get())) {
                        LOG.log(Level.INFO, "recovery of " + id + " in " + name + ": "
                                + new ResourceBranch(name, link.resource(), id).finish(decision.isPresent()));
                    }
                });
            }
            return prepared(link.resource()).stream().map(this::keyOf).collect(Collectors.toSet());
        } finally {
            disconnect(link);
        }
    }

    private List<BranchId> prepared(XAResource resource) throws XAException {
        return BranchId.prepared(resource).stream().filter(id -> id.global().startsWith(owner)).toList();
    }

    /** Returns whether the delay has passed, after which recovery may finish the transaction. */
    boolean isDue(Decision decision) {
        return System.currentTimeMillis() - decision.createdMillis() >= delay.toMillis();
    }

    BranchId branchId(UUID transaction, int number) {
        return new BranchId(owner + compact(transaction), Integer.toString(number));
    }

    Decision decision(UUID transaction, List<String> resources) {
        return new Decision(keyOf(branchId(transaction, 0)), false, System.currentTimeMillis(), resources);
    }

    private String keyOf(BranchId id) {
        return prefix + id.global();
    }

    /** Finds the registered resource manager of an XAResource. If no open connection matches, it reconnects. */
    Optional<String> nameOf(XAResource resource) {
        for (boolean reconnect : new boolean[] {false, true}) {
            for (String name : connectors.keySet()) {
                try {
                    Link link = reconnect ? connectors.get(name).call() : identities.get(name);
                    if (link == null) {
                        continue;
                    }
                    try {
                        if (resource.isSameRM(link.resource())) {
                            return Optional.of(name);
                        }
                    } finally {
                        if (reconnect) {
                            disconnect(identities.put(name, link));
                        }
                    }
                } catch (Exception e) {
                    LOG.log(reconnect ? Level.WARNING : Level.DEBUG, "cannot compare a resource with " + name, e);
                }
            }
        }
        return Optional.empty();
    }

    private static String compact(UUID id) {
        return id.toString().replace("-", "");
    }

    private static void disconnect(Link link) {
        if (link != null) {
            attempt("close a connection", link.connection()::close);
        }
    }

    interface Step {
        void run() throws Exception;
    }

    static void attempt(String purpose, Step step) {
        try {
            step.run();
        } catch (Exception | Error e) {
            // An Error from a driver would otherwise end the periodic runs without any message.
            LOG.log(Level.WARNING, "cannot " + purpose, e);
        }
    }
}
