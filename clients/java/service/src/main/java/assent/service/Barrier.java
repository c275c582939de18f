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
    private static final int MAX_REASON_LENGTH = 400;
    private static final Response DONE = new Response(200, "");

    private final Service service;
    private final Duration retention;
    private final Call call;

    Barrier(Service service, Duration retention, Call call) {
        this.service = service;
        this.retention = retention;
        this.call = call;
    }

    /** Returns the Unix time before which reservations are older than the retention. */
    static long cutoff(Duration retention) {
        return Instant.now().getEpochSecond() - retention.toSeconds();
    }

    /** Returns the response. The caller commits, whatever its status is. */
    Response run(Step step, BarrierTable table) throws Exception {
        return switch (step) {
            case PREPARE -> table.insert(call, Step.PREPARE, null) ? prepare(table) : repeatPrepare(table);
            case COMMIT -> commit(table);
            case ABORT -> abort(table);
        };
    }

    private Response prepare(BarrierTable table) throws Exception {
        // This test follows the insert, because a purge may have deleted the rows of an abort just before it.
        if (isExpired()) {
            return refuse(table, "the transaction is older than the service's retention time");
        }
        Object value;
        try {
            value = guarded(table, () -> service.prepare(table.connection, call));
        } catch (RefusalException e) {
            table.update("ROLLBACK TO SAVEPOINT assent_call");
            return refuse(table, e.getMessage());
        }
        if (value == null) {
            return DONE;
        }
        byte[] json = Call.JSON.writeValueAsString(value).getBytes(UTF_8);
        if (json.length > MAX_RESULT_BYTES) {
            throw new IllegalStateException("the result has " + json.length + " bytes, which exceeds 64 KiB");
        }
        String result = new String(json, UTF_8);
        table.storeResult(call, result);
        return new Response(200, result);
    }

    private Response repeatPrepare(BarrierTable table) throws SQLException {
        Map<Step, String> rows = table.read(call);
        String reason = rows.get(Step.ABORT);
        if (reason != null) {
            return new Response(409, reason.isEmpty() ? "the reservation was aborted" : reason);
        } else if (!rows.containsKey(Step.PREPARE)) {
            throw new IllegalStateException("the transaction's snapshot does not include the first prepare");
        }
        return new Response(200, rows.get(Step.PREPARE));
    }

    /**
     * Records an abort, with the reason as one line. If the prepare row were rolled back instead, calls that wait for
     * it would deadlock in InnoDB.
     */
    private Response refuse(BarrierTable table, String reason) throws SQLException {
        String line = reason.substring(0, Math.min(reason.length(), MAX_REASON_LENGTH))
                .replaceAll("[\\p{Cc}\\p{Cs}]+", " ");
        table.insert(call, Step.ABORT, line);
        return new Response(409, line);
    }

    private Response commit(BarrierTable table) throws Exception {
        if (!table.lock(call)) {
            return isExpired() ? DONE : new Response(409, "the reservation was not prepared");
        } else if (table.read(call).containsKey(Step.ABORT)) {
            return new Response(409, "the reservation was aborted");
        }
        if (table.insert(call, Step.COMMIT, null)) {
            finish(Step.COMMIT, table);
        }
        return DONE;
    }

    private Response abort(BarrierTable table) throws Exception {
        boolean prepared = !table.insert(call, Step.PREPARE, null);
        if (prepared && table.read(call).containsKey(Step.COMMIT)) {
            return new Response(409, "the reservation was committed");
        }
        if (table.insert(call, Step.ABORT, null) && prepared) {
            finish(Step.ABORT, table);
        }
        return DONE;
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
