import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.Synchronization;
import jakarta.transaction.SystemException;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Scanner;
import org.postgresql.PGConnection;

/** The adapter for the conformance suite. ../conformance/README.md describes the protocol. */
public record Adapter(boolean isAfter) implements Synchronization {
    private static final Scanner LINES = new Scanner(System.in);
    private static final Bank BANK = new Bank(Bank.CLIENT, Duration.ofMinutes(10));

    public static void main(String[] args) throws Exception {
        Bank.POOLS.values().forEach(pool -> pool.setMaximumPoolSize(1));
        while (LINES.hasNextLine()) {
            String[] fields = read();
            if (fields[0].equals("open")) {
                BANK.sql("ledger", "SET " + fields[2].substring(3).replace("\\", "").replace("=", "='") + "'");
                System.out.println("ok");
            } else {
                System.out.println(transaction().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    private static String[] read() {
        return LINES.nextLine().replace("\\n", "\n").split("\t");
    }

    private static String transaction() {
        try {
            BANK.manager.begin();
            String end = block();
            if (end.equals("raise")) {
                BANK.manager.rollback();
                return "failed";
            } else if (end.equals("hook")) {
                BANK.manager.getTransaction().registerSynchronization(new Adapter(false));
            }
            BANK.manager.commit();
            return "committed";
        } catch (HeuristicMixedException e) {
            return "mixed " + e;
        } catch (SystemException e) {
            // JTA allows rollback no other exception.
            return (e.getMessage().contains("a part of the transaction may have committed") ? "mixed " : "unknown ") + e;
        } catch (Exception | AssertionError e) {
            return "failed " + e;
        }
    }

    /** Returns the step that ends the block. */
    private static String block() {
        System.out.println("ok");
        while (true) {
            String[] fields = read();
            if (fields.length == 1) {
                return fields[0];
            }
            try {
                step(fields[0], fields[1], fields[fields.length - 1]);
                System.out.println("ok");
            } catch (SQLException e) {
                System.out.println("error " + e.toString().replace('\n', ' '));
            }
        }
    }

    private static void step(String verb, String name, String text) throws SQLException {
        switch (verb.equals("call") ? text : verb) {
            case "put" -> BANK.manager.operations().put(name, "");
            case "check" -> BANK.manager.operations().checkValue(name, "");
            case "id" -> BANK.manager.setTransactionId(name);
            case "after" -> BANK.manager.registerInterposedSynchronization(new Adapter(true));
            case "commit" -> BANK.sources.get(name).getConnection().commit();
            case "rollback" -> BANK.sources.get(name).getConnection().rollback();
            case "ping" -> BANK.sources.get(name).getConnection().isValid(0);
            case "bypass" -> ((Connection) BANK.sources.get(name).getConnection().unwrap(PGConnection.class))
                    .createStatement().execute(text);
            default -> BANK.sql(name, text);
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
