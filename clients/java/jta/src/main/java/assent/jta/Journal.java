package assent.jta;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;

/** Finds a participant's journal in MariaDB or MySQL, where a connection may have another default database. */
final class Journal {
    private static final String INSERT = "INSERT INTO ";

    /** This is the quoted database and a dot, empty if the search has found none, or null before the search. */
    private volatile String knownQualifier;

    /** Adds the journal's database to the statements that prepare the named branch. */
    List<String> qualify(List<String> prepare, String name, Connection connection) throws SQLException {
        List<String> qualified = new ArrayList<>();
        String qualifier = knownQualifier;
        for (String sql : prepare) {
            Matcher table = Rules.UNQUALIFIED_JOURNAL.matcher(sql);
            boolean writesJournal = table.lookingAt();
            if (writesJournal && qualifier == null) {
                qualifier = search(table.group(1), name, connection);
                knownQualifier = qualifier;
            }
            qualified.add(writesJournal ? INSERT + qualifier + sql.substring(INSERT.length()) : sql);
        }
        return qualified;
    }

    /** If the server has several journals, the participant's own one has the row with its identity. */
    private static String search(String table, String name, Connection connection) throws SQLException {
        List<String> databases = Session.query(connection, Rules.JOURNAL_SCHEMAS.formatted(table));
        String stem = name.substring(0, name.lastIndexOf('-') + 1);
        for (String digits : databases) {
            String database = new String(HexFormat.of().parseHex(digits), UTF_8);
            String qualifier = "`" + database.replace("`", "``") + "`.";
            try {
                if (databases.size() == 1 || !Session.query(connection,
                        Rules.JOURNAL_IDENTITY.formatted(qualifier, table, stem)).isEmpty()) {
                    return qualifier;
                }
            } catch (SQLException e) {
                if (!Rules.UNREADABLE.contains(e.getErrorCode())) {
                    throw e;
                }
            }
        }
        return "";
    }

    /** Makes the next prepare search again. */
    void forget() {
        knownQualifier = null;
    }
}
