import static javax.transaction.xa.XAException.XAER_DUPID;
import static javax.transaction.xa.XAException.XAER_NOTA;
import static javax.transaction.xa.XAException.XA_HEURHAZ;
import static javax.transaction.xa.XAException.XA_HEURMIX;
import static javax.transaction.xa.XAException.XA_RBBASE;
import static javax.transaction.xa.XAException.XA_RBROLLBACK;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/** A resource manager in memory that fails on request, records its calls, and notes calls that XA forbids. */
final class FakeResource implements XAResource {
    enum State { ACTIVE, SUSPENDED, IDLE, ROLLBACK_ONLY, PREPARED, HEURISTIC, FOREIGN }

    record ForeignId(int getFormatId, byte[] getGlobalTransactionId, byte[] getBranchQualifier) implements Xid {
    }

    private static final class Branch {
        Xid id;
        State state;
        int heuristic;
        /** Whether another resource of the same resource manager prepares and finishes it. */
        boolean isJoined;
    }

    /** Each entry makes the next call of that method fail. A value is a constant of XAException, or a class name. */
    final Map<String, String> errors = new HashMap<>();
    final List<String> calls = new ArrayList<>();
    final List<String> violations = new ArrayList<>();
    /** Resources with the same value belong to the same resource manager. */
    Object identity = this;
    /** MariaDB returns XAER_NOTA for a prepared branch that another connection holds. */
    boolean keepsUnknownBranches;
    boolean committed;
    /** The first batch of a scan then has only a branch of another transaction manager. */
    boolean scansInBatches;
    private final Map<String, Branch> branches = new HashMap<>();

    synchronized boolean hasUnfinishedBranch() {
        return branches.values().stream().anyMatch(branch -> branch.state != State.FOREIGN);
    }

    synchronized String trace() {
        return String.join(" ", calls);
    }

    @Override
    public synchronized void start(Xid id, int flag) throws XAException {
        Branch branch = flag == TMRESUME ? find("resume", id, State.SUSPENDED) : new Branch();
        if (flag != TMRESUME) {
            calls.add(flag == TMJOIN ? "join" : "start");
        }
        int code = nextError(flag == TMRESUME ? "resume" : "start");
        if (code == XA_OK || code == XAER_DUPID || code >= XA_RBBASE) {
            branch.id = id;
            branch.isJoined = flag == TMJOIN && identity != this;
            branch.state = code == XA_OK ? State.ACTIVE : code == XAER_DUPID ? State.FOREIGN : State.ROLLBACK_ONLY;
            branches.put(key(id), branch);
        }
        raise(code);
    }

    @Override
    public synchronized void end(Xid id, int flag) throws XAException {
        Branch branch = flag == TMSUSPEND ? find("suspend", id, State.ACTIVE)
                : find(flag == TMFAIL ? "fail" : "end", id, State.ACTIVE, State.SUSPENDED);
        raise(branch.state == State.ROLLBACK_ONLY ? XA_RBROLLBACK : XA_OK);
        // A failed suspension ends the association only if it returns a rollback code.
        if (flag != TMSUSPEND || errors.getOrDefault("suspend", "").startsWith("XA_RB")) {
            branch.state = State.ROLLBACK_ONLY;
        }
        fail(flag == TMSUSPEND ? "suspend" : "end", branch);
        branch.state = flag == TMSUSPEND ? State.SUSPENDED : flag == TMFAIL ? State.ROLLBACK_ONLY : State.IDLE;
        if (branch.isJoined && branch.state == State.IDLE) {
            branches.remove(key(id));
        }
    }

    @Override
    public synchronized int prepare(Xid id) throws XAException {
        Branch branch = find("prepare", id, State.IDLE);
        vetoIfFailed(branch);
        if (errors.remove("prepare", "XA_RDONLY")) {
            branches.remove(key(id));
            return XA_RDONLY;
        }
        // After an error such as XAER_RMFAIL the branch may be prepared, which is the harder case.
        branch.state = State.PREPARED;
        fail("prepare", branch);
        return XA_OK;
    }

    @Override
    public synchronized void commit(Xid id, boolean onePhase) throws XAException {
        Branch branch = onePhase ? find("commit1", id, State.IDLE)
                : find("commit", id, State.PREPARED, State.HEURISTIC);
        vetoIfFailed(branch);
        finish("commit", branch);
        committed = true;
    }

    @Override
    public synchronized void rollback(Xid id) throws XAException {
        finish("rollback", find("rollback", id, State.IDLE, State.ROLLBACK_ONLY, State.PREPARED, State.HEURISTIC));
    }

    @Override
    public synchronized void forget(Xid id) throws XAException {
        fail("forget", find("forget", id, State.HEURISTIC));
        branches.remove(key(id));
    }

    @Override
    public synchronized Xid[] recover(int flags) {
        if (scansInBatches && (flags & TMSTARTRSCAN) != 0) {
            return new Xid[] {new ForeignId(1, new byte[] {1}, null)};
        }
        return branches.values().stream().filter(each -> each.state == State.PREPARED || each.state == State.HEURISTIC)
                .map(branch -> branch.id).toArray(Xid[]::new);
    }

    @Override
    public boolean isSameRM(XAResource other) {
        return other instanceof FakeResource fake && fake.identity == identity;
    }

    @Override
    public int getTransactionTimeout() {
        return 0;
    }

    @Override
    public synchronized boolean setTransactionTimeout(int seconds) throws XAException {
        raise(nextError("setTransactionTimeout"));
        return true;
    }

    private void vetoIfFailed(Branch branch) throws XAException {
        if (branch.state == State.ROLLBACK_ONLY) {
            branches.remove(key(branch.id));
            raise(XA_RBROLLBACK);
        }
    }

    private void finish(String method, Branch branch) throws XAException {
        raise(branch.heuristic);
        fail(method, branch);
        branches.remove(key(branch.id));
    }

    /** Records a call, and returns its branch. A manager may roll back a branch of whose existence it is unsure. */
    private Branch find(String call, Xid id, State... allowed) throws XAException {
        calls.add(call);
        Branch branch = branches.get(key(id));
        if (branch == null ? !call.equals("rollback") : !List.of(allowed).contains(branch.state)) {
            violations.add(call + " in state " + (branch == null ? "NONE" : branch.state));
        }
        raise(branch == null || branch.state == State.FOREIGN ? XAER_NOTA : XA_OK);
        return branch;
    }

    /** Throws the requested error, if there is one, and moves the branch to the state that the error implies. */
    private void fail(String method, Branch branch) throws XAException {
        int code = nextError(method);
        if (code == XAER_NOTA && !keepsUnknownBranches || code >= XA_RBBASE && !method.matches("end|suspend")) {
            branches.remove(key(branch.id));
        } else if (code >= XA_HEURMIX && code <= XA_HEURHAZ) {
            branch.state = State.HEURISTIC;
            branch.heuristic = code;
        }
        raise(code);
    }

    private int nextError(String method) {
        String error = errors.remove(method);
        if ("RuntimeException".equals(error)) {
            throw new RuntimeException("injected");
        } else if ("LinkageError".equals(error)) {
            throw new LinkageError("injected");
        }
        try {
            return error == null ? XA_OK : XAException.class.getField(error).getInt(null);
        } catch (ReflectiveOperationException e) {
            violations.add("the test names an unknown error " + error);
            return XA_OK;
        }
    }

    private static void raise(int code) throws XAException {
        if (code != XA_OK) {
            throw new XAException(code);
        }
    }

    private static String key(Xid id) {
        return Arrays.toString(id.getGlobalTransactionId()) + Arrays.toString(id.getBranchQualifier());
    }
}
