package assent.spring;

import assent.client.Snapshot;
import java.util.List;
import java.util.function.Consumer;
import javax.sql.DataSource;

/** The JPA side of a transaction. The default methods are those for an application without JPA. */
interface Persistence extends Snapshot.Listener {
    /** Returns null unless the resource is a persistence unit with a known data source. */
    default DataSource dataSourceOf(Object resource) {
        return null;
    }

    default boolean hasEnlistedUnits() {
        return false;
    }

    /** Joins the thread's entity managers to a new transaction, and adds the closing of new ones to the cleanups. */
    default void join(boolean readOnly, List<Runnable> cleanups) {
    }

    /** Arranges that the handler gets an error before the commit if the transaction would lose changes to entities. */
    default void watchForLostChanges(Consumer<RuntimeException> handler) {
    }

    /** Translates an error from the flush before a commit, or returns null. */
    default RuntimeException translate(RuntimeException error) {
        return null;
    }

    @Override
    default void begun(Snapshot snapshot, Consumer<Runnable> atClose) {
    }
}
