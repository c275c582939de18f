package assent.spring;

import assent.jta.AssentTransactionManager;
import java.util.List;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Logs an exception from afterCommit, which would otherwise tell the caller that nothing has committed. */
class SpringTransactionManager extends JtaTransactionManager {
    private static final long serialVersionUID = 1;

    SpringTransactionManager(AssentTransactionManager manager) {
        super(manager, manager);
    }

    @Override
    protected void doCommit(DefaultTransactionStatus status) {
        super.doCommit(status);
        if (status.isNewSynchronization()) {
            List<TransactionSynchronization> all = TransactionSynchronizationManager.getSynchronizations();
            TransactionSynchronizationManager.clearSynchronization();
            TransactionSynchronizationManager.initSynchronization();
            all.forEach(each -> TransactionSynchronizationManager.registerSynchronization(new Logged(each)));
        }
    }

    /** Forwards the calls that can follow a commit. */
    private record Logged(TransactionSynchronization target) implements TransactionSynchronization {
        @Override
        public void afterCommit() {
            try {
                target.afterCommit();
            } catch (Exception e) {
                System.getLogger(AssentTransactionManager.class.getName())
                        .log(System.Logger.Level.ERROR, "the transaction has committed, but afterCommit failed", e);
            }
        }

        @Override
        public void afterCompletion(int status) {
            target.afterCompletion(status);
        }

        @Override
        public void suspend() {
            target.suspend();
        }

        @Override
        public void resume() {
            target.resume();
        }
    }
}
