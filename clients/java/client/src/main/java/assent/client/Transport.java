package assent.client;

import assent.client.Gateways.Health;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.StreamSupport;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;

/** Sends a request to one gateway after another until one of them answers. */
final class Transport {
    static final ObjectMapper JSON = new ObjectMapper();
    static final ExecutorService BACKGROUND = Executors.newCachedThreadPool(task -> {
        Thread thread = new Thread(task, "assent-request");
        thread.setDaemon(true);
        return thread;
    });

    /** A gateway closes the connection on a larger body before its refusal can be read. */
    private static final int MAX_BODY_BYTES = 64 << 20;
    private static final String PROTOCOL_HEADER = "Assent-Protocol";
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);
    private static final Set<String> FAILURES = Set.of("aborted", "refused", "unknown", "mixed");
    private static final Pattern TLS_MISMATCH =
            Pattern.compile("(?i)unrecognized (ssl|record)|fatal alert: (handshake|protocol|.*certificate|unknown_ca)");

    record Response(int status, String body, HttpHeaders headers) {
    }

    final Gateways gateways;
    final Entrance entrance = new Entrance();
    final Duration timeout;
    final List<String> urls;
    private final String token;
    private final SSLContext tls;
    private final Map<String, HttpClient> clients = new ConcurrentHashMap<>();

    Transport(List<String> urls, String token, Duration timeout, SSLContext tls) {
        if (urls.isEmpty() || timeout.toMillis() <= 0) {
            throw new IllegalArgumentException("a client needs at least one URL and a timeout greater than 0");
        }
        if (token != null && !token.strip().matches("[ -~]+")) {
            throw new IllegalArgumentException("the token must be one line of printable ASCII");
        }
        this.urls = urls.stream().map(Transport::checked).distinct().toList();
        this.gateways = new Gateways(this.urls, base -> BACKGROUND.submit(() -> probe(base)));
        this.token = token;
        this.timeout = timeout;
        this.tls = tls;
    }

    private static String checked(String url) {
        if (url.contains("@")) {
            throw new IllegalArgumentException("the URL must not contain a user or password; set a token instead");
        }
        if (!url.matches("https?://[^?#]+") || URI.create(url).getHost() == null) {
            throw new IllegalArgumentException(url + " must be http://HOST:PORT[/PATH] or https://HOST:PORT[/PATH]");
        }
        return url.replaceAll("/+$", "");
    }

    static ObjectNode object() {
        return JSON.createObjectNode();
    }

    static <T> List<T> list(JsonNode array, Function<JsonNode, T> convert) {
        return StreamSupport.stream(array.spliterator(), false).map(convert).toList();
    }

    static ObjectNode failure(String reason, String message) {
        return object().put("reason", reason).put("message", message);
    }

    /** Parses a response. One that is not a gateway's, such as a proxy's page, is a failure with the reason HTTP. */
    static ObjectNode parse(Response response, boolean aboutId) {
        int status = response.status();
        String body = response.body();
        try {
            JsonNode json = JSON.readTree(body);
            if (status == 400 && json.path("reason").asText().equals("INVALID")
                    && response.headers().firstValue(PROTOCOL_HEADER).isEmpty()) {
                return failure("OUTDATED_GATEWAY",
                        "the gateway is older than this package; upgrade all gateways before the packages");
            }
            String word = json.path("status").asText();
            boolean isFailure = status != 200 && FAILURES.contains(word) && json.has("reason");
            boolean isAnswer = aboutId ? status == 200 && word.equals("committed") && json.has("txid")
                    : status == 200 || json.has("found");
            if (json instanceof ObjectNode object && (isFailure || isAnswer)) {
                return object;
            }
        } catch (JsonProcessingException e) {
            // The text is reported below.
        }
        return failure("HTTP", "status " + status + ": " + body.substring(0, Math.min(body.length(), 200)))
                .put("repeatable", isTemporary(status));
    }

    static boolean isTemporary(int status) {
        return status >= 500 || status == 408 || status == 429;
    }

    /** Distinguishes a rejected handshake from a TLS connection that merely broke. */
    static boolean isTlsFailure(Throwable error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause instanceof CertificateException || cause instanceof SSLException
                    && TLS_MISMATCH.matcher(String.valueOf(cause.getMessage())).find()) {
                return true;
            }
        }
        return false;
    }

    /** Returns the gateway for a first attempt. */
    String url() {
        return gateways.choose(base -> false);
    }

    HttpClient http(String base) {
        return clients.computeIfAbsent(base, key -> {
            HttpClient.Builder builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1)
                    .connectTimeout(timeout.dividedBy(3));
            return (tls == null ? builder : builder.sslContext(tls)).build();
        });
    }

    /** The idle connections to a gateway that has not responded would probably not respond either. */
    void avoid(String base, Throwable cause) {
        gateways.note(base, Health.SILENT);
        if (cause instanceof TimeoutException) {
            clients.remove(base); // An HttpClient cannot close them, and a new one costs a thread.
        }
    }

    private Response probe(String base) throws ExecutionException, InterruptedException, TimeoutException {
        Response response = exchange(base, "GET", "/readyz", authorization(), new byte[0], PROBE_TIMEOUT);
        gateways.note(base, isTemporary(response.status()) ? Health.FAILING : Health.WORKING);
        return response;
    }

    HttpRequest.Builder request(String base, String path) {
        return request(base, path, authorization());
    }

    private static HttpRequest.Builder request(String base, String path, Map<String, String> headers) {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(base + path))
                .header(PROTOCOL_HEADER, "7").header("User-Agent", "assent-java");
        headers.forEach(request::header);
        return request;
    }

    private Map<String, String> authorization() {
        return new HashMap<>(token == null ? Map.of() : Map.of("Authorization", "Bearer " + token.strip()));
    }

    /** Returns the response, which may also say that a key or an outcome was not found. */
    JsonNode call(String method, String path, byte[] body, String id) {
        return call(method, path, body, id, new Attempts(timeout), Map.of());
    }

    JsonNode call(String method, String path, byte[] body, String id, Attempts attempts, Map<String, String> more) {
        if (body.length > MAX_BODY_BYTES) {
            throw new RefusedException(failure("TOO_LARGE", "the transaction is too large; split it"), id);
        }
        boolean decides = method.equals("PUT") || method.equals("DELETE");
        boolean mayHaveDecided = false;
        long firstNanos = System.nanoTime();
        int untried = urls.size();
        JsonNode failure;
        String base = url();
        do {
            long millis = Math.max(1, Math.min(Math.min(attempts.millisLeft(), timeout.toMillis() / 3), 299_000));
            Map<String, String> headers = authorization();
            headers.putAll(more);
            headers.put("Assent-Timeout", millis + "ms");
            if (mayHaveDecided && method.equals("PUT")) {
                headers.put("Idempotency-Age", Long.toString((System.nanoTime() - firstNanos) / 1_000_000 + 1));
            }
            try {
                Response response = exchange(base, method, path, headers, body, attempts.patience(millis));
                gateways.note(base, Health.WORKING);
                int status = response.status();
                ObjectNode answer = parse(response, id != null);
                if (!attempts.isUrgent() || status == 429 || answer.has("retry_after")) {
                    attempts.hold(base, response.headers().firstValue("Retry-After").orElse(""));
                }
                String reason = answer.path("reason").asText();
                if (!answer.has("reason") || !decides && id != null && reason.equals("NOT_FOUND")) {
                    return answer;
                }
                boolean mayBeForwarded = decides && !mayHaveDecided && reason.equals("HTTP");
                failure = answer.put("repeated", mayHaveDecided);
                if (answer.path("status").asText().equals("aborted")) {
                    throw new AbortedException(failure, id);
                } else if (answer.path("status").asText().equals("mixed")) {
                    throw new MixedException(failure, id);
                } else if (reason.equals("FORGOTTEN")
                        || reason.equals("UNREACHABLE") && method.equals("POST") && attempts.endsInOutage()) {
                    break;
                } else if (isTurnedAway(answer) && !mayHaveDecided) {
                    if (attempts.persists() && attempts.awaitQueue(this, answer)) {
                        continue;
                    }
                    break;
                } else if (status != 200 && !isTemporary(status) && !mayBeForwarded) {
                    // ID_REUSED also rules out an earlier attempt, because the id belongs to a different body.
                    throw mayHaveDecided && !reason.equals("ID_REUSED") ? new UnknownException(failure, id)
                            : new RefusedException(failure, id);
                }
                gateways.note(base, Health.FAILING);
                mayHaveDecided = decides;
            } catch (ExecutionException | TimeoutException e) {
                Throwable cause = e instanceof ExecutionException ? e.getCause() : e;
                avoid(base, cause);
                if (isTlsFailure(cause)) {
                    failure = failure("TLS", base + ": " + cause.getMessage());
                    if (attempts.tlsFailedEverywhere(this, base)) {
                        throw mayHaveDecided ? new UnknownException(failure, id) : new RefusedException(failure, id);
                    }
                    continue;
                }
                failure = failure("CONNECTION", base + ": " + (e instanceof TimeoutException ? "no response in time" : cause))
                        .put("repeatable", true);
                mayHaveDecided |= decides
                        && !(cause instanceof ConnectException || cause instanceof HttpConnectTimeoutException);
            } catch (InterruptedException e) {
                throw interrupted(id);
            }
        } while ((attempts.persists() || --untried > 0) && (base = attempts.pauseFor(this)) != null);
        // A block whose commit request has reached no gateway can still roll back.
        boolean isRefused = isTurnedAway(failure)
                || attempts.isForBlock() && !failure.path("reason").asText().equals("FORGOTTEN");
        throw isRefused && !mayHaveDecided ? new RefusedException(failure, id) : new UnknownException(failure, id);
    }

    /** Makes one attempt at one gateway, and returns nothing if there is no response. */
    Optional<Response> callOnce(String method, String path, byte[] body, Duration patience) {
        String base = url();
        try {
            Response response = exchange(base, method, path, authorization(), body, patience);
            gateways.note(base, isTemporary(response.status()) ? Health.FAILING : Health.WORKING);
            return Optional.of(response);
        } catch (ExecutionException | TimeoutException e) {
            avoid(base, e instanceof ExecutionException ? e.getCause() : e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return Optional.empty();
    }

    /** Restores the thread's interrupt, and returns the error that reports it. */
    static UnknownException interrupted(String id) {
        Thread.currentThread().interrupt();
        return new UnknownException(failure("INTERRUPTED", "the thread was interrupted"), id);
    }

    private static boolean isTurnedAway(JsonNode answer) {
        return answer.path("status").asText().equals("refused") && answer.has("retry_after");
    }

    private Response exchange(String base, String method, String path, Map<String, String> headers, byte[] body,
            Duration patience) throws ExecutionException, InterruptedException, TimeoutException {
        headers.put("Content-Type", "application/json");
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        HttpRequest request = request(base, path, headers).method(method, HttpRequest.BodyPublishers.ofByteArray(body))
                .build();
        // The future of sendAsync() completes in the common pool, which the application may have filled.
        Future<HttpResponse<String>> future =
                BACKGROUND.submit(() -> http(base).send(request, HttpResponse.BodyHandlers.ofString()));
        try {
            HttpResponse<String> response = future.get(patience.toMillis(), TimeUnit.MILLISECONDS);
            return new Response(response.statusCode(), response.body(), response.headers());
        } finally {
            future.cancel(true);
        }
    }
}
