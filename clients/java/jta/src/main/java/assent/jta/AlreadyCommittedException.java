package assent.jta;

import jakarta.transaction.RollbackException;

/**
 * Another call has committed a transaction under the id, so this call has committed nothing.
 * {@link AssentTransactionManager#retry(String, java.util.concurrent.Callable)} throws this exception. After
 * {@link AssentTransactionManager#setTransactionId}, it is the cause of the exception that the commit throws.
 */
public final class AlreadyCommittedException extends RollbackException {
    private static final long serialVersionUID = 1;

    private final String id;

    AlreadyCommittedException(String attempt) {
        super("an earlier transaction has committed under the id " + attempt);
        this.id = Rules.ATTEMPT_SUFFIX.matcher(attempt).replaceFirst("");
    }

    /** Returns the id as the application has chosen it, whichever of its attempts has committed. */
    public String id() {
        return id;
    }
}
