package assent.client;

import com.fasterxml.jackson.databind.JsonNode;

/** The request had no effect. Unless {@link #retryAfter} is present, change the request or the configuration. */
public final class RefusedException extends AssentException {
    private static final long serialVersionUID = 1;

    RefusedException(JsonNode failure, String id) {
        super(failure, id);
    }
}
