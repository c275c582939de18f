package assent.spring;

import org.springframework.dao.TransientDataAccessException;

/**
 * Is among the causes of an exception if the transaction has committed nothing, and may succeed if it runs again.
 * {@code @Retryable} looks at the causes, and the outer exception keeps the type that applications already catch.
 */
public final class TemporaryFailureException extends TransientDataAccessException {
    private static final long serialVersionUID = 1;

    TemporaryFailureException(Throwable cause) {
        super(cause.getMessage(), cause);
    }
}
