import assent.client.Level;
import assent.client.Range;
import assent.jta.AssentTransactionManager;
import assent.jta.XaRecovery;
import com.arjuna.ats.internal.jta.transaction.arjunacore.TransactionManagerImple;
import com.arjuna.ats.internal.jta.transaction.arjunacore.TransactionSynchronizationRegistryImple;
import com.atomikos.datasource.xa.XATransactionalResource;
import com.atomikos.icatch.CompositeTransaction;
import com.atomikos.icatch.config.Configuration;
import com.atomikos.icatch.jta.TransactionSynchronizationRegistryImp;
import com.atomikos.icatch.jta.UserTransactionManager;
import jakarta.transaction.Transaction;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.logging.LogManager;
import java.util.stream.Stream;
import javax.transaction.xa.XAResource;
import org.springframework.beans.DirectFieldAccessor;

/**
 * Runs XaCases under Assent, Narayana and Atomikos. Assent must give the required outcomes, and every difference
 * from another manager must be listed in xa-differences.txt. Arguments: LOG_DIRECTORY DIFFERENCES MANUAL_PAGE
 */
final class XaSuite {
    private interface Manager {
        Map<String, String> observe(XaRun run, String script) throws Exception;
    }

    private static final ExecutorService THREADS = Executors.newFixedThreadPool(12);
    private static final List<XaCases.Case> CASES = XaCases.all();

    private XaSuite() {
    }

    private static XaRecovery recovery(String prefix, XaRun run, Duration delay) {
        return new XaRecovery(Bank.CLIENT, prefix, delay)
                .register("a", () -> new XaRecovery.Link(run.a, () -> { }))
                .register("b", () -> new XaRecovery.Link(run.b, () -> { }));
    }

    /** Also recovers as another process would, and adds the final state of the resources to the observations. */
    private static Map<String, String> underAssent(XaRun run, String script) throws Exception {
        String prefix = "dc1/suite/" + Bank.newId() + "/";
        AssentTransactionManager manager = new AssentTransactionManager(Bank.CLIENT);
        manager.setRecovery(recovery(prefix, run, Duration.ofHours(1)));
        Map<String, String> seen = new LinkedHashMap<>(run.run(manager, manager, script));
        // The manager updates the decision in the background, and a run may meet an error that is still armed.
        long end = System.nanoTime() + Bank.PATIENT.toNanos();
        while ((run.a.recover(0).length + run.b.recover(0).length > 0 || hasDecision(prefix))
                && System.nanoTime() - end < 0) {
            Thread.sleep(2);
            recovery(prefix, run, Duration.ofMillis(1)).recover();
        }
        seen.put("committed", (run.a.committed ? "a" : "") + (run.b.committed ? "b" : ""));
        List<String> faults = new ArrayList<>(run.a.violations);
        faults.addAll(run.b.violations);
        for (FakeResource resource : List.of(run.a, run.b)) {
            // If the rollback of an unprepared branch fails, the branch is left to the resource's own timeout.
            boolean abandoned = resource.hasUnfinishedBranch() && !resource.calls.contains("rollback");
            if (abandoned || resource.recover(0).length > 0) {
                faults.add("a branch is unfinished after " + resource.trace());
            }
            resource.errors.forEach((method, error) -> faults.add(method + " was never called"));
        }
        if (hasDecision(prefix)) {
            faults.add("the decision remains");
        }
        seen.put("faults", faults.toString());
        return seen;
    }

    private static boolean hasDecision(String prefix) {
        return Bank.CLIENT.scan(Range.prefix(prefix), Level.STRONG).findAny().isPresent();
    }

    private static Manager narayana(String directory) {
        System.setProperty("ObjectStoreEnvironmentBean.objectStoreDir", directory);
        System.setProperty("ObjectStoreEnvironmentBean.objectStoreSync", "false");
        System.setProperty("CoordinatorEnvironmentBean.transactionStatusManagerEnable", "false");
        System.setProperty("CoreEnvironmentBean.processImplementationClassName",
                "com.arjuna.ats.internal.arjuna.utils.UuidProcessId");
        System.setProperty("CoreEnvironmentBean.nodeIdentifier", "suite");
        TransactionManagerImple manager = new TransactionManagerImple();
        return (run, script) -> run.run(manager, new TransactionSynchronizationRegistryImple(), script);
    }

    private static Manager atomikos(String directory) throws Exception {
        Map.of("log_base_dir", directory, "tm_unique_name", "suite", "registered", "true", "max_actives", "-1",
                "oltp_retry_interval", "1", "recovery_delay", "3600000", "enable_logging", "false")
                .forEach((name, value) -> System.setProperty("com.atomikos.icatch." + name, value));
        UserTransactionManager manager = new UserTransactionManager();
        manager.init();
        return (run, script) -> {
            run.hiddenTimeout = XaSuite::hasTimedOutInAtomikos;
            for (FakeResource resource : List.of(run.a, run.b)) {
                Configuration.addResource(new XATransactionalResource(Bank.newId()) {
                    @Override
                    protected XAResource refreshXAConnection() {
                        return resource;
                    }
                });
            }
            return run.run(manager, new TransactionSynchronizationRegistryImp(), script);
        };
    }

    private static boolean hasTimedOutInAtomikos(Transaction transaction) {
        Object coordinator = ((CompositeTransaction) field(transaction, "compositeTransaction"))
                .getCompositeCoordinator();
        return (Boolean) field(coordinator, "timedout");
    }

    private static Object field(Object owner, String name) {
        return new DirectFieldAccessor(owner).getPropertyValue(name);
    }

    private static List<Map<String, String>> observe(Manager manager) throws Exception {
        List<Future<Map<String, String>>> futures = new ArrayList<>();
        CASES.forEach(test -> futures.add(THREADS.submit(() -> {
            for (int timeout = 1;; timeout *= 2) {
                Map<String, String> seen = manager.observe(new XaRun(timeout), test.script());
                if (!seen.get("result").contains(XaRun.TOO_SLOW)) {
                    return seen;
                }
            }
        })));
        List<Map<String, String>> seen = new ArrayList<>();
        for (Future<Map<String, String>> future : futures) {
            seen.add(future.get());
        }
        return seen;
    }

    public static void main(String[] args) throws Exception {
        LogManager.getLogManager().reset();
        List<Map<String, String>> assent = observe(XaSuite::underAssent);
        Map<String, List<String>> wrong = new LinkedHashMap<>();
        for (int i = 0; i < CASES.size(); i++) {
            XaCases.Case test = CASES.get(i);
            List<String> got = Stream.of("result", "callbacks", "committed", "faults").map(assent.get(i)::get).toList();
            List<String> wanted = List.of(test.result(), test.callbacks(), test.committed(), "[]");
            List<String> ofGroup = wrong.computeIfAbsent(test.group(), group -> new ArrayList<>());
            if (!got.equals(wanted)) {
                ofGroup.add("\n" + test.script() + ": " + got + " instead of " + wanted);
            }
        }
        wrong.forEach((group, list) -> Checks.check("XA: the outcomes are as required for " + group,
                () -> Checks.equal(list, List.of())));
        XaDifferences differences = new XaDifferences(Path.of(args[1]));
        for (String name : List.of("Narayana", "Atomikos")) {
            List<Map<String, String>> other = observe(name.equals("Narayana") ? narayana(args[0]) : atomikos(args[0]));
            List<String> unexplained = new ArrayList<>();
            for (int i = 0; i < CASES.size(); i++) {
                unexplained.addAll(differences.unexplained(name, CASES.get(i).script(), assent.get(i), other.get(i)));
            }
            Checks.check("XA: every difference from " + name + " in " + CASES.size() + " cases is explained",
                    () -> Checks.equal(unexplained, List.of()));
        }
        Checks.check("XA: every explained difference occurs, and has its reason in the manual", () -> {
            Checks.equal(differences.unused(), List.of());
            Checks.equal(differences.missingIn(Files.readString(Path.of(args[2]))), List.of());
        });
        System.exit(0);
    }
}
