import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import jakarta.transaction.Transaction;
import jakarta.transaction.TransactionManager;
import jakarta.transaction.TransactionSynchronizationRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import javax.transaction.xa.XAResource;

/** Runs the script of one case through the standard interfaces, and records what an application would observe. */
final class XaRun {
    /** This result means that the timeout ended before the script began to wait for it. */
    static final String TOO_SLOW = "expire:false";

    /** Reports a timeout that the manager does not show in the status. */
    Predicate<Transaction> hiddenTimeout = any -> false;
    final FakeResource a = new FakeResource();
    final FakeResource b = new FakeResource();
    private final List<String> results = new ArrayList<>();
    private final List<String> callbacks = new CopyOnWriteArrayList<>();
    private TransactionManager manager;
    private TransactionSynchronizationRegistry registry;
    private Transaction transaction;
    private final int timeout;

    /** The timeout is in seconds, and applies only to a script that waits for it. */
    XaRun(int timeout) {
        this.timeout = timeout;
    }

    /** A script consists of words. The word `a.prepare=XAER_RMERR` arms an error, and the others are in `step`. */
    Map<String, String> run(TransactionManager manager, TransactionSynchronizationRegistry registry, String script)
            throws Exception {
        this.manager = manager;
        this.registry = registry;
        manager.setTransactionTimeout(script.contains("expire") ? timeout : 280);
        manager.begin();
        transaction = manager.getTransaction();
        for (String word : ("observe " + script).split(" ")) {
            String[] parts = word.split("[.=]");
            FakeResource resource = parts[0].equals("b") ? b : a;
            try {
                if (parts.length == 3) {
                    resource.errors.put(parts[1], parts[2]);
                } else if (!step(parts[parts.length - 1], resource)) {
                    results.add(word + ":false");
                }
            } catch (Exception | LinkageError e) {
                results.add(word + ":" + standardName(e.getClass()));
            }
        }
        if (manager.suspend() != null) {
            results.add("still-associated");
        }
        return Map.of("result", results.isEmpty() ? "ok" : String.join(" ", results),
                "callbacks", String.join(" ", callbacks), "a", a.trace(), "b", b.trace());
    }

    private boolean step(String name, FakeResource resource) throws Exception {
        switch (name) {
            case "enlist" -> {
                return transaction.enlistResource(resource);
            }
            case "delist", "delistSuspend", "delistFail" -> {
                return transaction.delistResource(resource, name.equals("delist") ? XAResource.TMSUCCESS
                        : name.equals("delistFail") ? XAResource.TMFAIL : XAResource.TMSUSPEND);
            }
            case "sameManager" -> b.identity = a;
            case "begin" -> manager.begin();
            case "commit" -> manager.commit();
            case "rollback" -> manager.rollback();
            case "rollbackOnly" -> manager.setRollbackOnly();
            case "suspend" -> manager.suspend();
            case "resume" -> manager.resume(transaction);
            case "expire" -> {
                return expire();
            }
            case "observe" -> transaction.registerSynchronization(synchronization("", ""));
            case "interposed" -> registry.registerInterposedSynchronization(synchronization("interposed-", ""));
            case "sync", "beforeThrows", "beforeMarks", "beforeEnlists", "afterThrows" ->
                    transaction.registerSynchronization(synchronization("second-", name));
            default -> throw new AssertionError("unknown step " + name);
        }
        return true;
    }

    /** A manager may roll back in the background, and then the status is not final until that has ended. */
    private boolean expire() throws Exception {
        if (transaction.getStatus() != Status.STATUS_ACTIVE || hiddenTimeout.test(transaction)) {
            return false;
        }
        Checks.eventually(() -> transaction.getStatus() == Status.STATUS_MARKED_ROLLBACK
                || transaction.getStatus() == Status.STATUS_ROLLEDBACK && !callbacks.isEmpty()
                || hiddenTimeout.test(transaction));
        return true;
    }

    private Synchronization synchronization(String label, String behaviour) {
        return new Synchronization() {
            @Override
            public void beforeCompletion() {
                callbacks.add(label + "before");
                try {
                    switch (behaviour) {
                        case "beforeThrows" -> throw new IllegalArgumentException("injected");
                        case "beforeMarks" -> manager.setRollbackOnly();
                        case "beforeEnlists" -> transaction.enlistResource(b);
                        default -> { }
                    }
                } catch (Exception e) {
                    throw new IllegalStateException(e);
                }
            }

            @Override
            public void afterCompletion(int status) {
                callbacks.add(label + switch (status) {
                    case Status.STATUS_COMMITTED -> "COMMITTED";
                    case Status.STATUS_ROLLEDBACK -> "ROLLEDBACK";
                    case Status.STATUS_UNKNOWN -> "UNKNOWN";
                    default -> "STATUS" + status;
                });
                if (behaviour.equals("afterThrows")) {
                    throw new IllegalStateException("injected");
                }
            }
        };
    }

    private static String standardName(Class<?> type) {
        return type.getName().matches("(java|javax|jakarta)\\..*") ? type.getSimpleName()
                : standardName(type.getSuperclass());
    }
}
