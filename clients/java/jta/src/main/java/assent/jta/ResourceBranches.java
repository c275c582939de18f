package assent.jta;

import assent.client.AssentException;
import assent.client.Operations;
import assent.jta.ResourceBranch.Outcome;
import jakarta.transaction.SystemException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;

/** The XAResources of one transaction, and the decision from which recovery can finish them. */
final class ResourceBranches {
    private final AssentTransactionManager manager;
    private final XaRecovery recovery;
    private final Supplier<UUID> transaction;
    private final List<ResourceBranch> branches = new CopyOnWriteArrayList<>();
    /** These share the id of a branch, so they are only ended, and not prepared or finished. */
    private final List<ResourceBranch> joined = new ArrayList<>();
    private Decision decision;

    ResourceBranches(AssentTransactionManager manager, Supplier<UUID> transaction) {
        this.manager = manager;
        this.recovery = manager.recovery;
        this.transaction = transaction;
    }

    boolean isEmpty() {
        return branches.isEmpty();
    }

    /** A resource joins its resource manager's branch if it can. Many drivers cannot. */
    synchronized void enlist(XAResource resource, Duration timeout) throws SystemException, XAException {
        Optional<ResourceBranch> open = find(resource);
        if (open.isPresent()) {
            open.get().start();
            return;
        }
        String name = Optional.ofNullable(recovery).flatMap(known -> known.nameOf(resource))
                .orElseThrow(() -> new SystemException("it matches no reachable resource manager that is registered"
                        + " with XaRecovery; for a database, use AssentTransactionManager.dataSource"));
        for (ResourceBranch branch : branches) {
            ResourceBranch member = branch.name.equals(name) ? branch.join(resource) : null;
            if (member != null) {
                joined.add(member);
                return;
            }
        }
        ResourceBranch branch =
                new ResourceBranch(name, resource, recovery.branchId(transaction.get(), branches.size()));
        // A resource need not support timeouts.
        XaRecovery.attempt("set the transaction timeout in " + name,
                () -> resource.setTransactionTimeout((int) Math.min(timeout.toSeconds() + 1, Integer.MAX_VALUE)));
        branches.add(branch);
        branch.start();
    }

    synchronized boolean delist(XAResource resource, int flag) throws XAException {
        Optional<ResourceBranch> open = find(resource);
        if (open.isPresent()) {
            open.get().end(flag);
        }
        return open.isPresent();
    }

    private Optional<ResourceBranch> find(XAResource resource) {
        return Stream.concat(branches.stream(), joined.stream())
                .filter(branch -> branch.resource == resource && !branch.isEnded()).findFirst();
    }

    /** Generates the transaction's id so that recovery can derive it from any branch. */
    String newId() {
        return branches.isEmpty() ? manager.client.newId()
                : recovery.branchId(transaction.get(), 0).transactionId(manager.client.idPrefix());
    }

    /** Prepares the resources, and adds the decision to the operations of the commit request. */
    synchronized void prepare(Operations operations) throws XAException {
        if (branches.isEmpty()) {
            return;
        }
        for (ResourceBranch member : joined) {
            member.end(XAResource.TMSUCCESS);
        }
        for (ResourceBranch branch : branches) {
            branch.end(XAResource.TMSUCCESS);
        }
        decision = recovery.decision(transaction.get(), branches.stream().map(ResourceBranch::label).toList());
        decision.create(manager.client);
        for (ResourceBranch branch : branches) {
            branch.prepare();
        }
        decision.addCommitTo(operations);
    }

    /** Commits the resources after Assent has committed the decision, and returns their outcomes. */
    synchronized Set<Outcome> commit() {
        Set<Outcome> outcomes = finish(true);
        for (ResourceBranch branch : branches) {
            // Until the decision is due, recovery cannot have committed the branch.
            if (branch.hasVanished() && !recovery.isDue(decision)) {
                AssentTransactionManager.LOG.log(Level.ERROR,
                        branch.name + " no longer knows its prepared branch of " + decision.key());
                outcomes.add(Outcome.DAMAGED);
            }
        }
        List<String> finished = branches.stream().filter(ResourceBranch::isConfirmed).map(ResourceBranch::label).toList();
        updateDecision(() -> decision.confirm(manager.client, finished));
        return outcomes;
    }

    /** Rolls back before a commit request was sent. Returns false if a resource committed some work anyway. */
    synchronized boolean rollback() {
        updateDecision(() -> decision.delete(manager.client));
        return rollbackBranches();
    }

    /** Rolls back after a failed commit request, but only if the decision confirms the abort. */
    synchronized boolean rollbackIfAborted() {
        try {
            return decision == null || !decision.abort(manager.client) || rollbackBranches();
        } catch (AssentException e) {
            AssentTransactionManager.LOG.log(Level.WARNING, "leaving " + decision.key() + " to recovery", e);
            return true;
        }
    }

    private boolean rollbackBranches() {
        Set<Outcome> outcomes = finish(false);
        return !outcomes.contains(Outcome.COMMITTED) && !outcomes.contains(Outcome.DAMAGED);
    }

    private Set<Outcome> finish(boolean commit) {
        Set<Outcome> outcomes = EnumSet.noneOf(Outcome.class);
        joined.forEach(ResourceBranch::abandon);
        branches.forEach(branch -> outcomes.add(branch.finish(commit)));
        outcomes.remove(Outcome.READ_ONLY);
        return outcomes;
    }

    /** The caller does not wait for this. If it fails, recovery eventually deletes the key. */
    private void updateDecision(XaRecovery.Step update) {
        if (decision != null) {
            manager.background.execute(() -> XaRecovery.attempt("update " + decision.key(), update));
        }
    }
}
