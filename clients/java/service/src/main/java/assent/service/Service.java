package assent.service;

import java.sql.Connection;

/**
 * The three steps of a service that takes part in transactions. A {@link ServiceHandler} calls them, and filters out
 * duplicated and reordered calls. Methods for different reservations run concurrently.
 *
 * <p>Each method must do all of its writes on {@code tx}, and must not commit, roll back or close it. If a method
 * throws an exception, the handler rolls its writes back. It calls the method again after a deadlock or a
 * serialization failure.
 */
public interface Service {
    /**
     * Reserves what the payload asks for, so that {@link #commit} cannot fail.
     *
     * @return a value that Jackson encodes as at most 64 KiB of JSON, or null for an empty result
     * @throws RefusalException to refuse the reservation
     */
    Object prepare(Connection tx, Call call) throws Exception;

    /** Makes a reservation permanent. After an exception, Assent repeats the call. */
    void commit(Connection tx, Call call) throws Exception;

    /**
     * Releases a reservation. It runs only if {@link #prepare} has succeeded. After an exception, Assent repeats the
     * call.
     */
    void abort(Connection tx, Call call) throws Exception;
}
