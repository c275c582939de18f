package assent.jta;

import jakarta.transaction.NotSupportedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.Status;
import java.sql.SQLException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;

/** The ids that the code under test has used inside a test's transaction. */
final class Rehearsal {
    private final AssentTransaction test;
    private final Function<RollbackException, RuntimeException> refusal;
    private final Set<String> usedIds = new HashSet<>();
    /** The last id from {@link #setId}. Nothing reports the end of the method that has set it, unless that fails. */
    private String lastId;
    private boolean isRunning;

    Rehearsal(AssentTransaction test, Function<RollbackException, RuntimeException> refusal) {
        this.test = test;
        this.refusal = refusal;
    }

    void setId(String id) {
        lastId = null;
        if (!usedIds.add(id)) {
            throw refusal.apply(AssentTransaction.failure(RollbackException::new, "the id " + id + " is used",
                    new AlreadyCommittedException(id)));
        }
        lastId = id;
    }

    void noteRollback() {
        usedIds.remove(lastId);
        lastId = null;
    }

    <T> T run(String id, Callable<T> work) throws Exception {
        if (isRunning) {
            throw new NotSupportedException("the thread already has a transaction; suspend it first");
        } else if (usedIds.contains(ChosenId.checked(id))) {
            throw new AlreadyCommittedException(id);
        }
        lastId = null;
        boolean wasActive = test.getStatus() == Status.STATUS_ACTIVE;
        TransactionSavepoint savepoint = wasActive && test.supportsSavepoints() ? test.setSavepoint() : null;
        isRunning = true;
        try {
            T result = work.call();
            if (wasActive && test.getStatus() != Status.STATUS_ACTIVE) {
                throw new RollbackException("the transaction was marked for rollback");
            } else if (savepoint != null && test.supportsSavepoints()) {
                checkUsable();
            }
            usedIds.add(id);
            test.chosenId = id;
            return result;
        } catch (Exception | Error e) {
            if (savepoint == null) {
                test.setRollbackOnly();
            } else {
                savepoint.rollback();
            }
            throw e;
        } finally {
            isRunning = false;
        }
    }

    /** PostgreSQL refuses a savepoint after an error that the work has caught. */
    private void checkUsable() throws RollbackException {
        try {
            test.setSavepoint();
        } catch (SQLException e) {
            throw AssentTransaction.failure(RollbackException::new, "a statement has failed", e);
        }
    }
}
