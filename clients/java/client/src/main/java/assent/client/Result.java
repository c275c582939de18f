package assent.client;

import com.fasterxml.jackson.databind.DeserializationFeature;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.List;
import java.util.Optional;

/** The result of one operation of a committed transaction. */
public sealed interface Result {
    /** The operation returns nothing. */
    record None() implements Result {
    }

    /** The result of a read of one key, or of an addition that returns its sum. */
    record Value(Optional<Entry> entry) implements Result {
    }

    /** The result of a read of a range. */
    record Entries(List<Entry> entries, boolean truncated) implements Result {
    }

    /**
     * The result of an SQL statement. A cell is null, a {@link BigDecimal}, {@link Bytes} for data that is not
     * text, or a string in the server's notation.
     */
    record Rows(long count, List<String> columns, List<List<Object>> rows) implements Result {
    }

    /** The result of a call of a service. The body is the service's response to the prepare, and may be empty. */
    record Reply(String service, Bytes body) implements Result {
        /**
         * Decodes the body as JSON, and ignores members that the type does not have.
         *
         * @throws IllegalArgumentException if the body is empty, is not JSON, or does not fit the type
         */
        public <T> T decode(Class<T> type) {
            try {
                return Transport.JSON.readerFor(type).without(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                        .with(DeserializationFeature.FAIL_ON_TRAILING_TOKENS).readValue(body.toArray());
            } catch (IOException e) {
                throw new IllegalArgumentException("cannot decode the result of the service " + service, e);
            }
        }
    }

    /** The request was a repetition, and the result is no longer available. */
    record Lost(String reason) implements Result {
    }
}
