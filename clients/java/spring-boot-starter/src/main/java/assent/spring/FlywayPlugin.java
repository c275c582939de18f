package assent.spring;

import java.util.List;
import java.util.stream.Stream;
import org.flywaydb.core.api.callback.Callback;
import org.flywaydb.core.api.configuration.ClassicConfiguration;
import org.flywaydb.core.api.configuration.Configuration;
import org.flywaydb.core.extensibility.ResourceTypeProvider;

/**
 * Adds {@link FlywayJournal} to every Flyway instance, including those that an application creates for its other
 * databases. Flyway has no plugin type for callbacks, and a class in {@code db.callback} would replace the
 * application's own. It calls this type of plugin with the configuration before it collects the callbacks, which
 * {@link FlywayCheck} verifies.
 */
@SuppressWarnings({"rawtypes", "unchecked"})
public final class FlywayPlugin implements ResourceTypeProvider {
    /** Flyway's service loader calls this constructor. */
    public FlywayPlugin() {
    }

    /** The list is always empty. Its element type is internal to Flyway. */
    @Override
    public synchronized List getPrefixTypePairs(Configuration configuration) {
        if (configuration instanceof ClassicConfiguration own && !FlywayJournal.isIn(own)) {
            own.setCallbacks(Stream.concat(Stream.of(own.getCallbacks()), Stream.of(FlywayJournal.callback()))
                    .toArray(Callback[]::new));
        }
        return List.of();
    }
}
