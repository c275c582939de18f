package assent.service;

import java.util.Objects;

/** Refuses a reservation in {@link Service#prepare}. The transaction aborts with {@code SERVICE_REFUSED}. */
public class RefusalException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** The reason is one line of text, of which the application receives the first 400 bytes. */
    public RefusalException(String reason) {
        super(Objects.requireNonNull(reason, "reason"));
    }
}
