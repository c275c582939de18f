package assent.jta;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Makes every savepoint of a transaction cover its operations. An operation may belong to a write in another database
 * than the savepoint's. If the operation is dropped, that write must therefore be undone too before the commit.
 */
final class Savepoints {
    private static final Pattern RELEASE = Pattern.compile("(?i)RELEASE\\s+(?:SAVEPOINT\\s+)?[\"`]?([^\\s\"`]+)");

    private static final class Mark {
        final DatabaseBranch branch;
        /** A savepoint of JDBC or of the manager, or null. */
        final Object object;
        final String name;
        final long number;
        int operationCount;

        Mark(DatabaseBranch branch, Object object, String name, long number) {
            this.branch = branch;
            this.object = object;
            this.name = name == null ? null : TransactionControl.asWord(name);
            this.number = number;
        }
    }

    /** A branch has written after the mark with this number. The write is stranded if it may have lost an operation. */
    private record Write(DatabaseBranch branch, long after, boolean isStranded) {
    }

    private final AssentTransaction transaction;
    private final List<Mark> marks = new ArrayList<>();
    private final List<Write> writes = new ArrayList<>();
    private long lastNumber;

    Savepoints(AssentTransaction transaction) {
        this.transaction = transaction;
    }

    boolean isEmpty() {
        return marks.isEmpty();
    }

    /** The branch is null for the part of a {@link TransactionSavepoint} that is in no database. */
    void set(DatabaseBranch branch, Object object, String name) {
        marks.add(new Mark(branch, object, name, ++lastNumber));
        marks.getLast().operationCount = transaction.operations.size();
    }

    void release(DatabaseBranch branch, Object key) {
        int index = find(branch, key);
        marks.subList(index < 0 ? marks.size() : index, marks.size()).removeIf(mark -> mark.branch == branch);
    }

    void undo(DatabaseBranch branch, Object key) {
        int index = find(branch, key);
        int size = transaction.operations.size();
        if (index < 0) {
            failIfUnclear();
            return;
        }
        Mark mark = marks.get(index);
        List<Mark> later = marks.subList(index + 1, marks.size());
        later.removeIf(each -> each.branch == branch);
        later.forEach(each -> each.operationCount = mark.operationCount);
        transaction.operations.truncate(mark.operationCount);
        for (int i = writes.size() - 1; i >= 0 && writes.get(i).after >= mark.number; i--) {
            if (writes.get(i).branch == branch) {
                writes.remove(i);
            } else if (transaction.operations.size() < size) {
                writes.set(i, new Write(writes.get(i).branch, writes.get(i).after, true));
            }
        }
    }

    /** Follows a string of SQL. If that has failed, only some of its commands may have run. */
    void follow(DatabaseBranch branch, String[] commands, boolean hasFailed) {
        for (String command : commands) {
            Matcher match = RELEASE.matcher(command.strip());
            if (match.lookingAt()) {
                release(branch, match.group(1));
            } else if (match.usePattern(Rules.UNDO_SAVEPOINT).lookingAt()) {
                if (hasFailed) {
                    failIfUnclear();
                }
                undo(branch, match.group(match.groupCount()));
            } else if (match.usePattern(Rules.SET_SAVEPOINT).lookingAt()) {
                set(branch, null, match.group(match.groupCount()));
            }
        }
    }

    void noteWrite(DatabaseBranch branch) {
        Write write = new Write(branch, lastNumber, false);
        if (!marks.isEmpty() && (writes.isEmpty() || !writes.getLast().equals(write))) {
            writes.add(write);
        }
    }

    void requireWhole() throws SQLException {
        for (Write write : writes) {
            if (write.isStranded) {
                throw new SQLException("a rollback to a savepoint has dropped operations, but not the write to "
                        + write.branch.source.database + " to which they may belong; use the manager's setSavepoint(),"
                        + " or Spring's propagation NESTED, which cover all databases", "3B000");
            }
        }
    }

    private void failIfUnclear() {
        if (!transaction.operations.isEmpty()) {
            transaction.markForRollback(new SQLException("it is unclear which operations a rollback to a savepoint has"
                    + " undone; send each command for a savepoint by itself, on the manager's connection", "3B000"));
        }
    }

    /** The key is a mark's object or its name. Returns the index of the latest such mark, or -1. */
    private int find(DatabaseBranch branch, Object key) {
        String name = key instanceof String text ? TransactionControl.asWord(text) : "";
        int index = marks.size() - 1;
        while (index >= 0 && !(marks.get(index).branch == branch
                && (marks.get(index).object == key || name.equalsIgnoreCase(marks.get(index).name)))) {
            index--;
        }
        return index;
    }
}
