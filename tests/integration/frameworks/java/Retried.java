import assent.client.AssentClient;
import assent.jta.AlreadyCommittedException;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.Status;
import jakarta.transaction.Synchronization;
import jakarta.transaction.SystemException;
import java.time.Duration;
import java.util.concurrent.Callable;

/** One call of the retry function, for the adapter's line "retry". */
final class Retried implements Synchronization {
    private int runs;
    private int hooks;

    static String run(String[] fields) {
        Duration timeout = Duration.ofMillis(Long.parseLong(fields[2]));
        Bank bank = new Bank(AssentClient.builder(fields[1]).timeout(timeout).build(), Duration.ofSeconds(3));
        if (Adapter.otherLedger != null) {
            bank.sources.put("ledger", bank.manager.dataSource("ledger", Adapter.otherLedger));
        }
        Retried call = new Retried();
        Callable<Integer> work = () -> call.work(bank, fields[3], fields[4], fields[5], fields[6]);
        try {
            int run = fields[3].matches("[-+].*") ? bank.manager.retry(work) : bank.manager.retry(fields[3], work);
            return "committed " + run + " " + call.hooks;
        } catch (Exception e) {
            String word = e instanceof AlreadyCommittedException ? "reused"
                    : e instanceof HeuristicMixedException ? "mixed" : e instanceof SystemException ? "unknown" : "failed";
            return word + " " + call.runs + " " + call.hooks + " " + e + " " + e.getCause();
        }
    }

    private int work(Bank bank, String id, String row, String firstIn, String first) throws Exception {
        runs++;
        if (id.startsWith("+")) {
            bank.manager.setTransactionId(id.substring(1));
        }
        bank.manager.registerInterposedSynchronization(this);
        for (String name : Bank.POOLS.keySet()) {
            bank.sql(name, "INSERT INTO trial VALUES ('" + row + "-" + runs + "')");
        }
        if ((runs == 1 || first.startsWith("/* always */")) && !firstIn.equals("-")) {
            bank.sql(firstIn, first);
        }
        return runs;
    }

    @Override
    public void beforeCompletion() {
    }

    @Override
    public void afterCompletion(int status) {
        hooks += status == Status.STATUS_COMMITTED ? 1 : 0;
    }
}
