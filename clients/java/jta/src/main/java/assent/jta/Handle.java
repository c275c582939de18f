package assent.jta;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Array;
import java.sql.Blob;
import java.sql.Clob;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * The application's view of a connection, including its statements and result sets. It prevents work from
 * escaping the thread's transaction.
 */
final class Handle {
    private static final Pattern PLAIN_SQL = Pattern.compile("(?i)\\s*(SELECT|INSERT|UPDATE|DELETE|MERGE|WITH)\\s");
    private static final Set<String> TAKES_SQL = Set.of("prepareStatement", "prepareCall", "addBatch", "execute",
            "executeQuery", "executeUpdate", "executeLargeUpdate");
    private static final Set<String> WRITES_ROW = Set.of("insertRow", "updateRow", "deleteRow");

    final Connection proxy;
    private final AssentTransactionManager manager;
    private final DatabaseBranch branch;
    private final Connection connection;
    private final Set<Statement> statements = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    /** The branch is null for a connection that was obtained outside a transaction. */
    Handle(AssentTransactionManager manager, DatabaseBranch branch, Connection connection) {
        this.manager = manager;
        this.branch = branch;
        this.connection = connection;
        this.proxy = (Connection) wrap(Connection.class, connection, null);
    }

    private Object wrap(Class<?> type, Object target, Object parent) {
        return Proxy.newProxyInstance(Handle.class.getClassLoader(), new Class<?>[] {type}, new Calls(target, parent));
    }

    private final class Calls implements InvocationHandler {
        private final Object target;
        private final Object parent;

        Calls(Object target, Object parent) {
            this.target = target;
            this.parent = parent;
        }

        @Override
        public Object invoke(Object self, Method method, Object[] arguments) throws SQLException {
            String name = method.getName();
            Object first = arguments == null ? null : arguments[0];
            if (name.equals("equals")) {
                return self == first;
            } else if (method.getDeclaringClass() == Object.class) {
                return forward(method, arguments);
            } else if (name.equals("unwrap") && ((Class<?>) first).isInstance(self)) {
                return self;
            } else if (name.equals("getConnection")) {
                return proxy;
            } else if (name.equals("getStatement") && parent instanceof Statement) {
                return parent;
            } else if (name.startsWith("execute") || WRITES_ROW.contains(name)) {
                requireOwnTransaction();
            }
            Object result = branch == null ? forward(method, arguments) : inBranch(method, arguments, first);
            Class<?> type = method.getReturnType();
            boolean leadsToConnection = Statement.class.isAssignableFrom(type) || type == ResultSet.class
                    || type == DatabaseMetaData.class;
            boolean escapes = !leadsToConnection && (result instanceof ResultSet || result instanceof Array
                    || result instanceof Blob || result instanceof Clob);
            if (escapes && branch != null) {
                branch.watchForEnd(); // These objects of the driver use the connection directly.
            }
            return result != null && leadsToConnection ? wrap(type, result, self) : result;
        }

        private void requireOwnTransaction() throws SQLException {
            if (branch != null) {
                branch.requireUsable();
            }
            if (manager.current() != (branch == null ? null : branch.transaction)) {
                throw new SQLException("the connection was not obtained in the thread's current transaction;"
                        + " call getConnection after begin", "25000");
            }
        }

        private Object inBranch(Method method, Object[] arguments, Object first) throws SQLException {
            String name = method.getName();
            if (name.equals("close")) {
                branch.close(() -> close(method));
                return null;
            } else if (name.equals("isClosed")) {
                return closed || branch.transaction.isCompleted() || (Boolean) forward(method, null);
            } else if (closed) {
                throw new SQLException("the connection is closed", "08003");
            } else if (name.equals("cancel")) {
                branch.requireUsable();
                return forward(method, null);
            } else if (endsTransaction(name, first)) {
                SQLException refusal = new SQLException("a connection cannot commit or roll back by itself inside a"
                        + " global transaction; use the transaction manager", "2D000");
                branch.transaction.markForRollback(refusal);
                throw refusal;
            } else if (name.equals("setReadOnly")) {
                return null; // This is only a hint, and the servers cannot follow it once a branch has begun.
            } else if (needsWatch(name, first)) {
                branch.watchForEnd();
            }
            return branch.use(target instanceof Statement statement ? statement : null, () -> {
                if (name.equals("getTransactionIsolation")) {
                    return branch.isolationLevel();
                } else if (name.equals("setTransactionIsolation")) {
                    if (!first.equals(branch.isolationLevel())) {
                        throw new SQLException("the branch has already begun; set the isolation level on the pool",
                                "25001");
                    }
                    return null;
                }
                long start = System.nanoTime();
                Object result = forward(method, arguments);
                if (name.startsWith("execute")) {
                    branch.source.distance.noteStatement(start);
                }
                if (target == connection && result instanceof Statement statement) {
                    statements.add(statement);
                    branch.statements.add(statement);
                }
                return result;
            });
        }

        private boolean endsTransaction(String name, Object first) {
            return name.equals("commit") || name.equals("rollback") && first == null
                    || name.equals("setAutoCommit") && first.equals(true)
                    || TAKES_SQL.contains(name) && first instanceof String sql && branch.wouldEndWith(sql);
        }

        /** A single query or data change cannot end a transaction block, not even in a function that it calls. */
        private boolean needsWatch(String name, Object first) {
            return name.equals("unwrap") || name.equals("setSavepoint")
                    || TAKES_SQL.contains(name) && first instanceof String sql
                            && (sql.contains(";") || !PLAIN_SQL.matcher(sql).lookingAt());
        }

        /** Closing the connection closes only its statements, because the branch still needs it. */
        private Object close(Method method) throws SQLException {
            if (target != connection) {
                statements.remove(target);
                branch.statements.remove(target);
                return forward(method, null);
            }
            closed = true;
            for (Statement statement : statements) {
                branch.statements.remove(statement);
                statement.close();
            }
            return null;
        }

        private Object forward(Method method, Object[] arguments) throws SQLException {
            try {
                return method.invoke(target, arguments);
            } catch (InvocationTargetException e) {
                if (e.getCause() instanceof SQLException cause) {
                    throw cause;
                } else if (e.getCause() instanceof Error cause) {
                    throw cause;
                }
                throw (RuntimeException) e.getCause();
            } catch (IllegalAccessException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
