package assent.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import java.io.IOException;
import java.util.Objects;

/** Serves a {@link ServiceHandler} in the JDK's HTTP server. Give the server an executor for concurrent calls. */
public final class HttpServerAdapter implements HttpHandler {
    private static final int NO_BODY = -1;

    private final ServiceHandler handler;

    public HttpServerAdapter(ServiceHandler handler) {
        this.handler = Objects.requireNonNull(handler, "handler");
    }

    @Override
    public void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            if (!exchange.getRequestMethod().equals("POST")) {
                exchange.getResponseHeaders().set("Allow", "POST");
                exchange.sendResponseHeaders(405, NO_BODY);
                return;
            }
            Response response = handler.handle(exchange.getRequestHeaders()::getFirst, exchange.getRequestBody());
            byte[] body = response.body().getBytes(UTF_8);
            exchange.getResponseHeaders().set("Content-Type", response.contentType());
            exchange.sendResponseHeaders(response.status(), body.length == 0 ? NO_BODY : body.length);
            if (body.length > 0) {
                exchange.getResponseBody().write(body);
            }
        }
    }
}
