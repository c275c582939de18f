package assent.jta;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * A connection in a transaction that allows local transactions. Its first use decides where it leads. If the caller
 * first sets the auto-commit mode, it manages a transaction itself, and gets a separate connection from the pool.
 * After any other use, or if the framework holds it, the connection leads to the branch.
 */
final class DirectConnection implements InvocationHandler {
    private static final Pattern QUERY = Pattern.compile("(?i)\\s*SELECT\\b");
    /** These calls are not a use. A library such as jOOQ saves the settings before it begins its own transaction. */
    private static final Set<String> QUESTIONS =
            Set.of("isWrapperFor", "isClosed", "isReadOnly", "getTransactionIsolation");

    final Connection proxy = (Connection) wrap(Connection.class, this);
    private final DatabaseBranch branch;
    private final Connection handle;
    /** This is null until the first use. */
    private Connection target;
    private boolean heldByFramework;
    private boolean reportedAutoCommit;
    private boolean isAmbiguous;
    private boolean mayWrite;
    private boolean hasUncommittedWrites;

    DirectConnection(DatabaseBranch branch, Connection handle) {
        this.branch = branch;
        this.handle = handle;
    }

    private static Object wrap(Class<?> type, InvocationHandler calls) {
        return Proxy.newProxyInstance(DirectConnection.class.getClassLoader(), new Class<?>[] {type}, calls);
    }

    @Override
    public Object invoke(Object self, Method method, Object[] arguments) throws SQLException {
        String name = method.getName();
        heldByFramework |= name.equals("unwrap") && arguments[0] == AssentDataSource.class;
        if (name.equals("equals")) {
            return self == arguments[0] || handle == arguments[0];
        } else if (name.equals("close") && heldByFramework && target == handle) {
            return null; // Hibernate closes it after each statement, but a library may keep it for the transaction.
        } else if (method.getDeclaringClass() == Object.class) {
            return Handle.call(handle, method, arguments);
        } else if (target == null && name.equals("getAutoCommit") && !isClaimed()) {
            reportedAutoCommit = true;
            return true;
        } else if (target == null && name.equals("setAutoCommit") && expectsOwnTransaction(arguments[0]) && !isClaimed()) {
            target = branch.source.pool.getConnection();
            branch.transaction.separateConnections.add(this);
        } else if (target == null && Statement.class.isAssignableFrom(method.getReturnType())) {
            // Under JTA the caller expects the branch. Under a manager for one database, it expects auto-commit.
            isAmbiguous = reportedAutoCommit && branch.transaction.onePhase && !isClaimed();
            target = handle;
        } else if (target == null && !QUESTIONS.contains(name)
                && (!reportedAutoCommit || name.equals("unwrap") || name.equals("close"))) {
            target = handle;
        }
        return target == null || target == handle && !isAmbiguous ? Handle.callDirectly(handle, method, arguments)
                : watch(target, method, arguments);
    }

    /** Under JTA, turning auto-commit off without asking first is a customary call that has no effect. */
    private boolean expectsOwnTransaction(Object autoCommit) {
        return branch.transaction.onePhase || reportedAutoCommit || autoCommit.equals(true);
    }

    private boolean isClaimed() throws SQLException {
        return !branch.transaction.localTransactions.claimConnections() || target != null;
    }

    private SQLException refuseWrite() {
        SQLException refusal = new SQLException("it is unclear whether this connection to " + branch.source.database
                + " should commit by itself or with the transaction; first call setAutoCommit, or obtain it through"
                + " the framework, such as Spring's TransactionAwareDataSourceProxy", "25000");
        branch.transaction.markForRollback(refusal);
        return refusal;
    }

    /** Forwards a call to the connection or to one of its statements, and keeps track of writes. */
    private Object watch(Object receiver, Method method, Object[] arguments) throws SQLException {
        String name = method.getName();
        Object first = arguments == null ? null : arguments[0];
        mayWrite |= Handle.TAKES_SQL.contains(name) && first instanceof String sql && !QUERY.matcher(sql).lookingAt();
        if (isAmbiguous && mayWrite && (Handle.TAKES_SQL.contains(name) || name.startsWith("execute"))) {
            throw refuseWrite();
        }
        if (name.equals("commit") || name.equals("rollback") && first == null
                || name.equals("setAutoCommit") && first.equals(true)) {
            hasUncommittedWrites = false;
        }
        Object result = name.equals("getConnection") ? proxy : Handle.call(receiver, method, arguments);
        hasUncommittedWrites |= mayWrite && name.startsWith("execute") && !target.getAutoCommit();
        return !(result instanceof Statement) || receiver != target || name.equals("unwrap") ? result
                : wrap(method.getReturnType(), (self, called, values) ->
                        called.getName().equals("equals") ? self == values[0] : watch(result, called, values));
    }

    /** A caller that has neither committed nor rolled back may expect the transaction to commit its writes. */
    void requireFinished() throws SQLException {
        if (hasUncommittedWrites) {
            throw new SQLException("a connection to " + branch.source.database + " has begun a transaction of its own"
                    + " with setAutoCommit(false), and has not ended it; commit it, or remove that call", "25000");
        }
    }
}
