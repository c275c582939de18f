package assent.jta;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds a participant's journal in MariaDB or MySQL, where a connection may have another default database. */
final class Journal {
    private static final String INSERT = "INSERT INTO ";
    private static final Pattern UNQUALIFIED = Pattern.compile(INSERT + "`?([\\w-]+)`? ");

    /** This is the quoted database and a dot, empty if the search has found none, or null before the search. */
    private volatile String knownQualifier;

    /** Adds the journal's database to the statements that prepare the named branch. */
    List<String> qualify(List<String> prepare, String name, Connection connection) throws SQLException {
        List<String> qualified = new ArrayList<>();
        String qualifier = knownQualifier;
        for (String sql : prepare) {
            Matcher table = UNQUALIFIED.matcher(sql);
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
        List<String> databases = Session.query(connection,
                "SELECT table_schema FROM information_schema.tables WHERE table_name = '" + table + "'");
        String identity = name.substring(0, name.lastIndexOf('-')) + "-identity";
        for (String database : databases) {
            String qualifier = "`" + database.replace("`", "``") + "`.";
            try {
                if (databases.size() == 1 || !Session.query(connection,
                        "SELECT 1 FROM " + qualifier + "`" + table + "` WHERE entry = '" + identity + "'").isEmpty()) {
                    return qualifier;
                }
            } catch (SQLException e) {
                // The user may lack the privilege to read the table, or the table may be no journal.
                if (!Session.state(e).startsWith("42")) {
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
