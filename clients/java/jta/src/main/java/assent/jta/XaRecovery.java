package assent.jta;

import static assent.jta.AssentTransactionManager.LOG;
import static java.nio.charset.StandardCharsets.UTF_8;

import assent.client.AbortedException;
import assent.client.AssentClient;
import assent.client.MixedException;
import assent.client.Range;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.UUID;
import java.util.WeakHashMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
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

    /** A committed decision with an unconfirmed branch is kept this long, and another day to allow for clock skew. */
    private static final Duration RETENTION = Duration.ofDays(7);
    /** A connector for a clustered broker reaches one server after another. This many are tried and remembered. */
    private static final int SERVERS = 16;

    final AssentClient client;
    private final String prefix;
    private final String owner;
    private final Duration delay;
    private volatile String cluster;
    private final Map<String, Callable<Link>> connectors = new ConcurrentHashMap<>();
    private final Map<String, Queue<Link>> identities = new ConcurrentHashMap<>();
    private final Map<XAResource, String> named = Collections.synchronizedMap(new WeakHashMap<>());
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

    /**
     * States that a resource belongs to a registered resource manager, and returns the resource. Use it for a driver
     * whose {@code isSameRM} does not recognize another connection to the same server.
     */
    public XAResource named(String name, XAResource resource) {
        if (!connectors.containsKey(name)) {
            throw new IllegalArgumentException("no resource manager is registered as " + name);
        }
        named.put(resource, name);
        return resource;
    }

    /** Runs {@link #recover} in the background, with a pause of the delay between the runs. */
    public XaRecovery start() {
        timer.scheduleWithFixedDelay(this::recover, 0, delay.toMillis(), TimeUnit.MILLISECONDS);
        return this;
    }

    @Override
    public void close() {
        timer.shutdownNow();
        identities.keySet().forEach(name -> identities.remove(name).forEach(XaRecovery::disconnect));
    }

    /** Runs recovery once. Failures are logged, and the next run tries again. */
    public void recover() {
        Map<String, Long> aborted = new HashMap<>();
        List<Decision> expired = new ArrayList<>();
        attempt("read " + prefix, () -> client.scan(Range.prefix(prefix), assent.client.Level.STRONG)
                .filter(entry -> entry.key().toString().startsWith(prefix + owner))
                .forEach(entry -> attempt("recover " + entry.key(), () -> {
                    Decision decision = Decision.parse(entry);
                    if (decision.committed() && isOlder(decision.createdMillis(), RETENTION.plusDays(1))) {
                        expired.add(decision);
                    } else if (!decision.committed() && isDue(decision) && decision.abort(client)) {
                        aborted.put(decision.key(), decision.createdMillis());
                    }
                })));
        Map<String, List<String>> listed = new HashMap<>();
        connectors.keySet().forEach(name -> attempt("recover " + name, () -> listed.put(name, recover(name, aborted))));
        for (Decision decision : expired) {
            if (decision.branches().stream().map(label -> listed.get(label.split(":")[0]))
                    .allMatch(keys -> keys != null && !keys.contains(decision.key()))) {
                attempt("delete " + decision.key(), () -> decision.delete(client));
            }
        }
    }

    /** Finishes the branches that one connection to a resource manager lists, and returns their keys. */
    private List<String> recover(String name, Map<String, Long> aborted) throws Exception {
        Link link = connectors.get(name).call();
        try {
            List<BranchId> ids = prepared(link.resource());
            for (BranchId id : ids) {
                ResourceBranch branch = new ResourceBranch(name, link.resource(), id);
                attempt("recover " + id + " in " + name, () -> recover(id, branch, aborted.get(keyOf(id))));
            }
            return ids.stream().map(this::keyOf).toList();
        } finally {
            disconnect(link);
        }
    }

    /** If this run has deleted the undecided key, the last argument is the time of its creation, and otherwise null. */
    private void recover(BranchId id, ResourceBranch branch, Long undecidedMillis) {
        String subject = "recovery of " + id + " in " + branch.name + ": ";
        // This read must follow the scan. An earlier one could miss the key of a new transaction.
        Decision decision = client.get(keyOf(id)).map(Decision::parse).orElse(null);
        if (decision == null && undecidedMillis == null && id.isOfOtherCluster(cluster())) {
            LOG.log(Level.DEBUG, subject + "the branch belongs to another cluster");
        } else if (decision == null) {
            Optional<String> loss = possibleLoss(id, undecidedMillis);
            String transactionId = id.transactionId(client.idPrefix());
            if (loss.isEmpty() || hasCommitted(transactionId)) {
                LOG.log(Level.INFO, subject + branch.finish(loss.isPresent()));
            } else {
                LOG.log(Level.ERROR, subject + "the branch stays prepared, because " + loss.get() + ". Check whether"
                        + " the transaction's other work has committed, and then commit or roll back the branch with"
                        + " the resource manager's own tools");
            }
        } else if (decision.committed() && isDue(decision)) {
            LOG.log(Level.INFO, subject + branch.finish(true));
            if (branch.isConfirmed()) {
                decision.confirm(client, List.of(branch.label()));
            }
        }
    }

    /** Returns the reason if the absence of a branch's decision does not prove an abort. */
    private Optional<String> possibleLoss(BranchId id, Long undecidedMillis) {
        if (undecidedMillis == null && id.beganMillis() != 0 && isOlder(id.beganMillis(), RETENTION)) {
            return Optional.of("its decision may have expired");
        }
        long began = id.beganMillis() == 0 && undecidedMillis != null ? undecidedMillis : id.beganMillis();
        return client.losses(keyOf(id)).stream().filter(loss -> began <= loss.toMillis()).findFirst()
                .map(loss -> "a " + loss.cause() + " may have discarded its decision");
    }

    private boolean hasCommitted(String transactionId) {
        try {
            return client.outcome(transactionId).isPresent();
        } catch (AbortedException | MixedException e) {
            return e instanceof MixedException;
        }
    }

    private List<BranchId> prepared(XAResource resource) throws XAException {
        return BranchId.prepared(resource).stream().filter(id -> id.global().startsWith(owner)).toList();
    }

    /** Returns whether the delay has passed, after which recovery may finish the transaction. */
    boolean isDue(Decision decision) {
        return isOlder(decision.createdMillis(), delay);
    }

    private static boolean isOlder(long thenMillis, Duration age) {
        return System.currentTimeMillis() - thenMillis >= age.toMillis();
    }

    BranchId branchId(UUID transaction, int number) {
        return new BranchId(owner + compact(transaction), number + "@" + cluster());
    }

    private String cluster() {
        if (cluster == null) {
            cluster = client.blocks().clusterId(prefix);
        }
        return cluster;
    }

    Decision decision(UUID transaction, List<String> branches) {
        return new Decision(keyOf(branchId(transaction, 0)), false, System.currentTimeMillis(), branches);
    }

    private String keyOf(BranchId id) {
        return prefix + id.global();
    }

    /** Finds the registered resource manager of an XAResource. If no open connection matches, it reconnects. */
    Optional<String> nameOf(XAResource resource) {
        return Optional.ofNullable(named.isEmpty() ? null : named.get(resource))
                .or(() -> identities.entrySet().stream()
                        .filter(known -> known.getValue().stream().anyMatch(link -> isSame(resource, link)))
                        .map(Map.Entry::getKey).findFirst())
                .or(() -> connectTo(resource));
    }

    private Optional<String> connectTo(XAResource resource) {
        List<String> reachable = new ArrayList<>(connectors.keySet());
        for (int round = 0; round < SERVERS; round++) {
            for (String name : List.copyOf(reachable)) {
                try {
                    Link link = connectors.get(name).call();
                    if (isSame(resource, link)) {
                        Queue<Link> links = identities.computeIfAbsent(name, key -> new ConcurrentLinkedQueue<>());
                        links.add(link);
                        disconnect(links.size() > SERVERS ? links.poll() : null);
                        return Optional.of(name);
                    }
                    disconnect(link);
                } catch (Exception e) {
                    LOG.log(Level.WARNING, "cannot compare a resource with " + name, e);
                    reachable.remove(name);
                }
            }
        }
        return Optional.empty();
    }

    private static boolean isSame(XAResource resource, Link link) {
        try {
            return resource.isSameRM(link.resource());
        } catch (XAException | RuntimeException e) {
            LOG.log(Level.DEBUG, "cannot compare two resources", e);
            return false;
        }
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
