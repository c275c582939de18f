package assent.jta;

import assent.client.Blocks;
import assent.client.Snapshot;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.math.BigDecimal;
import java.sql.Array;
import java.sql.Blob;
import java.sql.Clob;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.Date;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.sql.Timestamp;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The application's view of a connection, including its statements and result sets. It prevents work from
 * escaping the thread's transaction or snapshot.
 */
final class Handle {
    private static final Set<String> TAKES_SQL = Set.of("prepareStatement", "prepareCall", "addBatch", "execute",
            "executeQuery", "executeUpdate", "executeLargeUpdate");
    private static final Set<String> WRITES_ROW = Set.of("insertRow", "updateRow", "deleteRow");
    private static final Set<Class<?>> VALUES = Set.of(String.class, BigDecimal.class, Timestamp.class, Date.class);
    /** These classes keep numbers that they have taken from a table, so a rollback must not give those out again. */
    private static final Pattern SEQUENCES = Pattern.compile("org\\.springframework\\.jdbc\\.support\\.incrementer\\..*"
            + "|org\\.hibernate\\..*IsolationDelegate|org\\.eclipse\\.persistence\\.internal\\.sequencing\\..*");
    private static final String REMEDY = "; use the transaction manager, or run the work outside the transaction, after"
            + " suspend() or with Spring's propagation REQUIRES_NEW or NOT_SUPPORTED";

    final Connection proxy;
    private final AssentDataSource source;
    private final DatabaseBranch branch;
    private final Connection connection;
    private final Set<Statement> statements = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;
    /** Whether a framework has unwrapped this handle's data source, as a sign that it holds the handle. */
    private boolean isHeld;
    private boolean hasEntered;
    /** This is null until the caller has asked for the auto-commit mode or set it, as for a transaction of its own. */
    private Boolean autoCommit;
    /** A sequence's own connection, which takes the place of the branch, or null. */
    private Connection separate;

    /** The branch is null for a connection that was obtained outside a transaction. */
    Handle(AssentDataSource source, DatabaseBranch branch, Connection connection) {
        this.source = source;
        this.branch = branch;
        this.connection = connection;
        this.proxy = (Connection) wrap(Handle.class, new Calls(connection, null, ""), Connection.class);
    }

    static boolean isForSequence() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> SEQUENCES.matcher(frame.getClassName()).matches()));
    }

    private static Object wrap(Class<?> neighbour, Calls calls, Class<?>... types) {
        return calls.proxy = Proxy.newProxyInstance(neighbour.getClassLoader(), types, calls);
    }

    /** These calls are the most frequent ones, and they do not use the connection. */
    private static boolean readsFetchedValue(Method method) {
        Class<?> type = method.getReturnType();
        return method.getDeclaringClass() == ResultSet.class && (type.isPrimitive() || VALUES.contains(type))
                && (method.getName().startsWith("get") || method.getName().equals("wasNull"));
    }

    /** Fails the transactions that the work may have been meant for, even if the application catches the error. */
    private SQLException refuse(String message, String state) {
        SQLException refusal = new SQLException(message + REMEDY, state);
        Stream.of(branch == null ? null : branch.transaction, Blocks.RUNNING.get())
                .filter(transaction -> transaction != null).forEach(transaction -> transaction.refuse(refusal));
        return refusal;
    }

    private void enter() throws SQLException {
        if (Boolean.TRUE.equals(autoCommit)) {
            throw refuse("a connection cannot write in auto-commit mode inside a global transaction", "25000");
        }
        hasEntered = true;
        branch.transaction.databases.note(branch, true);
    }

    private final class Calls implements InvocationHandler {
        private final Object target;
        private final Calls parent;
        private final String preparedSql;
        /** The target, or the statement whose result the target is, or null. */
        private final Statement statement;
        private final List<String> batch = new ArrayList<>();
        private Object proxy;

        Calls(Object target, Calls parent, String preparedSql) {
            this.preparedSql = preparedSql;
            this.target = target;
            this.parent = parent;
            this.statement = target instanceof Statement own ? own : parent == null ? null : parent.statement;
        }

        @Override
        public Object invoke(Object self, Method method, Object[] arguments) throws SQLException {
            String name = method.getName();
            Object first = arguments == null ? null : arguments[0];
            if (readsFetchedValue(method)) {
                return forward(method, arguments);
            } else if (name.equals("next") && branch != null) {
                return branch.use(null, this::next);
            } else if (name.equals("equals")) {
                return self == first;
            } else if (method.getDeclaringClass() == Object.class) {
                return forward(method, arguments);
            } else if (name.equals("unwrap") && ((Class<?>) first).isInstance(self)) {
                return self;
            } else if (first == AssentDataSource.class || first == Snapshot.Source.class) {
                isHeld |= name.equals("unwrap");
                return name.equals("unwrap") ? source : true;
            } else if (target == connection && isSeparate(name)) {
                return call(separate, method, arguments);
            } else if (name.equals("getConnection")) {
                return Handle.this.proxy;
            } else if (name.equals("getStatement") && parent.target instanceof Statement) {
                return parent.proxy;
            } else if (name.startsWith("execute") || WRITES_ROW.contains(name)) {
                requireOwnTransaction();
            }
            Object result = branch == null ? forward(method, arguments) : inBranch(method, arguments, first);
            Class<?> type = method.getReturnType();
            if (result != null && (Statement.class.isAssignableFrom(type) || type == ResultSet.class
                    || type == DatabaseMetaData.class)) {
                return wrap(Handle.class, new Calls(result, this, first instanceof String sql ? sql : ""), type);
            } else if (name.equals("unwrap") && ((Class<?>) first).isInterface() && result instanceof Connection) {
                // The driver's own interfaces stay available, and its connection still cannot commit.
                return wrap(result.getClass(), new Calls(result, null, ""),
                        Stream.<Class<?>>iterate(result.getClass(), each -> each != null, Class::getSuperclass)
                                .flatMap(each -> Stream.of(each.getInterfaces())).distinct().toArray(Class<?>[]::new));
            } else if (branch != null && (result instanceof ResultSet || result instanceof Array
                    || result instanceof Blob || result instanceof Clob)) {
                branch.run(branch.session::watch); // These objects of the driver use the connection directly.
            }
            return result;
        }

        private boolean next() throws SQLException {
            boolean hasRow = ((ResultSet) target).next();
            branch.session.locks.noteRow(statement);
            return hasRow;
        }

        private boolean isSeparate(String name) throws SQLException {
            if (name.endsWith("AutoCommit") && branch != null && autoCommit == null && !isHeld && !hasEntered) {
                autoCommit = false;
                separate = isForSequence() ? source.pool.getConnection() : null;
            }
            return separate != null;
        }

        private void requireOwnTransaction() throws SQLException {
            if (Blocks.RUNNING.get() != (branch == null ? null : branch.transaction)) {
                SQLException refusal = refuse("the connection was not obtained in the thread's current transaction,"
                        + " from its manager's data source; call getConnection after begin", "25000");
                throw branch != null && branch.transaction.isCompleted() ? branch.transaction.inactive() : refusal;
            }
            if (Snapshot.current().filter(snapshot -> snapshot.has(source.database)).isPresent()) {
                throw new SQLException("the connection to " + source.database + " is older than the thread's snapshot,"
                        + " and would not read at its point; call getConnection inside the snapshot", "25000");
            }
        }

        private Object inBranch(Method method, Object[] arguments, Object first) throws SQLException {
            String name = method.getName();
            Session session = branch.session;
            String command = first instanceof String sql && TAKES_SQL.contains(name) && !TransactionControl.isPlain(sql)
                    ? sql : null;
            boolean ends = name.equals("commit") || name.equals("rollback") && first == null
                    || name.equals("setAutoCommit") && first.equals(true);
            if (target instanceof Connection && Statement.class.isAssignableFrom(method.getReturnType())) {
                branch.transaction.reportTimeout();
            }
            if (name.equals("close")) {
                branch.close(this::close);
                return null;
            } else if (name.equals("isClosed")) {
                return closed || branch.transaction.isCompleted() || (Boolean) forward(method, null);
            } else if (closed) {
                throw new SQLException("the connection is closed", "08003");
            } else if (name.equals("cancel")) {
                branch.requireUsable();
                return forward(method, null);
            } else if (ends && autoCommit != null && !isHeld && !hasEntered && branch.transaction.isSuspendedIn != null) {
                autoCommit |= name.equals("setAutoCommit"); // The caller's own transaction has only read.
                return null;
            } else if (ends || command != null && session.wouldEndWith(command)) {
                throw refuse("a connection cannot commit or roll back by itself inside a global transaction", "2D000");
            } else if (name.equals("setReadOnly")) {
                return null; // This is only a hint, and the servers cannot follow it once a branch has begun.
            } else if (name.equals("unwrap") || WRITES_ROW.contains(name)) { // The driver hides these statements.
                enter();
            }
            return branch.use(target instanceof Statement ? statement : null, () -> {
                if (name.equals("unwrap") || name.equals("setSavepoint")
                        || command != null && TransactionControl.needsWatch(command)) {
                    session.watch();
                }
                if (name.equals("unwrap") || first instanceof String text && TransactionControl.mayHaveSeveral(text)
                        || target instanceof DatabaseMetaData && method.getReturnType() == ResultSet.class) {
                    session.forbidBatches();
                }
                return name.startsWith("execute") ? execute(method, arguments) : other(method, arguments, first);
            });
        }

        private Object other(Method method, Object[] arguments, Object first) throws SQLException {
            Savepoints savepoints = branch.transaction.savepoints;
            switch (method.getName()) {
                case "getAutoCommit" -> { // The driver may still be in auto-commit mode, which XA START has suspended.
                    return Boolean.TRUE.equals(autoCommit);
                }
                case "setAutoCommit" -> {
                    autoCommit = autoCommit == null ? null : Boolean.FALSE;
                    return null;
                }
                case "getTransactionIsolation" -> {
                    return branch.isolationLevel();
                }
                case "setTransactionIsolation" -> {
                    if (!first.equals(branch.isolationLevel())) {
                        throw new SQLException("the branch has already begun; set the isolation level on the pool", "25001");
                    }
                    return null;
                }
                case "setSavepoint" -> branch.session.allowSavepoints();
                case "getMoreResults" -> branch.session.locks.finish(statement);
                case "addBatch" -> batch.addAll(first instanceof String sql ? List.of(sql) : List.of());
                case "clearBatch" -> batch.clear();
                case "insertRow", "updateRow", "deleteRow" -> savepoints.noteWrite(branch);
                default -> { }
            }
            Object result = forward(method, arguments);
            if (result instanceof Savepoint savepoint) {
                savepoints.set(branch, savepoint, first instanceof String name ? name : null);
            } else if (first instanceof Savepoint && method.getName().equals("rollback")) {
                savepoints.undo(branch, first);
            } else if (first instanceof Savepoint) {
                savepoints.release(branch, first);
            } else if (target instanceof Connection && result instanceof Statement created) {
                statements.add(created);
                branch.statements.add(created);
            }
            return result;
        }

        private Object execute(Method method, Object[] arguments) throws SQLException {
            Session session = branch.session;
            String sql = arguments != null && arguments[0] instanceof String text ? text : preparedSql;
            boolean isBatch = method.getName().endsWith("Batch");
            List<String> texts = isBatch && sql.isEmpty() ? List.copyOf(batch) : List.of(sql);
            if (isBatch) {
                batch.clear();
            }
            branch.transaction.databases.note(branch, false);
            for (String text : texts) {
                if (!hasEntered && Effect.of(text) != Effect.READS) {
                    enter();
                }
            }
            session.locks.finish(statement);
            Object result = null;
            try {
                result = session.runStatement(method.getName(), sql, () -> forward(method, arguments));
            } finally {
                follow(texts, result == null, isBatch);
            }
            for (String text : session instanceof XaSession ? texts : List.<String>of()) {
                session.locks.noteStatement(Effect.of(text), statement, result);
            }
            branch.changedRows = branch.changedRows || showsChangedRows(result, sql);
            return result;
        }

        /** Shows the statements to the savepoints. A batch that fails can leave the work of some of them. */
        private void follow(List<String> texts, boolean hasFailed, boolean isBatch) {
            Savepoints savepoints = branch.transaction.savepoints;
            for (String sql : texts) {
                if (!TransactionControl.isPlain(sql)) {
                    String[] commands = TransactionControl.aroundSavepoints(sql, branch.session.hasEscapes(sql));
                    if (!hasFailed || isBatch || commands.length > 1) {
                        savepoints.follow(branch, commands, hasFailed);
                    }
                }
                if (!savepoints.isEmpty() && (!hasFailed || isBatch) && Effect.of(sql) == Effect.WRITES) {
                    savepoints.noteWrite(branch);
                }
            }
        }

        private boolean showsChangedRows(Object result, String sql) throws SQLException {
            if (result instanceof Number count) {
                return count.longValue() > 0;
            } else if (result instanceof int[] counts) {
                return Arrays.stream(counts).anyMatch(count -> count > 0);
            } else if (result instanceof long[] counts) {
                return Arrays.stream(counts).anyMatch(count -> count > 0);
            } else if (!Rules.WRITING_STATEMENT.matcher(sql).lookingAt()) {
                return false;
            } else if (result instanceof ResultSet rows) {
                return branch.session instanceof PostgresqlSession && rows.isBeforeFirst(); // It has RETURNING.
            }
            return Boolean.FALSE.equals(result) && ((Statement) target).getUpdateCount() > 0;
        }

        /** Closing the connection closes only its statements, because the branch still needs it. */
        private void close() throws SQLException {
            if (target instanceof ResultSet rows) {
                branch.session.locks.finish(statement);
                rows.close();
            } else if (target instanceof Statement) {
                statements.remove(statement);
                branch.closeStatement(statement);
            } else if (!isHeld || branch.transaction.isSuspendedIn == null) {
                // Hibernate closes its connection after each statement, but a library may keep it for the transaction.
                closed = true;
                for (Statement each : statements) {
                    branch.closeStatement(each);
                }
            }
        }

        private Object forward(Method method, Object[] arguments) throws SQLException {
            return call(target, method, arguments);
        }
    }

    private static Object call(Object target, Method method, Object[] arguments) throws SQLException {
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
