import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import javax.sql.DataSource;

/**
 * Discovers the steps of a transaction, which are the moments before and after each JDBC call and HTTP request.
 * A step is identified by its call and by the number of such calls before it, so the calls may come in any order.
 */
final class Steps {
    /** One transaction. It runs its fault at the first step that no earlier attempt has covered. */
    static final class Attempt {
        /** Completes with the step of the fault, or with null if the transaction has ended without one. */
        final CompletableFuture<String> reached = new CompletableFuture<>();
        private final Map<String, Integer> counts = new HashMap<>();
        private final Predicate<String> isNew;
        private final Checks.Body fault;

        Attempt(Predicate<String> isNew, Checks.Body fault) {
            this.isNew = isNew;
            this.fault = fault;
        }

        private void at(String call) throws Exception {
            synchronized (this) {
                String step = call + " #" + counts.merge(call, 1, Integer::sum);
                if (!isNew.test(step) || !reached.complete(step)) {
                    return;
                }
            }
            fault.run();
        }
    }

    private static final String JDBC_CALLS = "getConnection|execute.*|setAutoCommit|commit|rollback";

    /** New connections and requests belong to this attempt. */
    volatile Attempt current;
    final Relay relay;

    Steps() throws Exception {
        relay = new Relay(Bank.GATEWAY);
        relay.hook = (step, path) -> {
            at(current, step + " " + path.replaceAll("(?<=/txn)/.*|\\?.*", ""));
            return 0;
        };
    }

    DataSource observe(String name, DataSource pool) {
        return (DataSource) observe(name, DataSource.class, pool, null);
    }

    private Object observe(String name, Class<?> type, Object target, Attempt owner) {
        return Proxy.newProxyInstance(Steps.class.getClassLoader(), new Class<?>[] {type}, (self, method, args) -> {
            String call = method.getName();
            if (call.equals("equals")) {
                return self == args[0];
            }
            Attempt attempt = type == DataSource.class ? current : owner;
            boolean isStep = call.matches(JDBC_CALLS) || call.equals("close") && type == Connection.class;
            at(isStep ? attempt : null, "before " + name + " " + call);
            Object result;
            try {
                result = method.invoke(target, args);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
            try {
                at(isStep ? attempt : null, "after " + name + " " + call);
            } catch (SQLException e) {
                if (type == DataSource.class) {
                    ((Connection) result).close(); // The caller never receives it.
                }
                throw e;
            }
            Class<?> returned = method.getReturnType();
            boolean runsSql = returned == Connection.class || Statement.class.isAssignableFrom(returned);
            return runsSql ? observe(name, returned, result, attempt) : result;
        });
    }

    private static void at(Attempt attempt, String call) throws Exception {
        if (attempt != null) {
            attempt.at(call);
        }
    }
}
