import assent.client.AssentClient;
import assent.client.Level;
import assent.client.Operations;
import assent.client.Range;
import assent.jta.AssentTransactionManager;
import assent.jta.XaRecovery;
import jakarta.transaction.RollbackException;
import jakarta.transaction.SystemException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/** Tests how the decision in Assent and recovery affect XAResources. XaSuite tests the errors of resources. */
final class XaChecks {
    private final FakeResource a = new FakeResource();
    private final FakeResource b = new FakeResource();
    private final String prefix = "dc1/fake/" + Bank.newId() + "/";
    private final AssentTransactionManager manager;

    private XaChecks(AssentClient client) throws Exception {
        this(client, Duration.ofMillis(1));
    }

    /** Begins a transaction with both resources. */
    private XaChecks(AssentClient client, Duration delay) throws Exception {
        manager = new AssentTransactionManager(client, Bank.PATIENT, Bank.PATIENT);
        manager.setRecovery(register(new XaRecovery(client, prefix, delay), Map.of("a", a, "b", b)));
        manager.begin();
        manager.getTransaction().enlistResource(a);
        manager.getTransaction().enlistResource(b);
    }

    static XaRecovery recovery(AssentClient client, String prefix, Map<String, FakeResource> fakes) {
        return register(new XaRecovery(client, prefix, Duration.ofMillis(1)), fakes);
    }

    private static XaRecovery register(XaRecovery recovery, Map<String, FakeResource> fakes) {
        fakes.forEach((name, fake) -> recovery.register(name, () -> new XaRecovery.Link(fake, () -> { })));
        return recovery;
    }

    private long decisions() {
        return Bank.CLIENT.scan(Range.prefix(prefix), Level.STRONG).count();
    }

    /** Recovers as another process would, until nothing is left. */
    private void recover() throws Exception {
        Checks.eventually(() -> {
            recovery(Bank.CLIENT, prefix, Map.of("a", a, "b", b)).recover();
            return decisions() == 0 && !a.hasUnfinishedBranch() && !b.hasUnfinishedBranch();
        });
    }

    private void expectCalls(String ofA, String ofB) {
        Checks.equal(a.trace() + ", " + b.trace(),
                "start end " + ofA + ", start end " + ofB);
    }

    public static void main(String[] args) throws Exception {
        Checks.check("XA: a failed check rolls the resources back", () -> {
            XaChecks test = new XaChecks(Bank.CLIENT);
            test.manager.operations().checkExists("dc1/none", true);
            Checks.fails(RollbackException.class, "CHECK_FAILED", test.manager::commit);
            test.expectCalls("prepare rollback", "prepare rollback");
            Checks.equal(test.decisions(), 0L);
        });
        Checks.check("XA: a branch that commit does not find, but recover lists, is committed later", () -> {
            XaChecks test = new XaChecks(Bank.CLIENT, Duration.ofHours(1));
            test.a.errors.put("commit", "XAER_NOTA");
            test.a.keepsUnknownBranches = true;
            test.a.scansInBatches = true;
            test.manager.commit();
            test.recover();
            test.expectCalls("prepare commit commit", "prepare commit");
        });
        Checks.check("XA: any server of a cluster can be enlisted, and so can a resource that is named", () -> {
            FakeResource[] servers = {new FakeResource(), new FakeResource(), new FakeResource()};
            FakeResource unrecognized = new FakeResource();
            int[] connections = {0};
            XaRecovery recovery = new XaRecovery(Bank.CLIENT, "dc1/fake/" + Bank.newId() + "/", Duration.ofHours(1))
                    .register("cluster", () -> new XaRecovery.Link(servers[connections[0]++ % 3], () -> { }));
            AssentTransactionManager manager = new AssentTransactionManager(Bank.CLIENT, Bank.PATIENT, Bank.PATIENT);
            manager.setRecovery(recovery);
            manager.begin();
            manager.getTransaction().enlistResource(servers[2]);
            manager.getTransaction().enlistResource(servers[1]);
            manager.getTransaction().enlistResource(recovery.named("cluster", unrecognized));
            manager.commit();
            Checks.equal(servers[2].committed && servers[1].committed && unrecognized.committed, true);
        });
        recoveryChecks(new Relay(Bank.GATEWAY));
        proofChecks(new Relay(Bank.GATEWAY));
        System.exit(0);
    }

    /** Commits under an id, which may be null. The calls to the resources are lost. */
    private static XaChecks unfinished(String id) throws Exception {
        XaChecks test = new XaChecks(Bank.CLIENT);
        test.a.errors.put("commit", "XAER_RMFAIL");
        test.b.errors.put("commit", "XAER_RMFAIL");
        if (id != null) {
            test.manager.setTransactionId(id);
        }
        test.manager.commit();
        Thread.sleep(2);
        return test;
    }

    /** Replaces the decision, or deletes it if the value is empty. */
    private void replaceDecision(String value) {
        String key = Bank.CLIENT.scan(Range.prefix(prefix), Level.STRONG).findAny().orElseThrow().key().toString();
        Bank.CLIENT.commit(value.isEmpty() ? new Operations().delete(key) : new Operations().put(key, value));
    }

    private void recoverAfterLoss(Relay relay, long toMillis) {
        relay.hook = (step, path) -> path.startsWith("/v1/losses") ? 200 : 0;
        relay.body = "{'losses': [{'cause': 'restore', 'prefix': '', 'from_ms': 1, 'to_ms': %d}]}".replace('\'', '"')
                .formatted(toMillis);
        recovery(AssentClient.builder(relay.url).build(), prefix, Map.of("a", a, "b", b)).recover();
    }

    private static void proofChecks(Relay relay) {
        Checks.check("XA: a scan of another server in a cluster does not delete the decision", () -> {
            XaChecks test = unfinished(null);
            recovery(Bank.CLIENT, test.prefix, Map.of("a", test.a, "b", new FakeResource())).recover();
            test.recover();
            test.expectCalls("prepare commit commit", "prepare commit commit");
        });
        Checks.check("XA: a decision that cannot be confirmed expires", () -> {
            XaChecks test = unfinished(null);
            test.replaceDecision("committed 1 a:0,b:1,b:2");
            test.recover();
            test.expectCalls("prepare commit commit", "prepare commit commit");
        });
        for (String left : new String[] {"", "preparing 1 a:0,b:1"}) {
            Checks.check("XA: only an earlier loss allows a rollback, if the key is '" + left + "'", () -> {
                long before = System.currentTimeMillis() - 1;
                XaChecks test = unfinished(Bank.newId());
                test.replaceDecision(left);
                test.recoverAfterLoss(relay, System.currentTimeMillis());
                test.expectCalls("prepare commit", "prepare commit");
                test.recoverAfterLoss(relay, before);
                test.expectCalls("prepare commit rollback", "prepare commit rollback");
            });
        }
        Checks.check("XA: without a key, recovery rolls back a branch of 0.6.0, but not one of another cluster", () -> {
            XaChecks test = unfinished(Bank.newId());
            Xid own = test.a.recover(XAResource.TMSTARTRSCAN)[0];
            test.replaceDecision("");
            FakeResource shared = new FakeResource();
            for (String qualifier : List.of("0", "0@0123456789abcdef")) {
                Xid id = new FakeResource.ForeignId(own.getFormatId(), own.getGlobalTransactionId(), qualifier.getBytes());
                shared.start(id, XAResource.TMNOFLAGS);
                shared.end(id, XAResource.TMSUCCESS);
                shared.prepare(id);
            }
            recovery(Bank.CLIENT, test.prefix, Map.of("a", shared)).recover();
            Checks.equal(Stream.of(shared.recover(XAResource.TMSTARTRSCAN)).map(id -> new String(id.getBranchQualifier()))
                    .toList(), List.of("0@0123456789abcdef"));
            String cluster = Bank.CLIENT.newBranch("ledger", Bank.PATIENT).name().split("-")[1];
            Checks.equal(new String(own.getBranchQualifier()), "0@" + cluster);
        });
        Checks.check("XA: recovery commits a decided branch of 0.6.0", () -> {
            XaChecks test = unfinished(null);
            Xid own = test.a.recover(XAResource.TMSTARTRSCAN)[0];
            test.replaceDecision("committed " + System.currentTimeMillis() + " a:0");
            FakeResource stored = new FakeResource();
            Xid id = new FakeResource.ForeignId(own.getFormatId(), own.getGlobalTransactionId(), "0".getBytes());
            stored.start(id, XAResource.TMNOFLAGS);
            stored.end(id, XAResource.TMSUCCESS);
            stored.prepare(id);
            Checks.eventually(() -> {
                recovery(Bank.CLIENT, test.prefix, Map.of("a", stored)).recover();
                return test.decisions() == 0;
            });
            Checks.equal(stored.committed, true);
        });
        Checks.check("XA: the outcome of the id replaces a lost decision", () -> {
            XaChecks test = unfinished(null);
            test.replaceDecision("");
            test.recoverAfterLoss(relay, System.currentTimeMillis());
            test.expectCalls("prepare commit commit", "prepare commit commit");
        });
    }

    private static void recoveryChecks(Relay relay) {
        AssentClient relayed = AssentClient.builder(relay.url).timeout(Duration.ofMinutes(15)).build();
        Checks.check("XA: a paused process cannot commit after recovery has rolled it back", () -> {
            XaChecks test = new XaChecks(relayed);
            AtomicInteger commits = new AtomicInteger();
            relay.hook = (step, path) -> {
                if (step.equals("before PUT") && commits.incrementAndGet() == 2) {
                    test.recover();
                }
                return 0;
            };
            test.manager.operations().put("dc1/paused", "");
            Checks.fails(RollbackException.class, "CHECK_FAILED", test.manager::commit);
            Checks.equal(Bank.CLIENT.get("dc1/paused").isPresent() || test.a.calls.contains("commit"), false);
        });
        Checks.check("XA: a commit succeeds if recovery has already committed the branches", () -> {
            XaChecks test = new XaChecks(relayed);
            AtomicInteger commits = new AtomicInteger();
            relay.hook = (step, path) -> {
                if (step.equals("after PUT") && commits.incrementAndGet() == 2) {
                    test.recover();
                }
                return 0;
            };
            test.manager.commit();
            test.expectCalls("prepare commit commit", "prepare commit commit");
        });
        Checks.check("XA: after an unknown outcome, the decision stays until every resource has finished", () -> {
            Relay own = new Relay(Bank.GATEWAY); // Earlier managers may still be deleting their decisions.
            XaChecks test = new XaChecks(AssentClient.builder(own.url).timeout(Bank.PATIENT).build());
            AtomicInteger steps = new AtomicInteger();
            own.hook = (step, path) -> steps.incrementAndGet() < 4 ? 0 : steps.get() == 4 ? 504 : 401;
            Checks.fails(SystemException.class, "unknown", test.manager::commit);
            // A recovery for another prefix must leave the branches alone.
            recovery(Bank.CLIENT, "dc1/fake/", Map.of("a", test.a, "b", test.b)).recover();
            test.expectCalls("prepare", "prepare");
            recovery(Bank.CLIENT, test.prefix, Map.of("a", test.a)).recover();
            test.b.errors.put("commit", "XAER_NOTA");
            test.b.keepsUnknownBranches = true;
            recovery(Bank.CLIENT, test.prefix, Map.of("a", test.a, "b", test.b)).recover();
            Checks.equal(test.decisions(), 1L);
            test.recover();
            test.expectCalls("prepare commit", "prepare commit commit");
        });
    }
}
