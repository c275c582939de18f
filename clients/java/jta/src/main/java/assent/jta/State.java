package assent.jta;

import jakarta.transaction.Status;
import java.util.Locale;

/** The states of a transaction, each with its status in Jakarta Transactions. The last four are the answers. */
enum State {
    OPEN(Status.STATUS_ACTIVE), ENDING(Status.STATUS_PREPARING), PREPARING(Status.STATUS_PREPARING),
    REQUESTED(Status.STATUS_COMMITTING), COMMITTED(Status.STATUS_COMMITTED), FAILED(Status.STATUS_ROLLEDBACK),
    MIXED(Status.STATUS_UNKNOWN), UNKNOWN(Status.STATUS_UNKNOWN);

    final int status;
    final String word = name().toLowerCase(Locale.ROOT);

    State(int status) {
        this.status = status;
    }

    boolean precedes(State other) {
        return compareTo(other) < 0;
    }
}
