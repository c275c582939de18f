import assent.client.AssentClient;
import assent.jta.AssentTransactionManager;
import com.zaxxer.hikari.HikariDataSource;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import javax.sql.DataSource;

/**
 * The test's databases behind connection pools. The environment has GATEWAY, and NAME=JDBC_URL pairs in DATABASES.
 * A test can intervene before and after every SQL statement: through HOOK on its own threads, and through background
 * on the manager's.
 */
final class Bank {
    interface Hook {
        void at(String step) throws Exception;
    }

    static final Duration PATIENT = Duration.ofSeconds(90);
    static final Duration NEVER = Duration.ofDays(1);
    static final String GATEWAY = System.getenv("GATEWAY");
    static final AssentClient CLIENT = AssentClient.builder(GATEWAY).timeout(PATIENT).build();
    static final Map<String, HikariDataSource> POOLS = new LinkedHashMap<>();
    static final ThreadLocal<Hook> HOOK = ThreadLocal.withInitial(() -> step -> { });

    static {
        for (String pair : System.getenv("DATABASES").split(" ")) {
            HikariDataSource pool = new HikariDataSource();
            pool.setJdbcUrl(pair.split("=", 2)[1]);
            pool.setMinimumIdle(1); // This is the least that the guide allows.
            pool.setMaximumPoolSize(60);
            POOLS.put(pair.split("=")[0], pool);
        }
    }

    final AssentTransactionManager manager;
    final Map<String, DataSource> sources = new LinkedHashMap<>();
    volatile Hook background = step -> { };

    Bank(AssentClient client, Duration branchTimeout) {
        manager = new AssentTransactionManager(client, PATIENT.multipliedBy(4), branchTimeout);
        Hook hook = step -> (Thread.currentThread().getName().equals("assent-jta") ? background : HOOK.get()).at(step);
        POOLS.forEach((name, pool) ->
                sources.put(name, manager.dataSource(name, hooked(name, DataSource.class, pool, hook))));
    }

    static <T> T hooked(String name, Class<T> type, Object target, Hook hook) {
        Class<?>[] types = {type};
        return type.cast(Proxy.newProxyInstance(Bank.class.getClassLoader(), types, (self, method, args) -> {
            String step = method.getName().matches("execute(Update|Query)?") ? name + " " + args[0] : null;
            if (step != null) {
                hook.at("before " + step);
            }
            Object result;
            try {
                result = method.invoke(target, args);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
            if (step != null) {
                hook.at("after " + step);
            }
            Class<?> returned = method.getReturnType();
            boolean runsSql = returned == Connection.class || returned == Statement.class;
            return runsSql ? hooked(name, returned, result, hook) : result;
        }));
    }

    static String newId() {
        return UUID.randomUUID().toString();
    }

    /** Begins a transaction that writes a new id to every database and to a key. */
    String begin() throws Exception {
        String id = newId();
        begin(id);
        return id;
    }

    void begin(String id) throws Exception {
        manager.begin();
        manager.operations().put("dc1/item/" + id, ""); // With a key, the first branches wait for their names.
        for (String name : sources.keySet()) {
            sql(name, "INSERT INTO item VALUES ('" + id + "')");
        }
    }

    void sql(String name, String sql) throws SQLException {
        execute(sources.get(name), sql);
    }

    static void execute(DataSource source, String sql) throws SQLException {
        try (Connection connection = source.getConnection(); Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    static List<String> query(String name, String sql) throws SQLException {
        List<String> values = new ArrayList<>();
        try (Connection connection = POOLS.get(name).getConnection();
                Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery(sql)) {
            while (rows.next()) {
                values.add(rows.getString(rows.getMetaData().getColumnCount()));
            }
        }
        return values;
    }

    static List<String> prepared() throws SQLException {
        List<String> names = new ArrayList<>();
        for (String name : POOLS.keySet()) {
            names.addAll(query(name, name.equals("ledger") ? "SELECT gid FROM pg_prepared_xacts" : "XA RECOVER"));
        }
        return names;
    }

    /** Requires that no connection is borrowed. That of a distant database returns on another thread. */
    static void expectIdlePools() throws Exception {
        Callable<Boolean> idle = () -> POOLS.values().stream().filter(HikariDataSource::isRunning)
                .allMatch(pool -> pool.getHikariPoolMXBean().getActiveConnections() == 0);
        if ("1".equals(System.getenv("DISTANT"))) {
            Checks.eventually(idle);
        }
        Checks.equal(idle.call(), true);
    }

    /** Requires that the id is everywhere or nowhere, and that its rows are not locked. */
    static void expect(String id, boolean committed) throws SQLException {
        for (String name : POOLS.keySet()) {
            List<String> rows = query(name, "SELECT id FROM item WHERE id = '" + id + "' FOR UPDATE");
            Checks.equal(name + " " + rows, name + " " + (committed ? List.of(id) : List.of()));
        }
        Checks.equal(CLIENT.get("dc1/item/" + id).isPresent(), committed);
    }
}
