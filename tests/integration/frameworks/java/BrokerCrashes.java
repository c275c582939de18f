import assent.client.AssentClient;
import assent.jta.AssentTransactionManager;
import jakarta.jms.XAJMSContext;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import javax.transaction.xa.XAResource;

/** Halts a transaction over the databases and Artemis at every step that involves the broker or the decision. */
final class BrokerCrashes {
    private BrokerCrashes() {
    }

    private static void attempt(String id, Duration branchTimeout, Bank.Hook hook) throws Exception {
        Relay relay = new Relay(Bank.GATEWAY);
        relay.hook = (step, path) -> {
            if (step.endsWith("PUT")) {
                hook.at(step);
            }
            return 0;
        };
        AssentClient client = AssentClient.builder(relay.url).timeout(Duration.ofHours(1)).build();
        Bank bank = new Bank(client, branchTimeout);
        AssentTransactionManager manager = bank.manager;
        manager.setRecovery(Broker.recovery(client));
        try (XAJMSContext jms = Broker.FACTORY.createXAContext()) {
            XAResource real = jms.getXAResource();
            bank.begin(id);
            manager.getTransaction().enlistResource((XAResource) Proxy.newProxyInstance(Bank.class.getClassLoader(),
                    new Class<?>[] {XAResource.class}, (self, method, args) -> {
                        if (!method.getName().matches("end|prepare|commit")) {
                            return method.invoke(real, args);
                        }
                        hook.at("before " + method.getName());
                        Object result = method.invoke(real, args);
                        hook.at("after " + method.getName());
                        return result;
                    }));
            jms.createProducer().send(jms.createQueue("items"), id);
            manager.commit();
        }
    }

    public static void main(String[] args) throws Exception {
        List<String> steps = new CopyOnWriteArrayList<>();
        attempt("jms-whole", Bank.PATIENT, steps::add);
        Semaphore halted = new Semaphore(0);
        for (int i = 0; i <= steps.indexOf("after commit"); i++) {
            boolean decided = i >= steps.indexOf("before commit") - 1;
            String id = (decided ? "jms-decided-" : "jms-undecided-") + i;
            Bank.Hook halt = Crashes.atStep(i, () -> {
                halted.release();
                new CountDownLatch(1).await();
            });
            new Thread(() -> Checks.check(id + " halts", () -> {
                attempt(id, decided ? Bank.PATIENT : Relay.SHORT_FOR_PARTICIPANTS, halt);
                throw new AssertionError("the transaction ended");
            })).start();
            halted.acquire();
        }
        System.out.println("HALTED");
    }
}
