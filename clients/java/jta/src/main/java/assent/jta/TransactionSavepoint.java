package assent.jta;

import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A savepoint in a transaction's keys, events and databases, including the databases that it uses only later. */
public final class TransactionSavepoint {
    static final String UNSUPPORTED =
            "a savepoint cannot undo the work of an XAResource or a Synchronization, such as a JMS or JPA session";

    private final AssentTransaction transaction;
    private final Map<DatabaseBranch, Savepoint> parts = new LinkedHashMap<>();

    TransactionSavepoint(AssentTransaction transaction) {
        this.transaction = transaction;
        transaction.savepoints.set(null, this, null);
    }

    void setIn(DatabaseBranch branch) throws SQLException {
        parts.put(branch, branch.newHandle().setSavepoint());
    }

    /**
     * Undoes the work since the savepoint, including a call of {@code setRollbackOnly}. If an XAResource or a
     * Synchronization has joined the transaction meanwhile, the whole transaction is marked for rollback instead.
     */
    public void rollback() throws SQLException {
        try {
            List<TransactionSavepoint> obsolete = thisAndLater();
            obsolete.subList(1, obsolete.size()).clear();
            for (DatabaseBranch branch : parts.keySet()) {
                branch.runIfUsable(() -> branch.newHandle().rollback(parts.get(branch)));
            }
        } catch (SQLException | RuntimeException | Error e) {
            transaction.markForRollback(e);
            throw e;
        }
        transaction.savepoints.undo(null, this);
        if (transaction.supportsSavepoints()) {
            transaction.clearRollbackOnly();
        } else {
            transaction.markForRollback(new SQLException(UNSUPPORTED));
        }
    }

    /** Removes this savepoint and all later ones, and keeps their work. */
    public void release() throws SQLException {
        thisAndLater().clear();
        transaction.savepoints.release(null, this);
        for (DatabaseBranch branch : parts.keySet()) {
            branch.runIfUsable(() -> branch.newHandle().releaseSavepoint(parts.get(branch)));
        }
    }

    private List<TransactionSavepoint> thisAndLater() throws SQLException {
        int index = transaction.nested.indexOf(this);
        if (index < 0) {
            throw new SQLException("the savepoint no longer exists", "3B001");
        }
        return transaction.nested.subList(index, transaction.nested.size());
    }
}
