package assent.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** The name of a new branch, and the SQL statements that begin and prepare it. */
public record Branch(String name, List<String> begin, List<String> prepare, List<String> prepareWithId) {
    /** The server needs much longer for these constant expressions than the client does. */
    private static final Pattern ID_ROW = Pattern.compile(
            "CONCAT\\('assent-id-', LEFT\\(SHA2\\(CONCAT\\(X'(\\p{XDigit}*+)', SUBSTRING_INDEX\\(X'(\\p{XDigit}++)', "
            + "'~attempt-', 1\\)\\), 256\\), 32\\), '([^']*+)', RIGHT\\('([^']*+)', 16\\)\\), "
            + "CONCAT\\('([^']*+)', RIGHT\\('\\4', 32\\)\\)");

    static Branch fromJson(JsonNode answer) {
        return new Branch(answer.get("branch").asText(), Transport.list(answer.get("begin"), JsonNode::asText),
                Transport.list(answer.get("prepare"), JsonNode::asText),
                Transport.list(answer.path("prepare_with_id"), JsonNode::asText));
    }

    /** Replaces {@link #prepare} for a branch that will commit under this id, so the database has evidence of it. */
    public List<String> prepareFor(String id) {
        return prepareWithId.isEmpty() ? prepare : prepareWithId.stream().map(sql -> withId(sql, id)).toList();
    }

    static String withId(String sql, String id) {
        return ID_ROW.matcher(sql.replace("{id}", HexFormat.of().formatHex(id.getBytes(UTF_8))))
                .replaceFirst(Branch::evaluate);
    }

    private static String evaluate(MatchResult row) {
        try {
            String first = new String(HexFormat.of().parseHex(row.group(1) + row.group(2)), UTF_8).split("~attempt-")[0];
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(first.getBytes(UTF_8));
            String digits = row.group(4).substring(row.group(4).length() - 32);
            return "'assent-id-" + HexFormat.of().formatHex(hash, 0, 16) + row.group(3) + digits.substring(16) + "', '"
                    + row.group(5) + digits + "'";
        } catch (NoSuchAlgorithmException e) {
            return row.group();
        }
    }

    /** Returns the same statements for another name. */
    public Branch renamed(String other) {
        return new Branch(other, replace(begin, name, other), replace(prepare, name, other),
                replace(prepareWithId, name, other));
    }

    private static List<String> replace(List<String> statements, String from, String to) {
        return statements.stream().map(sql -> sql.replace(from, to)).toList();
    }
}
