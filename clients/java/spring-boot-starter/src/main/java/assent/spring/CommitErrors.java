package assent.spring;

import assent.client.AssentException;
import java.sql.SQLException;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.util.ClassUtils;

/** Gives the cause of a failed commit the type that it has under Spring's managers for JDBC and JPA. */
final class CommitErrors {
    private static final boolean HAS_JDBC = ClassUtils.isPresent(
            "org.springframework.jdbc.support.JdbcTransactionManager", CommitErrors.class.getClassLoader());

    private CommitErrors() {
    }

    /** Returns null for a cause that those managers do not know. */
    static RuntimeException translate(Throwable cause, Iterable<PersistenceUnit> units) {
        if (cause instanceof SQLException error && HAS_JDBC) {
            return new JdbcTransactionManager().getExceptionTranslator().translate("JDBC commit", null, error);
        }
        if (cause instanceof RuntimeException error && !(cause instanceof AssentException)
                && units.iterator().hasNext()) {
            return units.iterator().next().translate(error);
        }
        return null;
    }
}
