package assent.service;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Instant;

/**
 * A reservation, which is one transaction's part in this service. All three steps receive the same values.
 *
 * @param id the reservation's id, of at most 64 ASCII letters, digits and dashes
 * @param service the participant's name in the cluster file
 * @param created when the transaction began
 * @param payload the JSON text that the application gave for this service
 */
public record Call(String id, String service, Instant created, String payload) {
    static final ObjectMapper JSON = new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

    /**
     * Decodes the payload with Jackson, and ignores members that the type does not have.
     *
     * @throws IllegalArgumentException if the payload does not fit the type
     */
    public <T> T payload(Class<T> type) {
        try {
            return JSON.readValue(payload, type);
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException("cannot decode the payload as " + type.getName(), e);
        }
    }
}
