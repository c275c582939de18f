package assent.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.Callable;

/**
 * Decides whether a call reaches the service, within one database transaction. The row (id, 'prepare') orders the
 * calls of a reservation, because every step begins by inserting or locking it.
 */
final class Barrier {
    private static final int MAX_RESULT_BYTES = 64 << 10;

    private final Service service;
    private final Duration retention;
    private final Call call;
    private boolean called;

    Barrier(Service service, Duration retention, Call call) {
        this.service = service;
        this.retention = retention;
        this.call = call;
    }

    /** Returns the Unix time before which reservations are older than the retention. */
    static long cutoff(Duration retention) {
        return Instant.now().getEpochSecond() - retention.toSeconds();
    }

    boolean hasCalledService() {
        return called;
    }

    /** Returns the body of a successful response, or throws a {@link RefusalException} for status 409. */
    String run(Step step, BarrierTable table) throws Exception {
        if (step == Step.PREPARE) {
            return prepare(table);
        }
        if (step == Step.COMMIT ? admitCommit(table) : admitAbort(table)) {
            finish(step, table);
        }
        return "";
    }

    private String prepare(BarrierTable table) throws Exception {
        boolean first = table.insert(call, Step.PREPARE);
        Map<Step, String> rows = first ? Map.of() : table.read(call);
        // The age is checked last, because a concurrent purge may just have deleted the record of an abort.
        if (isExpired()) {
            throw new RefusalException("the transaction is older than the service's retention");
        } else if (rows.containsKey(Step.ABORT)) {
            throw new RefusalException("the reservation has been aborted");
        } else if (!first) {
            return rows.getOrDefault(Step.PREPARE, "");
        }

        Object value = guarded(table, () -> service.prepare(table.connection, call));
        if (value == null) {
            return "";
        }
        byte[] json = Call.JSON.writeValueAsString(value).getBytes(UTF_8);
        if (json.length > MAX_RESULT_BYTES) {
            throw new IllegalStateException("the result has " + json.length + " bytes, which exceeds 64 KiB");
        }
        String result = new String(json, UTF_8);
        table.storeResult(call, result);
        return result;
    }

    /** Records a commit, and returns whether the service must perform it. */
    private boolean admitCommit(BarrierTable table) throws SQLException {
        table.lock(call);
        Map<Step, String> rows = table.read(call);
        if (rows.containsKey(Step.ABORT)) {
            throw new RefusalException("the reservation has been aborted");
        } else if (rows.containsKey(Step.COMMIT) || rows.isEmpty() && isExpired()) {
            return false;
        } else if (rows.isEmpty()) {
            throw new RefusalException("the reservation has not been prepared");
        }
        return table.insert(call, Step.COMMIT);
    }

    /** Records an abort, and returns whether the service must perform it. */
    private boolean admitAbort(BarrierTable table) throws SQLException {
        boolean prepared = !table.insert(call, Step.PREPARE);
        table.lockAfterInsert(call);
        Map<Step, String> rows = table.read(call);
        if (rows.containsKey(Step.COMMIT)) {
            throw new RefusalException("the reservation has been committed");
        } else if (rows.containsKey(Step.ABORT) || rows.isEmpty()) {
            return false; // If there are no rows, a concurrent purge has deleted them.
        }
        return table.insert(call, Step.ABORT) && prepared;
    }

    private void finish(Step step, BarrierTable table) throws Exception {
        try {
            guarded(table, () -> {
                if (step == Step.COMMIT) {
                    service.commit(table.connection, call);
                } else {
                    service.abort(table.connection, call);
                }
                return null;
            });
        } catch (RefusalException e) {
            throw new IllegalStateException("only prepare may refuse", e);
        }
    }

    /**
     * Calls a method of the service. If the method ignores an SQL error, the database may have rolled the transaction
     * back, and COMMIT would not report that. Releasing a savepoint does.
     */
    private Object guarded(BarrierTable table, Callable<Object> method) throws Exception {
        table.update("SAVEPOINT assent_call");
        called = true;
        Object result = method.call();
        try {
            table.update("RELEASE SAVEPOINT assent_call");
        } catch (SQLException e) {
            throw new IllegalStateException("the method returned normally, but its transaction has failed or ended", e);
        }
        return result;
    }

    private boolean isExpired() {
        return call.created().getEpochSecond() < cutoff(retention);
    }
}
