package assent.jta;

import static jakarta.transaction.Status.STATUS_PREPARING;

import assent.client.AbortedException;
import assent.client.AssentException;
import assent.client.Blocks;
import assent.client.Operations;
import java.lang.System.Logger.Level;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/**
 * The databases of one transaction. At the commit, each becomes a writer or a reader. A reader is checked before the
 * decision and ended after it, so it keeps its locks, and sends a pending NOTIFY only if the writers have committed.
 * Its commit cannot fail to serialize, because PostgreSQL reports that to a reader in the statement that reads. In two
 * phases, a branch that has only locked counts as a writer, so that its locks outlast the application.
 */
final class DatabaseBranches {
    final List<DatabaseBranch> all = new CopyOnWriteArrayList<>();
    final List<DatabaseBranch> writers = new ArrayList<>();
    private final List<DatabaseBranch> readers = new ArrayList<>();
    private final CopyOnWriteArrayList<DatabaseBranch> entered = new CopyOnWriteArrayList<>();
    private final CopyOnWriteArrayList<DatabaseBranch> used = new CopyOnWriteArrayList<>();
    private final CompletableFuture<SQLException> rejection = new CompletableFuture<>();
    private final AssentTransaction transaction;

    DatabaseBranches(AssentTransaction transaction) {
        this.transaction = transaction;
    }

    /** The databases commit in the reverse order of their entries. Those that were only used commit first. */
    void note(DatabaseBranch branch, boolean enters) {
        (enters ? entered : used).addIfAbsent(branch);
    }

    boolean hasEntered() {
        return !entered.isEmpty();
    }

    /** Returns whether the commit needs two phases. It asks a server about writes only if the answer matters. */
    boolean chooseWriters() throws SQLException {
        int directMax = !transaction.hasOnlyDatabases() ? -1 : transaction.manager.onePhase ? 1 : 0;
        int count = 0;
        for (DatabaseBranch branch : all) {
            count += branch.changedRows ? 1 : 0;
        }
        for (DatabaseBranch branch : all) {
            boolean needsNoAnswer = count > directMax ? transaction.chosenId != null || entered.contains(branch)
                    : count < directMax && branch == all.getLast();
            if (branch.changedRows || needsNoAnswer || branch.hasWritten()) {
                count += branch.changedRows ? 0 : 1;
                writers.add(branch);
            }
        }
        boolean isDirect = count <= directMax;
        for (DatabaseBranch branch : all) {
            if (!isDirect && entered.contains(branch) && !writers.contains(branch)) {
                writers.add(branch);
            } else if (!writers.contains(branch)) {
                readers.add(branch);
            }
            branch.endWork(isDirect || readers.contains(branch));
        }
        return !isDirect;
    }

    /** Names the writers, and fails if they would lose a lock, or if the gateway says that the commit is impossible. */
    void preflight(Operations operations) throws SQLException {
        for (DatabaseBranch branch : writers) {
            branch.obtainName();
        }
        transaction.manager.client.blocks().preflight(operations,
                writers.stream().map(branch -> branch.supplied).toList());
    }

    /**
     * Prepares the distant databases at the same time, and the near ones meanwhile on this thread. It returns as soon
     * as only those prepares are left that the commit request can overlap.
     */
    void prepareWriters(boolean mayOverlap) throws SQLException {
        for (DatabaseBranch branch : writers) {
            if (isPreparing() && branch.source.names.isDistant()) {
                branch.prepareInBackground(mayOverlap, rejection);
            }
        }
        for (DatabaseBranch branch : writers) {
            if (isPreparing() && branch.isNear()) {
                branch.prepare();
            }
        }
        for (DatabaseBranch branch : writers) {
            Throwable error = isPreparing() && !branch.isNear() && !branch.isOverlapped() ? branch.awaitPrepare() : null;
            if (error != null) {
                transaction.markForRollback(error);
            }
        }
    }

    private boolean isPreparing() {
        return transaction.getStatus() == STATUS_PREPARING;
    }

    /**
     * Sends the commit request, and releases the writers' connections. Nobody can see that a transaction with only
     * branches and a generated id shares its txid.
     *
     * @return whether all databases and services have confirmed the commit
     * @throws SQLException if a database has rejected its prepare, in which case the writers have been rolled back
     */
    boolean submit(String id, Operations operations, boolean generatedId) throws SQLException {
        AssentTransactionManager manager = transaction.manager;
        boolean hasOperations = !operations.isEmpty();
        if (!hasOperations && writers.isEmpty()) {
            return true;
        }
        List<DatabaseBranch> listed =
                Stream.of(entered, used, all).flatMap(List::stream).distinct().filter(writers::contains).toList();
        listed.forEach(branch -> operations.branch(branch.session.name));
        if (!hasOperations && generatedId && !operations.hasChosenCombining() && manager.combines
                && writers.stream().allMatch(DatabaseBranch::isNear)) {
            operations.combine(true);
        }
        // At SERIALIZABLE, even a plain read has locks, which must last until the writers have applied the commit.
        if (!manager.waitsForDatabases && readers.isEmpty()) {
            operations.noWait();
        }
        writers.forEach(DatabaseBranch::handOver);
        List<Blocks.Name> names = listed.stream().map(branch -> branch.supplied).toList();
        if (writers.stream().anyMatch(DatabaseBranch::isOverlapped)) {
            return awaitOverlapped(id, manager.client.blocks().commitInBackground(id, generatedId, operations, names),
                    hasOperations);
        }
        return manager.client.blocks().commit(id, generatedId, operations, names);
    }

    /** A rejected prepare settles the outcome at once, whereas the participant would wait a second for its branch. */
    private boolean awaitOverlapped(String id, CompletableFuture<Boolean> answer, boolean hasOperations)
            throws SQLException {
        try {
            Blocks.await(id, CompletableFuture.anyOf(answer, rejection));
        } catch (RuntimeException e) {
            if (!rejection.isDone()) {
                throw e;
            }
        }
        SQLException error = rejection.getNow(null);
        if (error == null) {
            return answer.join();
        }
        writers.forEach(branch -> branch.afterAbort(true));
        if (hasOperations) { // A retry would meet their locks.
            try {
                Blocks.await(id, answer);
            } catch (RuntimeException e) {
                error.addSuppressed(e);
            }
        }
        throw error;
    }

    /** Ends the writers after an abort, and returns its cause. A failed prepare explains it better than Assent does. */
    Throwable afterAbort(AssentException abort) {
        transaction.lessons.awaitsPrepares |=
                abort.reason().equals("SQL_FAILED") && writers.stream().anyMatch(DatabaseBranch::isOverlapped);
        Throwable cause = abort;
        for (DatabaseBranch branch : writers) {
            Throwable error = branch.afterAbort(abort instanceof AbortedException || !abort.isRepeated());
            if (error != null && cause == abort) {
                error.addSuppressed(abort);
                cause = error;
            }
        }
        return cause;
    }

    /** The other databases do not wait for MySQL. */
    void rollBackAll() {
        all.stream().filter(branch -> !branch.mayRest()).forEach(DatabaseBranch::rollback);
        all.stream().filter(DatabaseBranch::mayRest).forEach(DatabaseBranch::rollback);
    }

    /** Returns whether some work may last although the branches are rolled back. */
    boolean outlastRollback() {
        return all.stream().anyMatch(branch -> branch.session.outlastsRollback);
    }

    void finishReaders(boolean commit) {
        readers.forEach(commit ? DatabaseBranches::commitReader : DatabaseBranch::rollback);
    }

    private static void commitReader(DatabaseBranch reader) {
        Throwable error;
        try {
            error = reader.commit();
        } catch (SQLException | RuntimeException | Error e) {
            error = e;
        }
        if (error != null) {
            AssentTransactionManager.LOG.log(Level.WARNING, "cannot end a branch that has only read in "
                    + reader.source.database + "; the outcome is unchanged", error);
        }
    }
}
