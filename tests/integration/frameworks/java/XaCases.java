import java.util.ArrayList;
import java.util.List;

/** The cases of XaSuite, with the outcomes that Jakarta Transactions 2.0 and XA require. */
final class XaCases {
    /**
     * One case. XaRun explains the script.
     *
     * @param result the steps that throw, with their exceptions
     * @param callbacks the calls of the synchronizations, where afterCompletion appears as its status
     * @param committed the resources that have received a successful commit once recovery has run
     */
    record Case(String group, String script, String result, String callbacks, String committed) {
    }

    private static final String ROLLBACKS = "XA_RBROLLBACK XA_RBCOMMFAIL XA_RBDEADLOCK XA_RBINTEGRITY XA_RBOTHER"
            + " XA_RBPROTO XA_RBTIMEOUT XA_RBTRANSIENT";
    /** These errors leave the state of the branch open. */
    private static final String OPEN = "XAER_RMFAIL XAER_ASYNC XAER_INVAL XAER_PROTO RuntimeException";
    private static final String GENERAL = OPEN + " XAER_RMERR XAER_NOTA";
    private static final String ABORT = "commit:RollbackException";
    private static final String MIXED = "commit:HeuristicMixedException";

    private final List<Case> cases = new ArrayList<>();

    static List<Case> all() {
        XaCases table = new XaCases();
        table.timeouts();
        table.errors("a.enlist", "a", "");
        table.errors("a.enlist b.enlist", "a", "b");
        table.errors("a.enlist b.enlist", "b", "a");
        table.votes();
        table.synchronizations();
        table.associations();
        return table.cases;
    }

    private void add(String group, String script, String result, String callbacks, String committed) {
        cases.add(new Case(group, script, result, callbacks, committed));
    }

    /** Adds a case for each error, which replaces the question mark in the script. */
    private void each(String errors, String group, String script, String result, String callbacks, String committed) {
        for (String error : errors.split(" ")) {
            add(group, script.replace("?", error), result, callbacks, committed);
        }
    }

    /** Fails each call of the resource x with each error that XA defines for that call. */
    private void errors(String enlist, String x, String other) {
        boolean alone = other.isEmpty();
        String all = alone ? "a" : "ab";
        // A resource that is enlisted after the failure meets a transaction that is marked for rollback.
        String refused = x + ".enlist:SystemException " + (other.equals("b") ? "b.enlist:RollbackException " : "");
        each(ROLLBACKS + " " + GENERAL + " XA_RETRY XAER_DUPID XAER_OUTSIDE", "errors in start",
                x + ".start=? " + enlist + " commit", refused + ABORT, "ROLLEDBACK", "");
        String end = x + ".end=? " + enlist;
        each(ROLLBACKS + " " + GENERAL + " XA_NOMIGRATE", "errors in end", end + " commit", ABORT, "before ROLLEDBACK",
                "");
        each("XA_RBROLLBACK " + GENERAL, "errors in end", end + " rollback", "ok", "ROLLEDBACK", "");
        each(ROLLBACKS + " " + GENERAL, "errors in prepare", x + ".prepare=? " + enlist + " commit", ABORT,
                "before ROLLEDBACK", "");

        String commit = x + ".commit=? " + enlist + " commit";
        each(OPEN + " XA_RETRY", "errors in commit", commit, "ok", "before COMMITTED", all);
        each("XA_HEURCOM", "errors in commit", commit, "ok", "before COMMITTED", other);
        // For XAER_NOTA, see https://github.com/atomikos/transactions-essentials/issues/70.
        each("XA_HEURMIX XA_HEURHAZ XAER_NOTA", "errors in commit", commit, MIXED, "before UNKNOWN", other);
        each("XAER_RMERR", "errors in commit", commit, MIXED, "before UNKNOWN", all);
        each(ROLLBACKS + " XA_HEURRB", "errors in commit", commit, alone ? "commit:HeuristicRollbackException" : MIXED,
                alone ? "before ROLLEDBACK" : "before UNKNOWN", other);

        String harmless = ROLLBACKS + " " + GENERAL + " XA_HEURRB";
        String harmful = "XA_HEURCOM XA_HEURMIX XA_HEURHAZ";
        String rollback = x + ".rollback=? " + enlist + " rollback";
        each(harmless, "errors in rollback", rollback, "ok", "ROLLEDBACK", "");
        each(harmful, "errors in rollback", rollback, "rollback:SystemException", "UNKNOWN", "");
        if (other.equals("b")) {
            String vetoed = "a.rollback=? b.prepare=XA_RBROLLBACK " + enlist + " commit";
            each(harmless, "errors in the rollback of a prepared branch", vetoed, ABORT, "before ROLLEDBACK", "");
            each(harmful, "errors in the rollback of a prepared branch", vetoed, MIXED, "before UNKNOWN", "");
        }
        each(GENERAL, "errors in forget", x + ".forget=? " + commit.replace("?", "XA_HEURCOM"), "ok",
                "before COMMITTED", other);
        each(GENERAL, "errors in forget", x + ".forget=? " + commit.replace("?", "XA_HEURMIX"), MIXED,
                "before UNKNOWN", other);
    }

    private void votes() {
        String group = "votes and combined errors";
        String both = "a.enlist b.enlist commit";
        add(group, "commit", "ok", "before COMMITTED", "");
        add(group, "a.enlist commit", "ok", "before COMMITTED", "a");
        add(group, both, "ok", "before COMMITTED", "ab");
        add(group, "a.enlist b.enlist rollback", "ok", "ROLLEDBACK", "");
        add(group, "a.prepare=XA_RDONLY a.enlist commit", "ok", "before COMMITTED", "");
        add(group, "a.prepare=XA_RDONLY " + both, "ok", "before COMMITTED", "b");
        add(group, "b.prepare=XA_RDONLY " + both, "ok", "before COMMITTED", "a");
        add(group, "a.prepare=XA_RDONLY b.prepare=XA_RDONLY " + both, "ok", "before COMMITTED", "");
        add(group, "a.prepare=XA_RDONLY b.prepare=XA_RBROLLBACK " + both, ABORT, "before ROLLEDBACK", "");
        add(group, "b.prepare=XA_RDONLY a.commit=XA_HEURRB " + both, "commit:HeuristicRollbackException",
                "before ROLLEDBACK", "");
        add(group, "a.commit=XA_HEURRB b.commit=XA_HEURRB " + both, "commit:HeuristicRollbackException",
                "before ROLLEDBACK", "");
        add(group, "a.commit=XA_HEURRB b.commit=XAER_RMFAIL " + both, MIXED, "before UNKNOWN", "b");
        add(group, "a.setTransactionTimeout=XAER_RMERR " + both, "ok", "before COMMITTED", "ab");
        add(group, "a.commit=LinkageError " + both, "ok", "before COMMITTED", "ab");
        add(group, "a.rollback=LinkageError b.prepare=XAER_RMERR " + both, ABORT, "before ROLLEDBACK", "");
    }

    private void synchronizations() {
        String group = "synchronizations";
        String undone = "before second-before ROLLEDBACK second-ROLLEDBACK";
        String done = "before second-before COMMITTED second-COMMITTED";
        add(group, "a.enlist b.enlist beforeThrows commit", ABORT, undone, "");
        add(group, "a.enlist b.enlist beforeMarks commit", ABORT, undone, "");
        add(group, "a.enlist beforeEnlists commit", "ok", done, "ab");
        add(group, "a.enlist b.enlist afterThrows commit", "ok", done, "ab");
        add(group, "a.enlist b.enlist afterThrows rollback", "ok", "ROLLEDBACK second-ROLLEDBACK", "");
        add(group, "a.enlist b.enlist interposed commit", "ok",
                "before interposed-before interposed-COMMITTED COMMITTED", "ab");
        add(group, "a.enlist b.enlist interposed rollback", "ok", "interposed-ROLLEDBACK ROLLEDBACK", "");
        group = "rollback-only";
        add(group, "a.enlist b.enlist rollbackOnly commit", ABORT, "ROLLEDBACK", "");
        add(group, "a.enlist b.enlist rollbackOnly rollback", "ok", "ROLLEDBACK", "");
        add(group, "a.enlist rollbackOnly b.enlist sync rollback", "b.enlist:RollbackException sync:RollbackException",
                "ROLLEDBACK", "");
        add(group, "a.enlist b.enlist a.delistFail commit", ABORT, "ROLLEDBACK", "");
    }

    private void associations() {
        String group = "suspend, resume and delist";
        String both = "a.enlist b.enlist ";
        String done = "before COMMITTED";
        add(group, both + "suspend resume commit", "ok", done, "ab");
        add(group, both + "suspend begin rollback resume commit", "ok", done, "ab");
        add(group, both + "suspend commit resume commit", "commit:IllegalStateException", done, "ab");
        add(group, both + "suspend begin resume rollback resume commit", "resume:IllegalStateException", done, "ab");
        add(group, both + "commit resume", "resume:InvalidTransactionException", done, "ab");
        add(group, both + "commit rollback", "rollback:IllegalStateException", done, "ab");
        add(group, both + "a.delistSuspend suspend resume a.enlist commit", "ok", done, "ab");
        add(group, both + "a.delistSuspend commit", "ok", done, "ab");
        add(group, both + "a.delist commit", "ok", done, "ab");
        add(group, both + "a.delist a.enlist commit", "ok", done, "ab");
        add(group, both + "a.enlist commit", "ok", done, "ab");
        add(group, "sameManager " + both + "commit", "ok", done, "a"); // The branch includes the work of b.
        each("XA_RBROLLBACK XAER_RMFAIL", group, "a.suspend=? " + both + "a.delistSuspend commit",
                "a.delistSuspend:SystemException " + ABORT, "ROLLEDBACK", "");
        each("XA_RBROLLBACK XAER_RMFAIL", group, "a.resume=? " + both + "a.delistSuspend a.enlist commit",
                "a.enlist:SystemException " + ABORT, "ROLLEDBACK", "");
    }

    private void timeouts() {
        add("timeouts", "a.enlist b.enlist expire commit", ABORT, "ROLLEDBACK", "");
        add("timeouts", "a.enlist b.enlist expire rollback", "ok", "ROLLEDBACK", "");
        add("timeouts", "a.enlist expire b.enlist rollback", "b.enlist:RollbackException", "ROLLEDBACK", "");
        add("timeouts", "a.enlist b.enlist suspend expire resume commit", ABORT, "ROLLEDBACK", "");
    }
}
