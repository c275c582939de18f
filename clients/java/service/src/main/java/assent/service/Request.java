package assent.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The parsed body of a call. The payload stays text: an abort must succeed even if the payload is beyond Jackson's
 * limits, because Assent would otherwise repeat it forever.
 */
record Request(Step step, Call call) {
    static final int MAX_BYTES = 128 << 10;

    private static final String MALFORMED =
            "the body must be a JSON object with step, id, service, created and payload";
    private static final Pattern ID = Pattern.compile("[A-Za-z0-9-]{1,64}");
    private static final JsonFactory PARSERS = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .streamReadConstraints(StreamReadConstraints.builder().maxNestingDepth(MAX_BYTES)
                    .maxNumberLength(MAX_BYTES).maxNameLength(MAX_BYTES).build())
            .build();

    /** Throws an {@link IllegalArgumentException} with a message for the caller if the body is malformed. */
    static Request parse(byte[] body) {
        try {
            Map<String, String> members = members(UTF_8.newDecoder().decode(ByteBuffer.wrap(body)).toString());
            String id = string(members.get("id"));
            if (!ID.matcher(id).matches()) {
                throw new IllegalArgumentException("the id must consist of 1 to 64 ASCII letters, digits and dashes");
            }
            require(members.containsKey("payload"));
            Instant created = Instant.ofEpochSecond(Long.parseLong(members.get("created")));
            return new Request(Step.named(string(members.get("step"))),
                    new Call(id, string(members.get("service")), created, members.get("payload")));
        } catch (IOException | NumberFormatException | DateTimeException e) {
            throw new IllegalArgumentException(MALFORMED, e);
        }
    }

    /** Maps the names of an object's members to their JSON text. */
    private static Map<String, String> members(String text) throws IOException {
        Map<String, String> members = new HashMap<>();
        try (JsonParser parser = PARSERS.createParser(text.toCharArray())) {
            require(parser.nextToken() == JsonToken.START_OBJECT);
            for (String name; (name = parser.nextFieldName()) != null;) {
                parser.nextToken();
                int start = (int) parser.currentTokenLocation().getCharOffset();
                parser.skipChildren().finishToken();
                members.put(name, text.substring(start, (int) parser.currentLocation().getCharOffset()));
            }
            require(parser.nextToken() == null);
        }
        return members;
    }

    private static String string(String json) throws IOException {
        require(json != null && json.startsWith("\""));
        return Call.JSON.readValue(json, String.class);
    }

    private static void require(boolean condition) {
        if (!condition) {
            throw new IllegalArgumentException(MALFORMED);
        }
    }
}
