package assent.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** The secrets with which a participant signs its calls. A call is accepted if it is signed with any of them. */
public final class Secrets {
    private static final String PREFIX = "whsec_";
    private static final String ALGORITHM = "HmacSHA256";
    private static final long TOLERANCE_SECONDS = 5 * 60;

    private final List<SecretKeySpec> keys = new ArrayList<>();

    private Secrets(String source, String text) {
        List<String> lines = text.replaceAll("#.*|[\"'\uFEFF]", " ").lines().map(String::strip).toList();
        for (int i = 0; i < lines.size(); i++) {
            if (!lines.get(i).isEmpty()) {
                keys.add(key(lines.get(i), "line " + (i + 1) + " of " + source));
            }
        }
        if (keys.isEmpty()) {
            throw new IllegalArgumentException("there is no secret in " + source);
        }
    }

    /**
     * Reads a file with one secret on each line, such as the participant's {@code service.secret}.
     *
     * @throws IllegalArgumentException if the file is not in UTF-8, or has no secret or a malformed one
     */
    public static Secrets read(Path file) throws IOException {
        try {
            return new Secrets(file.toString(), Files.readString(file, UTF_8));
        } catch (CharacterCodingException e) {
            throw new IllegalArgumentException(
                    file + " is not in UTF-8; convert it with 'iconv -f ENCODING -t UTF-8'", e);
        }
    }

    /**
     * Takes secrets of the form {@code whsec_...}.
     *
     * @throws IllegalArgumentException if there is no secret or a malformed one
     */
    public static Secrets of(String... secrets) {
        return new Secrets("the given secrets", String.join("\n", secrets));
    }

    private static SecretKeySpec key(String secret, String place) {
        try {
            if (secret.startsWith(PREFIX)) {
                byte[] key = Base64.getDecoder().decode(secret.substring(PREFIX.length()));
                if (key.length >= 24 && key.length <= 64) {
                    return new SecretKeySpec(key, ALGORITHM);
                }
            }
        } catch (IllegalArgumentException e) {
            // The decoder's message contains a character of the secret, so it is not passed on.
        }
        throw new IllegalArgumentException(place + " must be whsec_ and the base64 of 24 to 64 bytes");
    }

    /** Checks a signature as the Standard Webhooks specification describes, and returns the reason to reject it. */
    Optional<String> rejection(UnaryOperator<String> headers, byte[] body) {
        String id = headers.apply("webhook-id");
        String timestamp = headers.apply("webhook-timestamp");
        String signatures = headers.apply("webhook-signature");
        if (id == null || signatures == null || timestamp == null || !timestamp.matches("[0-9]{1,18}")) {
            return Optional.of("the call needs the headers webhook-id, webhook-timestamp and webhook-signature");
        }
        if (Math.abs(Long.parseLong(timestamp) - Instant.now().getEpochSecond()) > TOLERANCE_SECONDS) {
            return Optional.of("the timestamp differs from the service's clock by more than five minutes");
        }
        for (SecretKeySpec key : keys) {
            byte[] expected = sign(key, id + "." + timestamp + ".", body).getBytes(UTF_8);
            for (String signature : signatures.split(" ")) {
                if (MessageDigest.isEqual(expected, signature.getBytes(UTF_8))) {
                    return Optional.empty();
                }
            }
        }
        return Optional.of("no signature matches a secret of the service");
    }

    private static String sign(SecretKeySpec key, String prefix, byte[] body) {
        try {
            Mac mac = Mac.getInstance(ALGORITHM);
            mac.init(key);
            mac.update(prefix.getBytes(UTF_8));
            return "v1," + Base64.getEncoder().encodeToString(mac.doFinal(body));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime cannot compute " + ALGORITHM, e);
        }
    }
}
