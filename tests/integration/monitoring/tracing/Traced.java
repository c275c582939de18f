import assent.client.AssentClient;
import assent.client.Operations;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.TraceFlags;
import io.opentelemetry.api.trace.TraceState;

/** Traced URL TRACE SPAN LABEL: commits in that span, under the id java. */
public final class Traced {
    private Traced() {
    }

    public static void main(String[] args) {
        Span.wrap(SpanContext.create(args[1], args[2], TraceFlags.getSampled(), TraceState.getDefault())).makeCurrent();
        AssentClient client = AssentClient.builder(args[0]).build();
        client.commit("java", new Operations().label(args[3]).combine(false).put("a", "1"));
        try {
            new Operations().label("\n");
        } catch (IllegalArgumentException expected) {
            return;
        }
        throw new AssertionError("a bad label was accepted");
    }
}
