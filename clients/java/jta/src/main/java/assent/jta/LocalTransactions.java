package assent.jta;

import java.sql.SQLException;

/** A framework's knowledge of which connections belong to a transaction, and which the application took for itself. */
public interface LocalTransactions {
    /** Returns whether a local transaction manager has suspended the transaction in this data source. */
    boolean isSuspendedIn(AssentDataSource source);

    /**
     * Calls {@code unwrap(AssentDataSource.class)} on each connection that the framework holds for the transaction.
     * Such a connection then stays in its branch, whichever wrappers it has.
     *
     * @return false if the caller's connection must stay in its branch too, although the framework does not hold it
     */
    boolean claimConnections() throws SQLException;
}
