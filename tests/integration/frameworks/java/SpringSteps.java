import assent.jta.AssentTransactionManager;
import bank.Application;
import bank.Transfers;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.transaction.Status;
import jakarta.transaction.Transaction;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.transaction.HeuristicCompletionException;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Disturbs the example's transfer at every step, between PostgreSQL and a second database. Each transfer has an
 * account of its own in both, named KIND-DATABASE-NUMBER, whose balance differs from 100 if it has committed.
 */
final class SpringSteps {
    private static final class Transfer {
        String account;
        Steps.Attempt attempt;
        volatile Transaction transaction;
        /** Completes with the exception of the method, or with null. */
        final CompletableFuture<Throwable> failure = new CompletableFuture<>();
    }

    private static final int ACCOUNT_BATCH = 60;

    private final String second;
    private final Steps steps = new Steps();
    private final List<HikariDataSource> pools = new ArrayList<>();
    private final ThreadLocal<Transfer> running = new ThreadLocal<>();
    private final ConfigurableApplicationContext context;
    private final AssentTransactionManager manager;
    private final Consumer<String> plain;

    SpringSteps(String second, String[] options) throws Exception {
        this.second = second;
        BeanPostProcessor observer = new BeanPostProcessor() {
            @Override
            public Object postProcessAfterInitialization(Object bean, String name) {
                return bean instanceof HikariDataSource pool && pools.add(pool) ? steps.observe(name, pool) : bean;
            }
        };
        context = new SpringApplicationBuilder(Application.class)
                .initializers(application -> application.getBeanFactory().addBeanPostProcessor(observer))
                .run(SpringChecks.with(options, "--assent.url=" + steps.relay.url,
                        "--assent.branch-timeout=" + Relay.SHORT_FOR_PARTICIPANTS,
                        "--shop.jdbc-url=" + Bank.POOLS.get(second).getJdbcUrl(),
                        "--assent.data-sources.shopDataSource=" + second));
        manager = context.getBean(AssentTransactionManager.class);
        plain = account -> context.getBean(Transfers.class).transfer(account, account, 1);
        context.getBean(JtaTransactionManager.class).addListener(new TransactionExecutionListener() {
            @Override
            public void afterBegin(TransactionExecution execution, Throwable error) {
                running.get().transaction = manager.getTransaction();
            }
        });
    }

    /** Injects the faults. The result checks the outcomes, so that the caller waits only once for branch timeouts. */
    Runnable exceptionsAndTimeouts() throws Exception {
        List<Transfer> thrown = atEveryStep("thrown", 0, plain, "", () -> {
            throw new SQLException("injected");
        });
        CountDownLatch resume = new CountDownLatch(1);
        List<Transfer> late = atEveryStep("late", 1, plain, "", resume::await);
        List<Transfer> expired = new ArrayList<>();
        for (Transfer transfer : late) {
            Checks.eventually(() -> transfer.transaction.getStatus() != Status.STATUS_ACTIVE
                    && transfer.transaction.getStatus() != Status.STATUS_PREPARING);
            if (transfer.transaction.getStatus() == Status.STATUS_MARKED_ROLLBACK) {
                expired.add(transfer);
            }
        }
        resume.countDown();
        return () -> {
            Checks.check("Spring, " + second + ": after an exception at any step, the reported outcome is true",
                    () -> expectReportedOutcomes("thrown", thrown));
            Checks.check("Spring, " + second + ": a timeout at any step before the decision rolls back", () -> {
                expectReportedOutcomes("late", late);
                Checks.equal(expired.stream().map(each -> each.failure.join() != null).distinct().toList(),
                        List.of(true));
            });
        };
    }

    /** Halts a transfer at every step. The caller then has the JVM killed. */
    void halt() {
        Checks.check("Spring, " + second + ": a transfer halts at every step", () -> halt("halted", plain, ""));
    }

    /** Halts a transfer that also sends a message, at the steps around which the broker's branch changes its state. */
    void haltWithMessages() {
        Checks.check("Spring, " + second + ": a transfer with a message halts around each commit request", () -> {
            halt("message", account -> context.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
                plain.accept(account);
                context.getBean(JmsTemplate.class).convertAndSend("items", account);
            }), " PUT ");
        });
    }

    /** On a slow machine a branch can expire, so this repeats until one of the halted transfers has committed. */
    private void halt(String kind, Consumer<String> method, String filter) throws Exception {
        for (int round = 0;; round++) {
            String name = kind + round;
            List<Transfer> transfers = atEveryStep(name, 0, method, filter, new CountDownLatch(1)::await);
            Set<String> committed = committed("ledger", name, "");
            if (transfers.stream().anyMatch(each -> !each.failure.isDone() && committed.contains(each.account))) {
                return;
            }
        }
    }

    /**
     * Starts transfers until one commits without meeting a new step whose name contains the filter. The transaction
     * timeout is in seconds, and 0 selects the default.
     */
    private List<Transfer> atEveryStep(String kind, int timeout, Consumer<String> method, String filter,
            Checks.Body fault) throws Exception {
        Set<String> covered = ConcurrentHashMap.newKeySet();
        List<Transfer> transfers = new ArrayList<>();
        for (int failures = 0; failures < 8;) {
            Transfer transfer = new Transfer();
            transfer.account = newAccount(kind, transfers.size());
            transfer.attempt = new Steps.Attempt(step -> step.contains(filter) && !covered.contains(step), fault);
            transfers.add(transfer);
            start(transfer, timeout << failures, method);
            String step = transfer.attempt.reached.join();
            if (step == null && transfer.failure.join() == null) {
                System.err.println(kind + " in " + second + ": " + covered.size() + " steps");
                // If the hooks saw nothing, the loop would end at once.
                Checks.equal(covered.toString().contains("after PUT")
                        && (!filter.isEmpty() || covered.toString().contains("ledgerDataSource executeUpdate")), true);
                return transfers;
            } else if (step == null) {
                failures++; // A timeout has ended too early, because the machine is slow.
            } else {
                covered.add(step);
                if (kind.equals("thrown")) {
                    transfer.failure.join();
                }
            }
        }
        throw new AssertionError("transfers fail without a fault", transfers.get(transfers.size() - 1).failure.join());
    }

    private void start(Transfer transfer, int timeout, Consumer<String> method) {
        steps.current = transfer.attempt;
        new Thread(() -> {
            running.set(transfer);
            try {
                manager.setTransactionTimeout(timeout);
                method.accept(transfer.account);
                transfer.failure.complete(null);
            } catch (Exception | Error e) {
                transfer.failure.complete(e);
            }
            transfer.attempt.reached.complete(null);
        }).start();
    }

    private String newAccount(String kind, int number) throws SQLException {
        String prefix = kind + "-" + second + "-";
        if (number % ACCOUNT_BATCH == 0) {
            String rows = IntStream.range(number, number + ACCOUNT_BATCH).mapToObj(i -> "('" + prefix + i + "', 100)")
                    .collect(Collectors.joining(", "));
            for (String database : List.of("ledger", second)) {
                Bank.execute(Bank.POOLS.get(database), "INSERT INTO account VALUES " + rows);
            }
        }
        return prefix + number;
    }

    private void expectReportedOutcomes(String kind, List<Transfer> transfers) throws Exception {
        Set<String> reported = new TreeSet<>();
        for (Transfer transfer : transfers) {
            Throwable failure = transfer.failure.join();
            if (failure == null) {
                reported.add(transfer.account);
            } else if (failure instanceof HeuristicCompletionException
                    || failure instanceof TransactionSystemException) {
                throw new AssertionError("no clear outcome at " + transfer.attempt.reached.join(), failure);
            }
        }
        Checks.equal(reported.size() < transfers.size(), true);
        Checks.eventually(() -> Bank.prepared().isEmpty()
                && pools.stream().allMatch(pool -> pool.getHikariPoolMXBean().getActiveConnections() == 0));
        for (String database : List.of("ledger", second)) {
            Checks.equal(committed(database, kind, " FOR UPDATE"), reported);
        }
    }

    private Set<String> committed(String database, String kind, String lock) throws SQLException {
        return new TreeSet<>(Bank.query(database,
                "SELECT name FROM account WHERE name LIKE '" + kind + "-" + second + "-%' AND balance <> 100" + lock));
    }
}
