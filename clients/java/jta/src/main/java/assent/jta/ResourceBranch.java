package assent.jta;

import static assent.jta.AssentTransactionManager.LOG;

import java.lang.System.Logger.Level;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;

/** A transaction's work in an XAResource. */
final class ResourceBranch {
    enum Outcome {
        READ_ONLY, COMMITTED, ROLLED_BACK,
        /** The resource reported a mixed outcome, or an error that leaves the outcome open. */
        DAMAGED,
        /** The resource did not confirm the call, so recovery has to finish the branch. */
        PENDING
    }

    private enum Association { STARTED, SUSPENDED, ENDED }

    final String name;
    final XAResource resource;
    private final BranchId id;
    private Association association = Association.ENDED;
    private Outcome outcome;
    private boolean stillListed;
    private boolean unknownToResource;

    ResourceBranch(String name, XAResource resource, BranchId id) {
        this.name = name;
        this.resource = resource;
        this.id = id;
    }

    String label() {
        return id.label(name);
    }

    boolean isEnded() {
        return association == Association.ENDED;
    }

    /** Returns whether the resource has finished the branch, so that the decision is no longer needed for it. */
    boolean isConfirmed() {
        try {
            return outcome != Outcome.PENDING && !stillListed
                    || (unknownToResource || stillListed) && !BranchId.prepared(resource).contains(id);
        } catch (XAException | RuntimeException e) {
            LOG.log(Level.WARNING, "cannot list the branches in " + name, e);
            return false;
        }
    }

    /** Returns whether the resource did not know the branch when it was asked to commit, and does not list it. */
    boolean hasVanished() {
        try {
            return unknownToResource && !BranchId.prepared(resource).contains(id);
        } catch (XAException | RuntimeException e) {
            LOG.log(Level.WARNING, "cannot list the branches in " + name, e);
            return true;
        }
    }

    /** Starts or resumes the branch, unless it is already associated with the resource. */
    void start() throws XAException {
        if (association != Association.STARTED) {
            try {
                resource.start(id, isEnded() ? XAResource.TMNOFLAGS : XAResource.TMRESUME);
            } catch (XAException e) {
                if (e.errorCode == XAException.XAER_DUPID) {
                    // The existing branch with this id is not ours to roll back.
                    outcome = Outcome.ROLLED_BACK;
                }
                throw noteRollback(e);
            }
            association = Association.STARTED;
        }
    }

    /** Associates another resource with this branch. Returns null if it needs a branch of its own. */
    ResourceBranch join(XAResource other) throws XAException {
        try {
            if (!other.isSameRM(resource)) {
                return null;
            }
            other.start(id, XAResource.TMJOIN);
        } catch (XAException e) {
            if (isRollback(e.errorCode)) {
                throw e;
            }
            return null;
        }
        ResourceBranch member = new ResourceBranch(name, other, id);
        member.association = Association.STARTED;
        return member;
    }

    /** Ends the association before a rollback, unless it has already ended. */
    void abandon() {
        try {
            end(XAResource.TMFAIL);
        } catch (XAException | RuntimeException | Error e) {
            LOG.log(Level.DEBUG, "ignoring an error before a rollback", e);
        }
    }

    void end(int flag) throws XAException {
        if (!isEnded()) {
            association = flag == XAResource.TMSUSPEND ? Association.SUSPENDED : Association.ENDED;
            try {
                resource.end(id, flag);
            } catch (XAException e) {
                throw noteRollback(e);
            }
        }
    }

    /** A rollback code from start or end means that the resource has ended the association. */
    private XAException noteRollback(XAException e) {
        if (isRollback(e.errorCode)) {
            association = Association.ENDED;
        }
        return e;
    }

    void prepare() throws XAException {
        end(XAResource.TMSUCCESS);
        try {
            if (resource.prepare(id) == XAResource.XA_RDONLY) {
                outcome = Outcome.READ_ONLY;
            }
        } catch (XAException e) {
            if (isRollback(e.errorCode)) {
                outcome = Outcome.ROLLED_BACK;
            }
            throw e;
        }
    }

    /** Commits or rolls back the branch, unless it already has an outcome. */
    Outcome finish(boolean commit) {
        if (outcome != null) {
            return outcome;
        }
        abandon();
        try {
            if (commit) {
                resource.commit(id, false);
            } else {
                resource.rollback(id);
            }
            outcome = commit ? Outcome.COMMITTED : Outcome.ROLLED_BACK;
        } catch (XAException e) {
            outcome = afterError(commit, e.errorCode);
        } catch (RuntimeException | Error e) {
            LOG.log(Level.WARNING, "cannot finish " + id + " in " + name, e);
            outcome = Outcome.PENDING;
        }
        return outcome;
    }

    private Outcome afterError(boolean commit, int code) {
        Outcome result = switch (code) {
            case XAException.XA_HEURCOM -> Outcome.COMMITTED;
            case XAException.XA_HEURRB -> Outcome.ROLLED_BACK;
            case XAException.XA_HEURMIX, XAException.XA_HEURHAZ -> Outcome.DAMAGED;
            case XAException.XAER_RMERR -> commit ? Outcome.DAMAGED : Outcome.PENDING;
            // Recovery may have been faster. Only a later scan proves that the resource no longer has the branch.
            case XAException.XAER_NOTA -> commit ? Outcome.PENDING : Outcome.ROLLED_BACK;
            default -> isRollback(code) ? Outcome.ROLLED_BACK : Outcome.PENDING;
        };
        // Some drivers return XAER_RMERR for a branch that is still prepared.
        stillListed = code == XAException.XAER_RMERR;
        unknownToResource = code == XAException.XAER_NOTA;
        if (result != (commit ? Outcome.COMMITTED : Outcome.ROLLED_BACK)) {
            LOG.log(result == Outcome.PENDING ? Level.WARNING : Level.ERROR, (commit ? "commit" : "rollback") + " of "
                    + id + " in " + name + " returned XA error " + code + "; the branch is " + result);
        }
        if (code >= XAException.XA_HEURMIX && code <= XAException.XA_HEURHAZ) {
            try {
                resource.forget(id);
            } catch (XAException | RuntimeException | Error e) {
                LOG.log(Level.WARNING, "cannot forget " + id + " in " + name, e);
                stillListed = true;
            }
        }
        return result;
    }

    private static boolean isRollback(int code) {
        return code >= XAException.XA_RBBASE && code <= XAException.XA_RBEND;
    }
}
