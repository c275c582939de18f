package assent.service;

/** The HTTP response to a call. Send the body in UTF-8. */
public record Response(int status, String body) {
    /** Returns the value of the {@code Content-Type} header. */
    public String contentType() {
        return status == 200 ? "application/json" : "text/plain; charset=utf-8";
    }
}
