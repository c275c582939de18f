import assent.client.AbortedException;
import assent.client.AssentClient;
import assent.client.Bytes;
import assent.client.Commit;
import assent.client.Level;
import assent.client.Operations;
import assent.client.Range;
import assent.client.RefusedException;
import assent.client.Result;
import assent.client.UnknownException;
import assent.client.Update;
import assent.client.Watch;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Tests the client. Arguments: GATEWAY TLS_GATEWAY CERTIFICATE TOKEN TLS_GATEWAY_PID. It stops the TLS gateway. */
final class ClientChecks {
    private static final Duration PATIENT = Duration.ofSeconds(90);

    private ClientChecks() {
    }

    public static void main(String[] args) throws Exception {
        // On a small machine, CompletableFuture would not use the common pool.
        System.setProperty("java.util.concurrent.ForkJoinPool.common.parallelism", "2");
        AssentClient db = AssentClient.builder(args[0]).timeout(PATIENT).build();
        data(db);
        retries(db, new Relay(args[0]));
        framing(db);
        access(db, args);
        System.exit(0);
    }

    private static void data(AssentClient db) {
        Checks.check("binary keys and 64-bit integers survive, at every read level", () -> {
            Bytes key = Bytes.of(new byte[] {'d', 'c', '1', '/', ' ', '+', '%', 0, -1});
            Commit commit = db.commit(new Operations().put(key, key).add("dc1/big", Long.MAX_VALUE).returningSum());
            Checks.equal(((Result.Value) commit.results().get(1)).entry().get().value().toLong(), Long.MAX_VALUE);
            for (Level level : List.of(Level.STRONG.at("dc1"), Level.snapshot(commit.timestamp()),
                    Level.session(commit.session()))) {
                Checks.equal(db.get(key, level).get().value(), key);
            }
            Checks.equal(db.get(Bytes.of("dc1/none"), Level.EVENTUAL), Optional.empty());
            Checks.equal(db.get(Bytes.of("dc1/none"), Level.bounded(PATIENT)), Optional.empty());
        });
        Checks.check("a scan follows its pages", () -> {
            for (int hundreds = 0; hundreds < 11; hundreds++) {
                Operations operations = new Operations();
                for (int i = 0; i < 100; i++) {
                    operations.put("dc1/many/" + hundreds + "/" + i, "");
                }
                db.commit(operations);
            }
            Checks.equal(db.scan(Range.prefix("dc1/many/"), Level.SNAPSHOT).count(), 1100L);
            Commit commit = db.commit(new Operations().read(Range.between("dc1/many/", "dc1/many0"), 3));
            Checks.equal(((Result.Entries) commit.results().get(0)).entries().size(), 3);
        });
        Checks.check("checks and bounds abort a transaction", () -> {
            db.commit(new Operations().put("dc1/c", "5"));
            db.commit(new Operations().checkValue("dc1/c", "5").checkAtLeast("dc1/c", 5)
                    .checkVersion(db.get("dc1/c").get()).read("dc1/c"));
            Checks.fails(AbortedException.class, "CHECK_FAILED",
                    () -> db.commit(new Operations().checkExists("dc1/c", false)));
            Checks.fails(AbortedException.class, "", () -> db.commit(new Operations().add("dc1/c", -6, 0, 9)));
        });
        Checks.check("an id commits once, and can be looked up or cancelled", () -> {
            String id = db.newId() + "/ ?";
            Operations add = new Operations().add("dc1/" + id, 1);
            Checks.equal(db.outcome(id), Optional.empty());
            Checks.equal(db.commit(id, add).txid(), db.commit(id, add).txid());
            Checks.equal(db.cancel(id).get().txid(), db.outcome(id).get().txid());
            Checks.fails(RefusedException.class, id, () -> db.commit(id, new Operations().delete("dc1/c")));
            Checks.equal(db.cancel(id + 2), Optional.empty());
            Checks.fails(AbortedException.class, "", () -> db.commit(id + 2, add));
            Checks.equal(db.get("dc1/" + id).get().value().toLong(), 1L);
        });
        Checks.check("run repeats a function whose read has changed", () -> {
            AtomicInteger calls = new AtomicInteger();
            long seen = db.run(txn -> {
                long value = txn.get("dc1/c").get().value().toLong();
                if (calls.incrementAndGet() == 1) {
                    db.commit(new Operations().add("dc1/c", 1));
                }
                txn.put("dc1/c", String.valueOf(2 * value));
                Checks.fails(IllegalStateException.class, "has written", () -> txn.scan(Range.prefix("dc1/c")));
                return value;
            });
            Checks.equal(List.of(seen, db.get("dc1/c").get().value().toLong()), List.of(6L, 12L));
        });
        Checks.check("SQL has typed parameters, rows and errors", () -> {
            BigDecimal exact = new BigDecimal("12345678901234567890.12");
            Commit commit = db.commit(new Operations().guard("g").sql("ledger", "SELECT $1::numeric, $2::text,"
                    + " $3::bytea, extract(epoch FROM $4::timestamptz)::int, cardinality($5::int[])",
                    exact, null, new byte[] {-1}, Instant.ofEpochSecond(7, 1), List.of(1, 2)).expectRows(1));
            Checks.equal(((Result.Rows) commit.results().get(1)).rows(), List.of(
                    Arrays.asList(exact, null, Bytes.of(new byte[] {-1}), new BigDecimal(7), new BigDecimal(2))));
            Checks.equal(Checks.fails(AbortedException.class, "SQL_FAILED",
                    () -> db.commit(new Operations().sql("ledger", "SELECT 1 / 0"))).sqlState().get(), "22012");
        });
        Checks.check("invalid settings and an unknown database are refused", () -> {
            Checks.fails(IllegalArgumentException.class, "must be http", () -> AssentClient.builder("unix:x").build());
            Checks.fails(IllegalArgumentException.class, "surrogate", () -> Bytes.of("\ud800"));
            Checks.fails(RefusedException.class, "1 to 256", () -> db.newBranches("ledger", PATIENT, 257));
            Checks.fails(RefusedException.class, "nowhere", () -> db.newBranch("nowhere", PATIENT));
        });
    }

    private static void retries(AssentClient db, Relay relay) {
        AssentClient relayed = AssentClient.builder(relay.url).timeout(PATIENT).build();
        Checks.check("a commit whose response is lost is repeated, and applied once", () -> {
            AtomicInteger calls = new AtomicInteger();
            relay.hook = (step, path) -> {
                if (step.equals("after PUT") && calls.incrementAndGet() == 1) {
                    throw new IOException();
                }
                return step.equals("after PUT") && calls.get() == 2 ? 502 : 0;
            };
            String key = "dc1/" + db.newId();
            relayed.commit(new Operations().add(key, 1));
            Checks.equal(List.of(calls.get(), db.get(key).get().value().toLong()), List.of(3, 1L));
        });
        Checks.check("a refusal after an attempt that may have arrived is an unknown outcome", () -> {
            AtomicInteger calls = new AtomicInteger();
            relay.hook = (step, path) -> calls.incrementAndGet() == 1 ? 504 : 401;
            Checks.fails(UnknownException.class, "401", () -> relayed.commit(new Operations().put("dc1/x", "")));
        });
    }

    /** Returns a client whose connections each get the next response, and are then closed unless it is incomplete. */
    private static AssentClient scripted(Duration timeout, String... responses) throws IOException {
        ServerSocket server = new ServerSocket(0, 9, InetAddress.getByName("127.0.0.1"));
        new Thread(new FutureTask<>(() -> {
            for (String response : responses) {
                Socket socket = server.accept();
                BufferedReader request = new BufferedReader(new InputStreamReader(socket.getInputStream()));
                while (!request.readLine().isEmpty()) {
                    continue;
                }
                socket.getOutputStream().write(response.replace("\n", "\r\n").getBytes());
                if (response.endsWith("{")) {
                    request.read();
                }
                socket.close();
            }
            return null;
        })).start();
        return AssentClient.builder("http://127.0.0.1:" + server.getLocalPort()).timeout(timeout).build();
    }

    private static void framing(AssentClient db) {
        String body = "{\"branch\": \"b\", \"begin\": [], \"prepare\": []}";
        Checks.check("responses may be chunked, end with the connection, or follow a closed or broken one", () -> {
            AssentClient client = scripted(PATIENT,
                    "HTTP/1.1 103 Hints\n\nHTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n1;a=b\n \n"
                            + Integer.toHexString(body.length()) + "\n" + body + "\n0\nTrailer: t\n\n",
                    "nonsense\n", "HTTP/1.1 200 OK\nContent-Length: x\n\n",
                    "HTTP/1.1 200 OK\nContent-Length: 99\n\n" + body,
                    "HTTP/1.0 200 OK\n\n" + " ".repeat(50000) + body);
            for (int i = 0; i < 2; i++) {
                Checks.equal(client.newBranch("ledger", PATIENT).name(), "b");
            }
        });
        Checks.check("a response that stops after its headers is given up at the timeout", () -> {
            AssentClient client = scripted(Duration.ofMillis(100), "HTTP/1.1 200 OK\nContent-Length: 9\n\n{");
            Checks.fails(UnknownException.class, "CONNECTION", () -> client.get("dc1/x"));
        });
        Checks.check("a request that exceeds the gateway's limit is refused", () -> {
            Operations large = new Operations().put("dc1/x", "x".repeat(17 << 20));
            Checks.fails(RefusedException.class, "TOO_LARGE", () -> db.commit(large));
        });
    }

    private static void access(AssentClient db, String[] args) throws Exception {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (InputStream in = Files.newInputStream(Path.of(args[2]))) {
            store.setCertificateEntry("gateway", CertificateFactory.getInstance("X.509").generateCertificate(in));
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
        Operations put = new Operations().put("dc1/w/a", "1");

        Checks.check("an untrusted certificate is refused at once", () -> {
            AssentClient client = AssentClient.builder(args[1]).token(args[3]).timeout(PATIENT).build();
            Checks.fails(RefusedException.class, "TLS", () -> client.commit(put));
            Checks.fails(RefusedException.class, "TLS", () -> client.watch(Range.prefix("dc1/")));
        });
        Checks.check("a gateway with an untrusted certificate is passed over", () -> {
            AssentClient.builder(args[1], args[0]).timeout(PATIENT).build().commit(put);
            AssentClient.builder(args[1], args[0]).timeout(PATIENT).build().watch(Range.prefix("dc1/")).close();
        });
        Checks.check("a wrong token is refused at once", () -> {
            AssentClient client = AssentClient.builder(args[1]).tls(tls).token("wrong").timeout(PATIENT).build();
            Checks.fails(RefusedException.class, "token", () -> client.commit(put));
            Checks.fails(RefusedException.class, "token", () -> client.watch(Range.prefix("dc1/")));
        });
        Checks.check("a commit over TLS does not wait for the common pool", () -> {
            Semaphore release = new Semaphore(0);
            int threads = ForkJoinPool.getCommonPoolParallelism();
            for (int n = 0; n < threads; n++) {
                ForkJoinPool.commonPool().execute(release::acquireUninterruptibly);
            }
            try {
                Checks.eventually(() -> release.getQueueLength() == threads);
                AssentClient.builder(args[1]).tls(tls).token(args[3]).timeout(PATIENT).build().commit(put);
            } finally {
                release.release(threads);
            }
        });
        Checks.check("a watch over TLS continues at the next gateway without a gap", () -> {
            AssentClient client =
                    AssentClient.builder(args[1], args[0]).tls(tls).token(args[3]).timeout(PATIENT).build();
            try (Watch watch = client.watch(Range.prefix("dc1/w/"))) {
                Checks.equal(client.commit(put).timestamp(), watch.next().timestamp());
                ProcessHandle.of(Long.parseLong(args[4])).orElseThrow().destroyForcibly();
                Commit commit = db.commit(new Operations().delete("dc1/w/a"));
                Checks.equal(watch.next().changes(), List.of(new Update.Delete(commit.txid(), Bytes.of("dc1/w/a"))));
            }
        });
    }
}
