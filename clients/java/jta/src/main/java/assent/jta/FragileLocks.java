package assent.jta;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.IdentityHashMap;
import java.util.Map;

/** Notes the locks of a branch that MariaDB's prepare would free below SERIALIZABLE. */
final class FragileLocks {
    boolean hasShared;
    boolean hasGap;
    /** Each of these results has a row, and has locked a gap if it also has a second one. */
    private final Map<Statement, ResultSet> unread = new IdentityHashMap<>(1);

    /** The result is that of the method which has run the statement. */
    void noteStatement(Effect effect, Statement statement, Object result) throws SQLException {
        hasShared |= effect == Effect.LOCKS_SHARED;
        hasGap |= effect == Effect.LOCKS_RANGE;
        if ((effect == Effect.LOCKS_LIST || effect == Effect.LOCKS_ROW)
                && (Boolean.TRUE.equals(result) ? statement.getResultSet() : result) instanceof ResultSet rows) {
            hasGap |= !rows.isBeforeFirst();
            if (effect == Effect.LOCKS_ROW && !hasGap) {
                unread.put(statement, rows);
            }
        }
    }

    /** Follows each move in the statement's result. */
    void noteRow(Statement statement) throws SQLException {
        hasGap |= unread.containsKey(statement) && unread.get(statement).getRow() > 1;
    }

    /** Precedes each call that discards the statement's result, and looks at the rows that nobody has fetched. */
    void finish(Statement statement) throws SQLException {
        ResultSet rows = unread.remove(statement);
        while (rows != null && !hasGap && !rows.isClosed() && rows.next()) {
            hasGap = rows.getRow() > 1;
        }
    }
}
