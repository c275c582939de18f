package assent.spring;

import assent.client.AssentException;
import java.sql.SQLException;
import org.springframework.jdbc.support.JdbcTransactionManager;

/** Gives the cause of a failed commit the type that it has under Spring's managers for JDBC and JPA. */
final class CommitErrors {
    private CommitErrors() {
    }

    /** Returns null for a cause that those managers do not know. */
    static RuntimeException translate(Throwable cause, Persistence persistence) {
        if (cause instanceof TemporaryFailureException) {
            return translate(cause.getCause(), persistence);
        }
        if (cause instanceof SQLException error && Routes.HAS_JDBC) {
            return new JdbcTransactionManager().getExceptionTranslator().translate("JDBC commit", null, error);
        }
        if (cause instanceof RuntimeException error && !(cause instanceof AssentException)) {
            return persistence.translate(error);
        }
        return null;
    }
}
