package assent.spring;

import java.sql.Connection;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHandle;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.support.JdbcUtils;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Keeps one of Assent's transactions from writing to the excluded data source of the application's only manager.
 * Without Assent, that manager would have run the transaction, and a rollback would have undone the write. A
 * transaction that the manager itself begins suspends this synchronization, and so can write.
 */
final class FormerDefault implements TransactionSynchronization, ConnectionHandle {
    private final class Holder extends ConnectionHolder {
        Holder() {
            super(FormerDefault.this);
            setSynchronizedWithTransaction(true);
            setTransactionActive(enclosing != null);
        }

        @Override
        public void setRollbackOnly() {
            if (enclosing != null) {
                enclosing.setRollbackOnly();
            }
        }
    }

    private final DataSource source;
    private final WriteGuard guard;
    /** It belongs to an enclosing transaction of that manager, or is null. */
    private final ConnectionHolder enclosing;
    private final Holder holder;
    private Connection connection;

    private FormerDefault(DataSource source, WriteGuard guard) {
        this.source = source;
        this.guard = guard;
        this.enclosing = (ConnectionHolder) TransactionSynchronizationManager.getResource(source);
        this.holder = new Holder();
    }

    /** Returns the action that guards the data source for the rest of the thread's transaction. */
    static Runnable guard(String manager, DataSource source) {
        WriteGuard guard = new WriteGuard(() -> false, "Assent's transaction manager has replaced " + manager
                + " as the default, but does not cover its database, so a rollback would not undo this write; name "
                + manager + " in @Transactional, or declare it with @Bean(defaultCandidate = false) to allow the write");
        return () -> {
            FormerDefault scope = new FormerDefault(source, guard);
            TransactionSynchronizationManager.registerSynchronization(scope);
            scope.resume();
        };
    }

    @Override
    public Connection getConnection() {
        if (connection == null) {
            connection = guard.around(enclosing == null ? BoundConnections.connect(source) : enclosing.getConnection());
        }
        return connection;
    }

    @Override
    public int getOrder() {
        return DataSourceUtils.CONNECTION_SYNCHRONIZATION_ORDER;
    }

    @Override
    public void resume() {
        Bindings.replace(source, holder);
    }

    @Override
    public void suspend() {
        Bindings.replace(source, enclosing);
        if (!holder.isOpen()) {
            release();
        }
    }

    @Override
    public void beforeCompletion() {
        suspend();
    }

    @Override
    public void afterCompletion(int status) {
        release();
    }

    private void release() {
        if (enclosing == null) {
            JdbcUtils.closeConnection(connection);
        }
        connection = null;
    }
}
