import assent.client.AbortedException;
import assent.client.AssentClient;
import assent.client.Operations;
import assent.client.RefusedException;
import assent.client.Result;
import assent.client.UnknownException;
import assent.jta.AssentTransactionManager;
import assent.service.Secrets;
import assent.service.ServiceHandler;
import jakarta.transaction.RollbackException;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;
import org.postgresql.ds.PGSimpleDataSource;

/** Checks the handler's settings and the client's call operation. Usage: CallChecks LEDGER_JDBC_URL GATEWAY_URL */
final class CallChecks {
    private static final Duration PATIENT = Duration.ofSeconds(90);

    record Room(String name, long number) {
    }

    private static String secret(int bytes) {
        return "whsec_" + Base64.getEncoder().encodeToString(new byte[bytes]);
    }

    private static void checkSettings(DataSource ledger) {
        Checks.check("a malformed secret is refused, and is not shown", () -> {
            Secrets.of(secret(24), secret(64));
            for (String bad : List.of(secret(23), secret(65), secret(32).substring(6), secret(33) + "!")) {
                Exception e = Checks.fails(IllegalArgumentException.class, "", () -> Secrets.of(secret(32), bad));
                Checks.equal(e.getMessage(),
                        "line 2 of the given secrets must be whsec_ and the base64 of 24 to 64 bytes");
            }
        });
        Checks.check("a file in another encoding gets the conversion", () -> Checks.fails(
                IllegalArgumentException.class, "iconv",
                () -> Secrets.read(Path.of(System.getenv("WORK"), "wide-secrets"))));
        Checks.check("a handler needs a secret and a retention", () -> {
            Checks.fails(IllegalArgumentException.class, "there is no secret", () -> Secrets.of(" "));
            Checks.fails(IllegalArgumentException.class, "retention",
                    () -> new ServiceHandler(ledger, Secrets.of(secret(32)), new RoomService(), Duration.ZERO));
        });
    }

    private static Operations trip(String flight, Object room) {
        return new Operations().call("seats", Map.of("flight", flight)).add("dc1/trips", 1).call("rooms", room);
    }

    private static void checkClient(AssentClient client) {
        String id = client.newId();
        Operations trip = trip("AS101", Map.of("result",
                Map.of("name", "Zoë 🛏", "number", 9007199254740993L, "price", new BigDecimal("100.00"))));
        Checks.check("two services and a key commit, and the results are decoded", () -> {
            List<Result> results = client.commit(id, trip).results();
            Result.Reply seat = (Result.Reply) results.get(0);
            Checks.equal(seat.service() + " " + seat.body(), "seats {\"left\":999}");
            Checks.equal(((Result.Reply) results.get(2)).decode(Room.class), new Room("Zoë 🛏", 9007199254740993L));
            Checks.fails(IllegalArgumentException.class, "result of the service seats", () -> seat.decode(int[].class));
        });
        Checks.check("a repeated commit reports that the result is lost",
                () -> Checks.equal(client.commit(id, trip).results().get(0).getClass(), Result.Lost.class));
        Checks.check("a refusal aborts the transaction with the service's reason",
                () -> Checks.equal(Checks.fails(AbortedException.class, "seats: no seat is available",
                        () -> client.commit(trip("XX000", Map.of()))).reason(), "SERVICE_REFUSED"));
        Checks.check("a failure aborts the transaction", () -> Checks.equal(Checks.fails(AbortedException.class, "",
                () -> client.commit(trip("AS101", Map.of("fail", "on purpose")))).reason(), "SERVICE_FAILED"));
        Checks.check("a client honors Retry-After, and keeps digits", () -> {
            String digits = "123456789012345678901234567890.10";
            AssentClient limited = AssentClient.builder(System.getenv("LIMITER")).timeout(PATIENT).build();
            Checks.fails(AbortedException.class, "waited with " + digits,
                    () -> limited.commit(new Operations().call("rooms", new BigDecimal(digits))));
        });
        Checks.check("a client repeats a refused transaction only after a burst", () -> {
            AssentClient limited = AssentClient.builder(System.getenv("LIMITER")).timeout(PATIENT).build();
            AssentClient hasty = AssentClient.builder(System.getenv("LIMITER")).timeout(Duration.ofMillis(300)).build();
            String first = Checks.fails(RefusedException.class, "full",
                    () -> limited.commit(new Operations().call("rooms", "sustained"))).id().orElseThrow();
            Checks.equal(Checks.fails(RefusedException.class, first, // It is not sent.
                    () -> limited.commit(new Operations().call("rooms", "sustained"))).retryAfter().orElseThrow(),
                    Duration.ofSeconds(1));
            Checks.fails(AbortedException.class, "waited", () -> limited.commit(new Operations().call("rooms", "burst")));
            Checks.fails(UnknownException.class, "", () -> hasty.commit(new Operations().call("rooms", "doubt")));
        });
        Checks.check("a payload that cannot be encoded is refused", () -> {
            Checks.fails(IllegalArgumentException.class, "for the service rooms", () -> trip("AS101", new Object()));
            Checks.fails(IllegalArgumentException.class, "surrogate", () -> trip("AS101", "\ud800"));
        });
    }

    private static void pay(AssentTransactionManager manager, DataSource ledger, Object room) throws Exception {
        manager.begin();
        manager.operations().call("rooms", room);
        try (Connection connection = ledger.getConnection()) {
            RoomService.execute(connection, "UPDATE account SET balance = balance - 30 WHERE name = 'alice'");
        }
        manager.commit();
    }

    public static void main(String[] args) {
        PGSimpleDataSource database = new PGSimpleDataSource();
        database.setUrl(args[0]);
        checkSettings(database);
        AssentClient client = AssentClient.builder(args[1]).timeout(PATIENT).build();
        checkClient(client);

        AssentTransactionManager manager = new AssentTransactionManager(client, PATIENT.multipliedBy(4), PATIENT);
        DataSource ledger = manager.dataSource("ledger", database);
        Checks.check("a Jakarta transaction calls a service, and rolls back after a refusal", () -> {
            pay(manager, ledger, Map.of());
            Checks.fails(RollbackException.class, "rooms: full", () -> pay(manager, ledger, Map.of("refuse", "full")));
        });
    }
}
