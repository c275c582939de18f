package assent.jta;

import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds the commands in a string of SQL that would end a branch, or that concern savepoints. */
final class TransactionControl {
    private static final String[] PLAIN = {"select", "insert", "update", "delete", "merge", "with"};
    private static final Pattern SEVERAL = Pattern.compile(";\\s*\\S");
    private static final Pattern SAVEPOINT = Pattern.compile("(?i)SAVEPOINT");
    private static final Pattern MAY_USE_SAVEPOINT = Pattern.compile("(?i)SAVEPOINT|ROLLBACK|RELEASE");
    private static final Pattern MAY_END = Pattern.compile("(?i)\\b(COMMIT|END|ABORT|PREPARE|ROLLBACK)\\b");
    private static final Pattern ENDS = Pattern.compile("(?i)(^|;)\\s*(COMMIT|END|ABORT|XA"
            + "|PREPARE\\s+TRANSACTION|ROLLBACK(?!(\\s+WORK|\\s+TRANSACTION)?\\s+TO\\b))\\b");
    private static final Pattern FUNCTION_BODY =
            Pattern.compile("(?is)\\bBEGIN\\s+ATOMIC\\b(\\s+END\\b|.*?(;\\s*END\\b|\\z))");
    /** Each of these opens a quotation or a comment in PostgreSQL. */
    private static final Pattern OPENING =
            Pattern.compile("--|/\\*|['\"]|(?<![\\w$\\P{ASCII}])([eE]'|\\$(?!\\d)[\\w\\P{ASCII}]*\\$)");
    /** A string continues if another one follows on a later line. */
    private static final Pattern ESCAPES = Pattern.compile("(?s)\\\\.|'(?:[ \\t]*+(?:--[^\\n\\r]*+)?[\\n\\r])++[ \\t]*'|''|'");
    private static final Map<String, Pattern> MARKS = Map.of("--", Pattern.compile("[\\n\\r]"),
            "/*", Pattern.compile("/\\*|\\*/"), "e'", ESCAPES, "E'", ESCAPES);

    private TransactionControl() {
    }

    /** A single query or data change cannot end a transaction block, not even in a function that it calls. */
    static boolean isPlain(String sql) {
        String text = sql.stripLeading();
        for (String verb : PLAIN) {
            if (text.length() > verb.length() && text.regionMatches(true, 0, verb, 0, verb.length())) {
                return Character.isWhitespace(text.charAt(verb.length())) && text.indexOf(';') < 0;
            }
        }
        return false;
    }

    /** Returns false if the string has at most one command, however the server reads its quotes. */
    static boolean mayHaveSeveral(String sql) {
        return sql.indexOf(';') >= 0 && SEVERAL.matcher(sql).find();
    }

    static boolean needsWatch(String sql) {
        return mayHaveSeveral(sql) || SAVEPOINT.matcher(sql).find();
    }

    /** MariaDB and MySQL reject such a command in any position, so there this only improves the usual error. */
    static boolean atStart(String sql) {
        return ENDS.matcher(sql).lookingAt();
    }

    static boolean inPostgresql(String sql, boolean hasEscapes) {
        return MAY_END.matcher(sql).find() && ENDS.matcher(codeOf(sql, hasEscapes)).find();
    }

    /** Returns the commands without their strings and comments, or none if no command can concern a savepoint. */
    static String[] aroundSavepoints(String sql, boolean hasEscapes) {
        return MAY_USE_SAVEPOINT.matcher(sql).find() ? codeOf(sql, hasEscapes).strip().split(";") : new String[0];
    }

    static String asWord(String name) {
        return name.replaceAll("[^\\p{L}\\p{N}]", "_");
    }

    /** A quoted name stays as one word in quotes. */
    private static String codeOf(String sql, boolean hasEscapes) {
        StringBuilder code = new StringBuilder();
        int position = 0;
        for (Matcher opening = OPENING.matcher(sql); opening.find(position);) {
            code.append(sql, position, opening.start()).append(' ');
            position = endOf(sql, hasEscapes && opening.group().equals("'") ? "e'" : opening.group(), opening.end());
            if (opening.group().equals("\"") && position > opening.end()) {
                code.append('"').append(asWord(sql.substring(opening.end(), position - 1))).append("\" ");
            }
        }
        return FUNCTION_BODY.matcher(code.append(sql, position, sql.length())).replaceAll("");
    }

    /** Returns the position after a quotation or a comment. */
    private static int endOf(String sql, String opening, int position) {
        if (!MARKS.containsKey(opening)) {
            int end = sql.indexOf(opening, position);
            return end < 0 ? sql.length() : end + opening.length();
        }
        Matcher mark = MARKS.get(opening).matcher(sql).region(position, sql.length());
        for (int depth = 1; mark.find();) {
            if (mark.group().equals("/*")) {
                depth++;
            } else if ((mark.group().length() == 1 || mark.group().equals("*/")) && --depth == 0) {
                return mark.end();
            }
        }
        return sql.length();
    }
}
