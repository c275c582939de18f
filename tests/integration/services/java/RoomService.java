import assent.service.Call;
import assent.service.HttpServerAdapter;
import assent.service.RefusalException;
import assent.service.Secrets;
import assent.service.Service;
import assent.service.ServiceHandler;
import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import javax.sql.DataSource;
import org.mariadb.jdbc.MariaDbDataSource;

/** The service that helper_cases.py describes. Usage: RoomService PORT SECRET_FILE DATABASE=JDBC_URL... */
final class RoomService implements Service {
    record Payload(String hold, String ignore, String once, String refuse, String fail, String panic, JsonNode result,
            boolean echo) {
    }

    private static final Set<String> RAN_ONCE = ConcurrentHashMap.newKeySet();

    @Override
    public Object prepare(Connection tx, Call call) throws Exception {
        return perform(tx, call, "available = available - 1, reserved = reserved + 1");
    }

    @Override
    public void commit(Connection tx, Call call) throws Exception {
        perform(tx, call, "reserved = reserved - 1, sold = sold + 1");
    }

    @Override
    public void abort(Connection tx, Call call) throws Exception {
        perform(tx, call, "reserved = reserved - 1, available = available + 1");
    }

    private static Object perform(Connection tx, Call call, String change) throws Exception {
        Payload payload = call.payload(Payload.class);
        execute(tx, "UPDATE stock SET " + change);
        if (payload.hold != null) {
            for (Path file = Files.createFile(Path.of(payload.hold)); Files.exists(file);) {
                Thread.sleep(5);
            }
        }
        if (payload.ignore != null) {
            try {
                execute(tx, payload.ignore);
            } catch (SQLException e) {
                // The handler must notice that the transaction has failed.
            }
        } else if (payload.once != null && RAN_ONCE.add(call.id() + change)) {
            try {
                execute(tx, payload.once);
            } catch (SQLException e) {
                throw new IllegalStateException("wrapped", e);
            }
        } else if (payload.refuse != null) {
            throw new RefusalException(payload.refuse);
        } else if (payload.fail != null) {
            throw new SQLException(payload.fail);
        } else if (payload.panic != null) {
            throw new AssertionError(payload.panic);
        } else if (payload.echo) {
            return List.of(call.id(), call.service(), call.created().getEpochSecond(),
                    call.payload(JsonNode.class), call.payload());
        }
        return payload.result;
    }

    static void execute(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    private static Object state(DataSource pool) throws SQLException {
        try (Connection connection = pool.getConnection(); Statement statement = connection.createStatement()) {
            ResultSet row = statement.executeQuery("SELECT * FROM stock");
            row.next();
            return List.of(row.getInt(1), row.getInt(2), row.getInt(3));
        }
    }

    private static HttpHandler printing(Callable<Object> value) {
        return exchange -> {
            try (exchange) {
                byte[] body = value.call().toString().getBytes();
                exchange.sendResponseHeaders(200, body.length);
                exchange.getResponseBody().write(body);
            } catch (Exception e) {
                e.printStackTrace();
                throw new IOException(e);
            }
        };
    }

    public static void main(String[] args) throws Exception {
        System.setProperty("sun.net.httpserver.nodelay", "true");
        Secrets secrets = Secrets.read(Path.of(args[1]));
        Service service = new RoomService();
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
        for (String argument : List.of(args).subList(2, args.length)) {
            String[] parts = argument.split("=", 2);
            String path = "/" + parts[0];
            if (parts[0].equals("missing")) {
                server.createContext(path + "/assent",
                        new HttpServerAdapter(new ServiceHandler(new MariaDbDataSource(parts[1]), secrets, service)));
                continue;
            }
            HikariDataSource pool = new HikariDataSource();
            pool.setJdbcUrl(parts[1]);
            pool.setAutoCommit(parts[0].equals("shop")); // The handler must work with both settings.
            ServiceHandler handler = new ServiceHandler(pool, secrets, service);
            server.createContext(path + "/create", printing(() -> {
                handler.createTable();
                return "created";
            }));
            server.createContext(path + "/assent", new HttpServerAdapter(handler));
            server.createContext(path + "/hourly",
                    new HttpServerAdapter(new ServiceHandler(pool, secrets, service, Duration.ofHours(1))));
            server.createContext(path + "/purge", printing(handler::purge));
            server.createContext(path + "/state", printing(() -> state(pool)));
        }
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }
}
