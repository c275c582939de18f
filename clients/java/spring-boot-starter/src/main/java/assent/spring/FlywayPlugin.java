package assent.spring;

import java.util.List;
import java.util.stream.Stream;
import org.flywaydb.core.api.callback.Callback;
import org.flywaydb.core.api.configuration.ClassicConfiguration;
import org.flywaydb.core.api.configuration.Configuration;
import org.flywaydb.core.extensibility.ResourceType;
import org.flywaydb.core.extensibility.ResourceTypeProvider;
import org.flywaydb.core.internal.util.Pair;

/**
 * Adds {@link FlywayJournal} to every Flyway instance, including those that an application creates for its other
 * databases. Flyway has no plugin type for callbacks, and a class in {@code db.callback} would replace the
 * application's own. It calls this type of plugin with the configuration before it collects the callbacks.
 */
public final class FlywayPlugin implements ResourceTypeProvider {
    /** Flyway's service loader calls this constructor. */
    public FlywayPlugin() {
    }

    @Override
    public synchronized List<Pair<String, ResourceType>> getPrefixTypePairs(Configuration configuration) {
        if (configuration instanceof ClassicConfiguration own
                && Stream.of(own.getCallbacks()).map(Callback::getCallbackName).noneMatch(FlywayJournal.JOURNAL::equals)) {
            own.setCallbacks(Stream.concat(Stream.of(own.getCallbacks()), Stream.of(FlywayJournal.callback()))
                    .toArray(Callback[]::new));
        }
        return List.of();
    }
}
