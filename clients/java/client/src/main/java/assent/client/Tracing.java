package assent.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.reflect.Method;
import java.net.URLEncoder;
import java.util.Optional;
import java.util.regex.Pattern;

/** The label and the trace context that accompany a commit. */
final class Tracing {
    private static final int LABEL_BYTES_MAX = 64;
    private static final Pattern CONTROLS =
            Pattern.compile("[\\p{Cc}\\p{Cs}\\x{61c}\\x{200e}\\x{200f}\\x{2028}-\\x{202e}\\x{2066}-\\x{2069}]");
    private static final Optional<Api> API = Api.find();

    /** OpenTelemetry is optional, so its methods are called by reflection. */
    private record Api(Method current, Method context, Method valid, Method trace, Method span, Method sampled) {
        static Optional<Api> find() {
            try {
                Class<?> span = Class.forName("io.opentelemetry.api.trace.Span");
                Class<?> context = Class.forName("io.opentelemetry.api.trace.SpanContext");
                return Optional.of(new Api(span.getMethod("current"), span.getMethod("getSpanContext"),
                        context.getMethod("isValid"), context.getMethod("getTraceId"), context.getMethod("getSpanId"),
                        context.getMethod("isSampled")));
            } catch (ReflectiveOperationException | LinkageError e) {
                return Optional.empty();
            }
        }

        Optional<String> traceparent() {
            try {
                Object now = context.invoke(current.invoke(null));
                if (!(boolean) valid.invoke(now)) {
                    return Optional.empty();
                }
                String flags = (boolean) sampled.invoke(now) ? "01" : "00";
                return Optional.of("00-" + trace.invoke(now) + "-" + span.invoke(now) + "-" + flags);
            } catch (ReflectiveOperationException e) {
                return Optional.empty(); // A fault in tracing must not fail a commit.
            }
        }
    }

    private Tracing() {
    }

    /** Returns the header for this thread's current span, if it has one. */
    static Optional<String> traceparent() {
        return API.flatMap(Api::traceparent);
    }

    /** Returns the label as an element of the Prefer header. */
    static String labelPreference(String label) {
        if (label.getBytes(UTF_8).length > LABEL_BYTES_MAX || CONTROLS.matcher(label).find()) {
            throw new IllegalArgumentException(
                    "a label must have at most " + LABEL_BYTES_MAX + " bytes of UTF-8 without control characters");
        }
        return "assent-label=" + URLEncoder.encode(label, UTF_8).replace("+", "%20");
    }
}
