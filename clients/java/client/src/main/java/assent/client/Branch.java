package assent.client;

import java.util.List;

/** The name of a new branch, and the SQL statements that begin and prepare it. */
public record Branch(String name, List<String> begin, List<String> prepare) {
    Branch renamed(String other) {
        return new Branch(other, begin.stream().map(sql -> sql.replace(name, other)).toList(),
                prepare.stream().map(sql -> sql.replace(name, other)).toList());
    }
}
