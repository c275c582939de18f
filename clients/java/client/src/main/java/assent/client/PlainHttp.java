package assent.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import assent.client.Transport.Response;
import java.io.IOException;
import java.lang.ref.Cleaner;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedDeque;

/**
 * Sends requests to one gateway on the calling thread, without TLS and without a proxy. That is the usual way to reach
 * a gateway on the same host, where java.net.http would spend more CPU time on a request than the gateway does.
 */
final class PlainHttp {
    private static final Cleaner CLEANER = Cleaner.create();
    /** This is shorter than the time after which the gateway closes an idle connection by default. */
    private static final long IDLE_NANOS = Duration.ofSeconds(30).toNanos();

    private record Idle(PlainConnection connection, long sinceNanos) {
    }

    private final URI base;
    private final Duration connectTimeout;
    /** The connection that was used last comes first. */
    private final Deque<Idle> idle = new ConcurrentLinkedDeque<>();

    PlainHttp(String url, Duration connectTimeout) {
        this.base = URI.create(URI.create(url).toASCIIString());
        this.connectTimeout = connectTimeout;
        Deque<Idle> connections = idle;
        CLEANER.register(this, () -> connections.forEach(each -> each.connection.close()));
    }

    static boolean canReach(String url) {
        ProxySelector proxies = ProxySelector.getDefault();
        return url.startsWith("http:")
                && (proxies == null || proxies.select(URI.create(url)).equals(List.of(Proxy.NO_PROXY)));
    }

    /** The path and the headers must already be valid ASCII. */
    Response send(String method, String path, Map<String, String> headers, byte[] body, Duration patience)
            throws IOException, InterruptedException {
        long start = System.nanoTime();
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        PlainConnection connection = takeIdle();
        boolean isNew = connection == null;
        connection = isNew ? new PlainConnection() : connection;
        try {
            if (isNew) {
                connection.connect(new InetSocketAddress(base.getHost(), base.getPort() < 0 ? 80 : base.getPort()),
                        start + Math.min(connectTimeout.toNanos(), patience.toNanos()));
            }
            return connection.exchange(request(method, path, headers, body), start + patience.toNanos());
        } finally {
            release(connection);
        }
    }

    void closeIdle() {
        for (Idle each; (each = idle.pollFirst()) != null;) {
            each.connection.close();
        }
    }

    private ByteBuffer request(String method, String path, Map<String, String> headers, byte[] body) {
        StringBuilder text = new StringBuilder(256).append(method).append(' ').append(base.getRawPath()).append(path)
                .append(" HTTP/1.1\r\nHost: ").append(base.getRawAuthority());
        headers.forEach((name, value) -> text.append("\r\n").append(name).append(": ").append(value));
        byte[] head = text.append("\r\nContent-Length: ").append(body.length).append("\r\n\r\n").toString()
                .getBytes(ISO_8859_1);
        return ByteBuffer.allocate(head.length + body.length).put(head).put(body).flip();
    }

    private PlainConnection takeIdle() {
        for (Idle each; (each = idle.pollFirst()) != null; each.connection.close()) {
            if (System.nanoTime() - each.sinceNanos < IDLE_NANOS && each.connection.isStillOpen()) {
                return each.connection;
            }
        }
        return null;
    }

    private void release(PlainConnection connection) {
        long now = System.nanoTime();
        if (connection.isReusable()) {
            idle.addFirst(new Idle(connection, now));
        } else {
            connection.close();
        }
        Idle oldest = idle.peekLast();
        if (oldest != null && now - oldest.sinceNanos >= IDLE_NANOS && idle.removeLastOccurrence(oldest)) {
            oldest.connection.close();
        }
    }
}
