package assent.spring;

import assent.jta.AssentTransactionManager;
import jakarta.transaction.NotSupportedException;
import jakarta.transaction.SystemException;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.transaction.jta.JtaTransactionObject;

/** Passes on the isolation level of a transaction, which Jakarta Transactions cannot express. */
class SpringTransactionManager extends JtaTransactionManager {
    private static final long serialVersionUID = 1;

    private final transient AssentTransactionManager manager;

    SpringTransactionManager(AssentTransactionManager manager) {
        super(manager, manager);
        this.manager = manager;
    }

    @Override
    protected void doJtaBegin(JtaTransactionObject transaction, TransactionDefinition definition)
            throws NotSupportedException, SystemException {
        super.doJtaBegin(transaction, definition);
        if (definition.getIsolationLevel() != TransactionDefinition.ISOLATION_DEFAULT) {
            manager.setTransactionIsolation(definition.getIsolationLevel());
        }
    }
}
