import assent.service.*;
import com.sun.net.httpserver.HttpServer;
import com.zaxxer.hikari.HikariDataSource;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.sql.*;
import java.util.Map;
import java.util.concurrent.Executors;

/** Usage: Seats PORT JDBC_URL SECRET_FILE */
public class Seats implements Service {
    record Booking(String flight) {
    }

    @Override
    public Object prepare(Connection tx, Call call) throws SQLException {
        int left = update(tx, call, "available = available - 1, reserved = reserved + 1");
        if (left < 0) {
            throw new RefusalException("no seat is available");
        }
        return Map.of("left", left);
    }

    @Override
    public void commit(Connection tx, Call call) throws SQLException {
        update(tx, call, "reserved = reserved - 1, sold = sold + 1");
    }

    @Override
    public void abort(Connection tx, Call call) throws SQLException {
        update(tx, call, "reserved = reserved - 1, available = available + 1");
    }

    /** Changes the flight that the payload names. Returns its available seats, or -1 if it is unknown. */
    private static int update(Connection tx, Call call, String change) throws SQLException {
        String sql = "UPDATE flight SET " + change + " WHERE name = ? RETURNING available";
        try (PreparedStatement statement = tx.prepareStatement(sql)) {
            statement.setString(1, call.payload(Booking.class).flight());
            ResultSet row = statement.executeQuery();
            return row.next() ? row.getInt(1) : -1;
        }
    }

    public static void main(String[] args) throws Exception {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(args[1]);
        ServiceHandler handler = new ServiceHandler(pool, Secrets.read(Path.of(args[2])), new Seats());
        handler.createTable();

        System.setProperty("sun.net.httpserver.nodelay", "true"); // Do not delay small responses.
        InetSocketAddress address = new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0]));
        HttpServer server = HttpServer.create(address, 0);
        server.createContext("/assent", new HttpServerAdapter(handler));
        server.setExecutor(Executors.newFixedThreadPool(16));
        server.start();
    }
}
