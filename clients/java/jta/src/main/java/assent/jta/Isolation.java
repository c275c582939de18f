package assent.jta;

import java.sql.Connection;

/** An isolation level of JDBC, and a statement that sets it without leaving a setting in a pooled session. */
record Isolation(int level, String name) {
    static Isolation of(int level) {
        String name = switch (level) {
            case Connection.TRANSACTION_READ_UNCOMMITTED -> "READ UNCOMMITTED";
            case Connection.TRANSACTION_READ_COMMITTED -> "READ COMMITTED";
            case Connection.TRANSACTION_REPEATABLE_READ -> "REPEATABLE READ";
            case Connection.TRANSACTION_SERIALIZABLE -> "SERIALIZABLE";
            default -> throw new IllegalArgumentException(level + " is not an isolation level");
        };
        return new Isolation(level, name);
    }

    String statement() {
        return "SET TRANSACTION ISOLATION LEVEL " + name;
    }
}
