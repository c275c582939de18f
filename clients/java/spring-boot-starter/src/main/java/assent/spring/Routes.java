package assent.spring;

import assent.client.Snapshot;
import assent.jta.AssentDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.util.ClassUtils;

/** Finds out where a data source or a connection leads, through routers and other wrappers. */
final class Routes {
    static final boolean HAS_JDBC =
            ClassUtils.isPresent("org.springframework.jdbc.datasource.ConnectionHolder", Routes.class.getClassLoader());

    private Routes() {
    }

    /** Returns the data sources at the ends of all known routes. An Assent data source is such an end. */
    static List<DataSource> ends(DataSource source) {
        if (source == null) {
            return List.of();
        } else if (HAS_JDBC && source instanceof DelegatingDataSource wrapper) {
            return ends(wrapper.getTargetDataSource());
        } else if (HAS_JDBC && source instanceof AbstractRoutingDataSource router && isInitialized(router)) {
            return Stream.concat(router.getResolvedDataSources().values().stream(),
                    Stream.of(router.getResolvedDefaultDataSource()).filter(Objects::nonNull))
                    .flatMap(target -> ends(target).stream()).toList();
        }
        try {
            return List.of(source.isWrapperFor(AssentDataSource.class) ? source.unwrap(AssentDataSource.class) : source);
        } catch (SQLException | RuntimeException e) {
            return List.of(source); // A router of another kind may have no target outside a request.
        }
    }

    /** A subclass that chooses its targets itself need not register any. */
    private static boolean isInitialized(AbstractRoutingDataSource router) {
        try {
            return !router.getResolvedDataSources().isEmpty();
        } catch (IllegalStateException e) {
            return false;
        }
    }

    static boolean reachesAssent(DataSource source) {
        return ends(source).stream().anyMatch(AssentDataSource.class::isInstance);
    }

    static boolean reaches(DataSource source, Snapshot snapshot) {
        return ends(source).stream()
                .anyMatch(end -> end instanceof AssentDataSource own && snapshot.has(own.getDatabase()));
    }

    /** Returns whether the connection is Assent's. If so, it can no longer end a transaction of its own. */
    static boolean claim(Connection connection) throws SQLException {
        return connection.isWrapperFor(AssentDataSource.class) && connection.unwrap(AssentDataSource.class) != null
                || connection.isWrapperFor(Snapshot.class);
    }

    static SQLException strayConnection(String origin) {
        return new SQLException(origin + " has chosen a connection that is outside the current transaction or snapshot;"
                + " make its data source a bean, and name that bean in assent.data-sources", "25000");
    }
}
