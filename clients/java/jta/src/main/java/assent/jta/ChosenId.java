package assent.jta;

import assent.client.AssentException;
import assent.client.Blocks;

/** The answer to the lookup of an id that the application has chosen. It has either an attempt or a failure. */
record ChosenId(Blocks.Attempt attempt, AssentException failure) {
    static String checked(String id) {
        if (Rules.ATTEMPT_SUFFIX.matcher(id).find()) {
            throw new IllegalArgumentException(
                    "the suffix of the id " + id + " is reserved for later attempts; pass the id without it");
        }
        return id;
    }

    static ChosenId lookUp(AssentTransactionManager manager, String id) {
        try {
            return new ChosenId(manager.client.blocks().follow(id, manager.branchTimeout), null);
        } catch (AssentException e) {
            return new ChosenId(null, e);
        }
    }

    /** Returns why the transaction cannot commit under this id, or null. Further operations can change the reason. */
    Exception obstacleFor(AssentTransaction transaction) {
        if (failure != null || !attempt.hasCommitted()) {
            return failure;
        } else if (attempt.committedIn().isEmpty() || attempt.committedIn().stream()
                .anyMatch(name -> transaction.manager.databases.contains(name) || transaction.operations.names(name))) {
            return new AlreadyCommittedException(attempt.id());
        }
        return Blocks.refusal("ID_TAKEN", "another application uses this id, which has committed only in "
                + String.join(", ", attempt.committedIn()) + "; give each application its own prefix of ids", attempt.id());
    }
}
