import assent.client.AssentClient;
import assent.client.Operations;
import assent.client.Snapshot;
import assent.jta.AssentTransactionManager;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.Synchronization;
import jakarta.transaction.SystemException;
import jakarta.transaction.Transaction;
import java.io.PrintStream;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Scanner;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.postgresql.ds.PGSimpleDataSource;
import org.postgresql.jdbc.PgConnection;

/** The adapter for the conformance suite. ../conformance/README.md describes the protocol. */
public record Adapter(boolean isAfter) implements Synchronization {
    private static final Scanner LINES = new Scanner(System.in);
    private static final PrintStream ANSWERS = System.out;
    private static final Set<String> MODES = new HashSet<>();
    static final List<String> HEARD = new ArrayList<>();
    /** This is null unless a mode has replaced the pool of ledger. */
    static PGSimpleDataSource otherLedger;
    private static int innerRuns;
    private static Bank bank;
    private static BooleanSupplier confirmation;
    private static Operations operations;
    /** This is null until the driver "spring" is opened, which is the last one. */
    private static SpringAdapter spring;

    public static void main(String[] args) throws Exception {
        System.setOut(System.err); // Spring's libraries print notices.
        Bank.POOLS.values().forEach(pool -> pool.setMaximumPoolSize(1));
        while (LINES.hasNextLine()) {
            String[] fields = read();
            switch (fields[0]) {
                case "begin" -> HEARD.clear();
                case "open" -> open(fields[1], fields[2]);
                case "two-phase" -> bank.manager.setOnePhase(false);
                case "gateways" -> bank = new Bank(
                        AssentClient.builder(Arrays.copyOfRange(fields, 2, fields.length)).timeout(Bank.PATIENT).build(),
                        Duration.ofMillis(Long.parseLong(fields[1])));
                case "elsewhere", "locked-out" -> {
                    String url = Bank.POOLS.get("ledger").getJdbcUrl();
                    otherLedger = new PGSimpleDataSource();
                    otherLedger.setUrl(fields[0].equals("elsewhere") ? url.replace("/bank", "/postgres")
                            : url.replace("sesame", "wrong"));
                    bank.sources.put("ledger", bank.manager.dataSource("ledger", otherLedger));
                }
                case "crowded" -> {
                    for (int n = 0; n < 300; n++) {
                        bank.manager.dataSource("unused" + n, Bank.POOLS.get("shop"));
                    }
                }
                case "limited" -> bank.manager.setTransactionTimeout(1);
                default -> MODES.add(fields[0]);
            }
            String answer = switch (fields[0]) {
                case "begin" -> spring == null ? transaction() : spring.transaction();
                case "snapshot" -> spring == null ? snapshot() : spring.snapshot();
                case "retry" -> Retried.run(fields);
                case "late" -> answerOf(() -> operations.put(fields[1], ""));
                case "heard" -> HEARD.isEmpty() ? "nothing" : String.join("+", HEARD);
                default -> "ok";
            };
            if (confirmation != null && answer.equals("committed")) {
                answer += confirmation.getAsBoolean() ? " confirmed" : " unconfirmed";
            }
            confirmation = null;
            ANSWERS.println(answer.replace('\n', ' '));
        }
        System.exit(0);
    }

    private static void open(String driver, String options) throws SQLException {
        MODES.clear();
        otherLedger = null;
        if (driver.equals("spring") && spring == null) {
            Bank.POOLS.values().forEach(pool -> pool.setMaximumPoolSize(2));
            spring = new SpringAdapter(MODES);
        }
        bank = new Bank(Bank.CLIENT, Duration.ofMinutes(10));
        for (String name : Bank.POOLS.keySet()) {
            bank.sql(name, !name.equals("ledger") ? "USE bank"
                    : "SET " + options.substring(3).replace("\\", "").replace("=", "='") + "'");
        }
    }

    private static String[] read() {
        return LINES.nextLine().replace("\\n", "\n").split("\t");
    }

    private static String transaction() {
        try {
            bank.manager.begin();
            operations = bank.manager.operations();
            String end = block();
            if (end.equals("raise")) {
                bank.manager.rollback();
                return "failed";
            } else if (end.equals("hook")) {
                bank.manager.getTransaction().registerSynchronization(new Adapter(false));
            }
            bank.manager.commit();
            return "committed";
        } catch (HeuristicMixedException e) {
            return "mixed " + e;
        } catch (SystemException e) {
            // JTA allows rollback no other exception.
            return (e.getMessage().contains("a part of the transaction may have committed") ? "mixed " : "unknown ") + e;
        } catch (Exception | AssertionError e) {
            // JTA allows commit no other exception than RollbackException, whose cause is the driver's.
            boolean violates = e.getCause() instanceof SQLException cause && "23505".equals(cause.getSQLState());
            return (violates ? "failed integrity " : "failed ") + e;
        }
    }

    /** The block runs in a transaction, as the queries of Spring Data do. */
    private static String snapshot() {
        try (Snapshot snapshot = Bank.CLIENT.snapshot(bank.sources)) {
            return transaction() + " " + snapshot.timestamp();
        } catch (SQLException | RuntimeException e) {
            return "failed " + e;
        }
    }

    /** Returns the step that ends the block. */
    static String block() {
        ANSWERS.println("ok");
        while (true) {
            String[] fields = read();
            if (fields.length == 1) {
                return fields[0];
            }
            ANSWERS.println(fields[0].equals("runs") ? innerRuns
                    : answerOf(() -> step(fields[0], fields[1], fields[fields.length - 1])));
        }
    }

    private static String answerOf(Checks.Body step) {
        try {
            step.run();
            return "ok";
        } catch (Exception e) {
            return "error " + e.toString().replace('\n', ' ');
        }
    }

    private static void step(String verb, String name, String text) throws Exception {
        if (spring != null && spring.step(verb, name, text)) {
            return;
        }
        AssentTransactionManager manager = spring == null ? bank.manager : spring.manager();
        switch (verb.equals("call") ? text : verb) {
            case "put" -> manager.operations().put(name, "");
            case "label" -> manager.operations().label(name);
            case "get" -> Snapshot.current().orElseThrow().get(name).orElseThrow(SQLException::new);
            case "check" -> manager.operations().checkValue(name, "");
            case "ask" -> confirmation = manager.confirmation();
            case "id" -> manager.setTransactionId(name);
            case "after" -> manager.registerInterposedSynchronization(new Adapter(true));
            case "commit" -> bank.sources.get(name).getConnection().commit();
            case "rollback" -> bank.sources.get(name).getConnection().rollback();
            case "joined" -> join(name, text);
            case "escape" -> Bank.execute(new Bank(Bank.CLIENT, Bank.PATIENT).sources.get(name), text);
            case "inner" -> manager.retry(Bank.newId(), () -> step(name, text));
            case "txn" -> Bank.CLIENT.commit(new Operations().put(name, ""));
            case "run" -> Bank.CLIENT.run(txn -> txn.put(name, ""));
            case "independent", "independent-txn" -> {
                Transaction outer = manager.suspend();
                try {
                    if (verb.equals("independent")) {
                        manager.retry(() -> step(name, text));
                    } else {
                        step("txn", name, text);
                    }
                } finally {
                    manager.resume(outer);
                }
            }
            case "take" -> bank.sources.get(name).getConnection().close();
            case "ping" -> bank.sources.get(name).getConnection().isValid(0);
            case "bypass" -> bank.sources.get(name).getConnection().unwrap(PgConnection.class).createStatement().execute(text);
            default -> bank.sql(name, text);
        }
    }

    private static Void step(String database, String statement) throws SQLException {
        bank.sql(database, statement);
        return null;
    }

    private static void join(String name, String statement) throws SQLException {
        innerRuns = 0;
        try {
            bank.manager.retry(() -> {
                innerRuns++;
                return step(name, statement);
            });
        } catch (Exception e) {
            throw new SQLException(e);
        }
    }

    @Override
    public void beforeCompletion() {
        if (!isAfter && block().equals("raise")) {
            throw new IllegalStateException("the application's own error");
        }
    }

    @Override
    public void afterCompletion(int status) {
        if (isAfter) {
            throw new AssertionError("the application's own error");
        }
    }
}
