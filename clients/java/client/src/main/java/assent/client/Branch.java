package assent.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HexFormat;
import java.util.List;

/** The name of a new branch, and the SQL statements that begin and prepare it. */
public record Branch(String name, List<String> begin, List<String> prepare, List<String> prepareWithId) {
    public Branch(String name, List<String> begin, List<String> prepare) {
        this(name, begin, prepare, List.of());
    }

    /** Replaces {@link #prepare} for a branch that will commit under this id, so the database has evidence of it. */
    public List<String> prepareFor(String id) {
        return prepareWithId.isEmpty() ? prepare
                : replace(prepareWithId, "{id}", HexFormat.of().formatHex(id.getBytes(UTF_8)));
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
