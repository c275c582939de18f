package assent.jta;

import assent.client.Blocks;
import java.lang.System.Logger.Level;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

/** A branch's commands in MariaDB and MySQL, which need the branch's name before its first statement. */
final class XaSession extends Session {
    private static final int TEMPORARY_TABLE_IN_XA = 4091;
    private static final String READ_ONLY =
            "SHOW SESSION VARIABLES WHERE Variable_name IN ('tx_read_only', 'transaction_read_only')";

    private final boolean mariadb;
    private BranchNames.Derived derived;
    private boolean mayReconnect;
    private boolean hasRun;
    private boolean idle;
    private List<String> initialWriteCounts = List.of();
    private boolean hasSentPrepare;
    private long prepareEndNanos;
    private final Batches batches;
    private boolean holdsMark;
    private boolean holdsUserLock;
    private boolean allowsTemporaryTables;

    XaSession(AssentTransaction transaction, AssentDataSource source, Connection connection, boolean mariadb)
            throws SQLException {
        super(transaction, source, connection);
        this.mariadb = mariadb;
        this.batches = mariadb ? new Batches(false, null) : Batches.of(connection);
    }

    @Override
    void setName(Blocks.Name answer) throws SQLException {
        super.setName(answer);
        if (allowsTemporaryTables) {
            throw new SQLException("MySQL cannot prepare a transaction that has used a temporary table");
        }
        source.names.confirm(derived, template);
        if (!template.keepsLocks() && !transaction.lessons.keepsLocks && (locks.hasShared || locks.hasGap)) {
            String level = transaction.isolation != null ? transaction.isolation.name()
                    : query(connection, Rules.SESSION_ISOLATION, 1).get(0);
            if (level.startsWith("REPEATABLE") || locks.hasShared && !level.equals("SERIALIZABLE")) {
                transaction.lessons.keepsLocks = true;
                throw Blocks.abort(Failures.LOCK_NOT_KEPT, Rules.LOCK_ADVICE.formatted(source.database));
            }
        }
    }

    @Override
    String reportedName() {
        return derived.from() == null ? null : name;
    }

    /** XA START suspends auto-commit by itself, and it fails if the connection is already in a transaction. */
    @Override
    void begin() throws SQLException {
        derived = source.names.derive(!transaction.hasOnlyDatabases() && transaction.rehearsal == null);
        name = derived.name();
        mayReconnect = source.reconnection.isPossible(connection);
        if (mayReconnect) {
            connection.setAutoCommit(false);
        }
        allowBatches();
        mark = newMark();
        start();
    }

    /**
     * Begins in one request. If the server is distant, that includes the counts of writes, although the first statement
     * may make them unnecessary. That statement cannot join the request, which would hide its update count and its
     * generated keys.
     */
    private void start() throws SQLException {
        List<String> commands = new ArrayList<>(List.of(withMark(Rules.TAKE_MARK)));
        if (transaction.lessons.keepsLocks || transaction.isolation != null) {
            commands.add(transaction.lessons.keepsLocks ? Rules.KEEP_LOCKS : transaction.isolation.statement());
        }
        commands.add("XA START '" + name + "'");
        holdsMark = true;
        if (canJoin() && looksForReaders(1) && source.names.isDistant()) {
            commands.add(Rules.COUNT_WRITES);
        }
        if (canJoin() || !Drivers.isMariadbFrom(connection, 3)) {
            initialWriteCounts = executeAll(commands);
            return;
        }
        try (Statement pipeline = connection.createStatement()) { // MariaDB's driver does not wait between them.
            for (String command : commands) {
                pipeline.addBatch(command);
            }
            pipeline.executeBatch();
        }
    }

    /** Returns whether it is worth a request to find out that the branch has only read, once more branches have joined. */
    private boolean looksForReaders(int joining) {
        return transaction.chosenId == null && transaction.databases.all.size() + joining > 1;
    }

    /** If a proxy refuses, each statement takes a request. */
    private void allowBatches() {
        if (!source.refusesBatches) {
            DatabaseBranch.quietly(() -> batches.turn(true));
        }
    }

    @Override
    void forbidBatches() throws SQLException {
        batches.turn(false);
    }

    private boolean canJoin() {
        return mariadb || batches.areOn() && !source.refusesBatches;
    }

    private List<String> executeAll(List<String> commands) throws SQLException {
        if (mariadb) {
            return execute("BEGIN NOT ATOMIC " + String.join("; ", commands).replace(" NOT ATOMIC ", " ") + "; END");
        } else if (canJoin() && commands.size() > 1) {
            try {
                return execute(String.join("; ", commands));
            } catch (SQLException e) {
                if (!Rules.BATCH_REFUSALS.contains(e.getErrorCode())) {
                    throw e;
                }
                source.refusesBatches = true;
            }
        }
        return executeEach(commands);
    }

    private List<String> executeEach(List<String> commands) throws SQLException {
        List<String> values = new ArrayList<>();
        for (String command : commands) {
            values.addAll(execute(command));
        }
        return values;
    }

    /** Runs the commands that end the branch. If they cannot take the release of the mark along, it follows later. */
    private List<String> executeLast(List<String> commands) throws SQLException {
        if (!canJoin()) {
            return executeEach(commands);
        }
        List<String> joined = new ArrayList<>(commands);
        joined.add(withMark(Rules.RELEASE_MARK));
        List<String> values = executeAll(joined);
        holdsMark = false;
        return values;
    }

    private String withMark(String rule) {
        return rule.replace("%s", Long.toString(mark));
    }

    /** The server reports a write that it could not undo only among the warnings of the deadlock itself. */
    @Override
    void noteError(SQLException error) {
        super.noteError(error);
        if (error.getErrorCode() == ER_LOCK_DEADLOCK) {
            DatabaseBranch.quietly(() -> outlastsRollback |= query(connection, "SHOW WARNINGS", 2).stream()
                    .map(Integer::valueOf).anyMatch(Rules.INCOMPLETE_ROLLBACK::contains));
        }
    }

    /** The drivers' own KILL has only a number, which another server behind the same address can have given away. */
    @Override
    void cancel(Statement statement) throws SQLException {
        killThrough(Drivers.connectApart(connection));
    }

    /** The pool may have a newer password than the connection. If it was full, it has a free place now. */
    @Override
    void cancelAfterClose(Exception failure) throws Exception {
        killThrough(source.pool.getConnection());
    }

    private void killThrough(Connection other) throws SQLException {
        try (other; Statement kill = other.createStatement()) {
            kill.execute(Rules.KILL_MARKED.formatted("QUERY", mark));
        }
    }

    /**
     * MySQL refuses temporary tables in a branch that another session could finish. That setting cannot change inside
     * a transaction, so the branch can begin again without it only if it is still empty.
     */
    @Override
    <T> T runStatement(String method, String sql, DatabaseBranch.Call<T> call) throws SQLException {
        boolean isBatch = method.endsWith("Batch");
        boolean mayBeginAgain = !hasRun && !isBatch && !mariadb;
        if (isBatch) {
            batches.doubt();
        }
        hasRun |= isBatch || method.endsWith("Update");
        if (Rules.WRITING_STATEMENT.matcher(sql).lookingAt()) {
            hasRun = true;
            initialWriteCounts = List.of();
        }
        watch();
        try {
            return call.run();
        } catch (SQLException e) {
            if (!mayBeginAgain || e.getErrorCode() != TEMPORARY_TABLE_IN_XA) {
                throw e;
            }
        }
        try {
            rollback();
            allowsTemporaryTables = true;
            execute("SET xa_detach_on_prepare = OFF");
            start();
        } catch (SQLException | RuntimeException | Error e) {
            throw new SQLException("cannot allow temporary tables in " + source.database + ": " + e.getMessage(),
                    "25S03", e);
        }
        return call.run();
    }

    /** The server counts writes only for the whole session. Reading the counts costs a round trip. */
    @Override
    void watch() throws SQLException {
        if (!hasRun && initialWriteCounts.isEmpty() && looksForReaders(0)) {
            initialWriteCounts = query(connection, Rules.COUNT_WRITES, 0);
        }
        hasRun = true;
    }

    /** From version 4, MariaDB's driver refuses savepoints in auto-commit mode, even if XA START has suspended that. */
    @Override
    void allowSavepoints() throws SQLException {
        if (connection.getAutoCommit() && Drivers.isMariadbFrom(connection, 4)) {
            connection.setAutoCommit(false);
        }
    }

    /** These states mean a deadlock, a lost connection, or a transaction that was rolled back on the client's side. */
    @Override
    boolean isUndoneBy(SQLException error) {
        return state(error).matches("(40|08|25S).*");
    }

    @Override
    boolean hasWritten() throws SQLException {
        if (!hasRun || transaction.readOnly && query(connection, READ_ONLY, 0).contains("ON")) {
            return false;
        }
        return initialWriteCounts.isEmpty()
                || !initialWriteCounts.equals(query(connection, Rules.COUNT_WRITES, 0));
    }

    /** Unless there is a reason to check the branch first, it ends and commits in one request. */
    @Override
    void endWork() throws SQLException {
        if (!canJoin() || sawError) {
            execute("XA END '" + name + "'");
            idle = true;
        }
    }

    @Override
    void commit() throws SQLException {
        String commit = "XA COMMIT '" + name + "' ONE PHASE";
        executeLast(idle ? List.of(commit) : List.of("XA END '" + name + "'", commit));
    }

    /** A driver that reconnects may have repeated the commit, and then reports the error of the second one. */
    @Override
    boolean provesRollback(SQLException error) throws SQLException {
        return super.provesRollback(error) || Rules.XA_REJECTIONS.contains(error.getErrorCode()) && !mayReconnect;
    }

    @Override
    boolean canOverlap() {
        return super.canOverlap()
                && (template.hasCompounds() || !mariadb && batches.arePossible() && !source.refusesBatches);
    }

    @Override
    void prepare(boolean overlapped) throws SQLException {
        hasSentPrepare = true;
        holdsUserLock = overlapped;
        try {
            allowBatches(); // The application can run no statement from here on.
            List<String> commands = template.prepare(name, transaction.finalId, overlapped);
            outlastsRollback |=
                    !(mariadb && !template.hasCompounds() ? executeEach(commands) : executeLast(commands)).isEmpty();
            holdsUserLock = false;
        } finally {
            prepareEndNanos = System.nanoTime();
            DatabaseBranch.quietly(this::releaseUserLock);
        }
    }

    /** An error can skip the statement that releases the lock, and the participant would continue to wait. */
    private void releaseUserLock() throws SQLException {
        if (holdsUserLock) {
            execute("DO RELEASE_LOCK('" + name + "')");
            holdsUserLock = false;
        }
    }

    @Override
    void rollback() throws SQLException {
        boolean mayBeDetached = hasSentPrepare;
        try {
            executeLast(List.of("XA END '" + name + "'")); // After XA ROLLBACK, the release would hide its warning.
            mayBeDetached = false;
        } catch (SQLException e) { // The branch is already idle, or was undone. XA ROLLBACK is needed in any case.
            AssentTransactionManager.LOG.log(Level.DEBUG, "ignoring an error of XA END", e);
        }
        if (!mayBeDetached) {
            rollbackThrough(connection);
        } else if (!delegateRollback()) {
            rollbackPrepared(connection);
        }
        releaseUserLock();
    }

    @Override
    boolean delegateRollback() {
        return !template.rest().isZero() && transaction.manager.client.blocks().rollBack(name);
    }

    /** Another connection of the pool may have had a transaction until just now. */
    @Override
    void rollbackPrepared(Connection through) throws SQLException {
        try {
            Thread.sleep(template.rest().minusNanos(through == connection ? System.nanoTime() - prepareEndNanos : 0));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLException("the rollback of a prepared branch was interrupted", e);
        }
        rollbackThrough(through);
    }

    private void rollbackThrough(Connection through) throws SQLException {
        try (Statement statement = through.createStatement()) {
            statement.execute("XA ROLLBACK '" + name + "'");
            for (SQLWarning each = statement.getWarnings(); each != null; each = each.getNextWarning()) {
                outlastsRollback |= Rules.INCOMPLETE_ROLLBACK.contains(each.getErrorCode());
            }
        }
    }

    @Override
    boolean hasCleanup() {
        return holdsMark || batches.needTurningOff();
    }

    @Override
    void restore() throws SQLException {
        if (holdsMark) {
            execute(withMark(Rules.RELEASE_MARK));
        }
        batches.turn(false);
        if (allowsTemporaryTables) {
            execute("SET xa_detach_on_prepare = ON");
        }
        super.restore();
    }
}
