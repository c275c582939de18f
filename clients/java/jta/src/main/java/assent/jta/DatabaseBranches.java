package assent.jta;

import static jakarta.transaction.Status.STATUS_PREPARING;

import assent.client.Operations;
import java.lang.System.Logger.Level;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * The databases of one transaction. At the commit, each becomes a writer or a reader. A reader is checked before the
 * decision and ended after it, so it keeps its locks, and sends a pending NOTIFY only if the writers have committed.
 * Its commit cannot fail to serialize, because PostgreSQL reports that to a reader in the statement that reads.
 */
final class DatabaseBranches {
    final List<DatabaseBranch> all = new CopyOnWriteArrayList<>();
    final List<DatabaseBranch> writers = new ArrayList<>();
    private final List<DatabaseBranch> readers = new ArrayList<>();
    private final AssentTransaction transaction;

    DatabaseBranches(AssentTransaction transaction) {
        this.transaction = transaction;
    }

    /** If one writer can commit by itself and all other branches have only read, the last one need not be asked. */
    void separateReaders(boolean allowsOneWriter) throws SQLException {
        for (DatabaseBranch branch : all) {
            boolean decides = allowsOneWriter && readers.size() == all.size() - 1;
            if (decides || !transaction.looksForReaders() || branch.hasWritten()) {
                writers.add(branch);
            } else {
                branch.endWork();
                readers.add(branch);
            }
        }
    }

    /** If one database is far, the request waits for no prepare that it can overlap, not even for a near one. */
    void prepareWriters(boolean mayOverlap) throws SQLException {
        for (DatabaseBranch branch : writers) {
            branch.obtainName();
        }
        boolean overlaps = mayOverlap
                && writers.stream().anyMatch(branch -> branch.source.distance.isFar() && branch.canOverlap());
        List<DatabaseBranch> awaited = new ArrayList<>();
        for (DatabaseBranch branch : writers) {
            if (transaction.getStatus() == STATUS_PREPARING && overlaps && branch.canOverlap()) {
                branch.prepareInBackground();
            } else {
                awaited.add(branch);
            }
        }
        for (DatabaseBranch branch : awaited) {
            if (transaction.getStatus() == STATUS_PREPARING) {
                branch.prepare();
            }
        }
    }

    /**
     * Sends the commit request, and releases the writers' connections. Nobody can see that a transaction with only
     * branches and a generated id shares its txid.
     */
    void submit(String id, Operations operations, boolean generatedId) {
        AssentTransactionManager manager = transaction.manager;
        boolean plain = operations.isEmpty() && !writers.isEmpty() && writers.stream().allMatch(DatabaseBranch::isNear);
        writers.forEach(branch -> operations.branch(branch.name()));
        if (plain && generatedId && !operations.hasChosenCombining() && manager.combines) {
            operations.combine(true);
        }
        if (!operations.isEmpty()) {
            writers.forEach(DatabaseBranch::handOver);
            manager.client.blocks().commit(id, manager.waitsForDatabases ? operations : operations.noWait(),
                    writers.stream().map(branch -> branch.supplied).toList());
        }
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
