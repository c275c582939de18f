package assent.spring;

import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The resources that Spring binds to a thread. */
final class Bindings {
    private Bindings() {
    }

    /** Binds a holder, or none if it is null, and returns the previous one or null. */
    static Object replace(Object key, Object holder) {
        Object previous = TransactionSynchronizationManager.unbindResourceIfPossible(key);
        if (holder != null) {
            TransactionSynchronizationManager.bindResource(key, holder);
        }
        return previous;
    }
}
