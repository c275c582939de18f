package assent.client;

import assent.client.Transport.Response;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.http.HttpHeaders;
import java.net.http.HttpResponse;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Delivers commits once and in order, and reconnects when necessary. Only one thread at a time may use it. */
public final class Watch implements AutoCloseable {
    /** A gateway sends the position every ten seconds, so a longer silence means that the connection is lost. */
    private static final long SILENCE_SECONDS = 25;

    private final Transport transport;
    private final Range range;
    private long position;
    private Lines lines;
    private boolean closed;

    Watch(Transport transport, Range range, long since) {
        this.transport = transport;
        this.range = range;
        this.position = since;
        nextEvent(); // The first event is the position. The watch has begun when it arrives.
    }

    /** Waits for the next commit. It throws {@link UnknownException} if the thread is interrupted. */
    public Update next() {
        JsonNode event;
        do {
            event = nextEvent();
        } while (!event.has("changes"));
        return new Update(position, Transport.list(event.get("changes"), Update::change));
    }

    @Override
    public void close() {
        closed = true;
        disconnect();
    }

    private void disconnect() {
        if (lines != null) {
            lines.subscription.thenAccept(Flow.Subscription::cancel);
            lines.response.cancel(true);
            lines = null;
        }
    }

    private JsonNode nextEvent() {
        if (closed) {
            throw new IllegalStateException("the watch is closed");
        }
        Attempts attempts = null;
        String next = null;
        while (true) {
            if (lines == null) {
                lines = new Lines(next == null ? transport.url() : next);
            }
            String base = lines.base;
            try {
                JsonNode event = lines.nextEvent();
                position = event.get("timestamp").asLong();
                return event;
            } catch (RefusedException e) {
                disconnect();
                throw e;
            } catch (InterruptedException e) {
                disconnect();
                Thread.currentThread().interrupt();
                throw new UnknownException(Transport.failure("INTERRUPTED", "the thread was interrupted"), null);
            } catch (IOException e) {
                String retryAfter = lines.headers.firstValue("Retry-After").orElse("");
                boolean hasResponded = Transport.isTemporary(lines.status);
                disconnect();
                attempts = attempts == null ? new Attempts(transport.timeout) : attempts;
                if (Transport.isTlsFailure(e) && attempts.tlsFailedEverywhere(transport, base)) {
                    throw new RefusedException(Transport.failure("TLS", base + ": " + e.getMessage()), null);
                }
                if (hasResponded) {
                    transport.gateways.note(base, Gateways.Health.FAILING);
                } else {
                    transport.avoid(base, e);
                }
                attempts.hold(base, retryAfter);
                next = attempts.pauseFor(transport);
                if (next == null) {
                    throw new UnknownException(Transport.failure("CONNECTION", base + ": " + e.getMessage()), null);
                }
            }
        }
    }

    /** One connection. It requests a line only after the previous one was taken, which bounds its memory. */
    private final class Lines implements Flow.Subscriber<String> {
        final String base;
        final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
        final CompletableFuture<?> response;
        private final BlockingQueue<Object> queue = new LinkedBlockingQueue<>();
        private volatile int status;
        private volatile HttpHeaders headers = HttpHeaders.of(Map.of(), (_, _) -> true);

        Lines(String base) {
            this.base = base;
            String path = "/v1/watch?" + range.query() + (position == 0 ? "" : "&since=" + position);
            response = transport.http(base).sendAsync(transport.request(base, path).build(), head -> {
                headers = head.headers();
                status = head.statusCode();
                return HttpResponse.BodySubscribers.fromLineSubscriber(this);
            });
            response.whenComplete((result, error) -> {
                if (error != null) {
                    onError(error);
                }
            });
        }

        JsonNode nextEvent() throws IOException, InterruptedException {
            String data = null;
            while (true) {
                Object item = queue.poll(SILENCE_SECONDS, TimeUnit.SECONDS);
                if (status != 0 && status != 200 && !Transport.isTemporary(status)) {
                    String body = item instanceof String text ? text : "";
                    throw new RefusedException(Transport.parse(new Response(status, body, headers), false), null);
                }
                if (!(item instanceof String line)) {
                    throw item == null ? new IOException("the gateway is silent") : new IOException((Throwable) item);
                }
                subscription.join().request(1);
                if (line.startsWith("data: ")) {
                    data = line.substring("data: ".length());
                } else if (line.isEmpty() && data != null) {
                    JsonNode event = Transport.parse(new Response(status, data, headers), false);
                    if (event.has("reason")) {
                        throw new RefusedException(event, null);
                    }
                    return event;
                }
            }
        }

        @Override
        public void onSubscribe(Flow.Subscription accepted) {
            subscription.complete(accepted);
            accepted.request(1);
        }

        @Override
        public void onNext(String line) {
            queue.add(line);
        }

        @Override
        public void onError(Throwable error) {
            queue.add(error);
        }

        @Override
        public void onComplete() {
            queue.add(new IOException("the gateway ended the stream with status " + status));
        }
    }
}
