package assent.jta;

import assent.client.AbortedException;
import assent.client.AssentClient;
import assent.client.Entry;
import assent.client.Operations;
import java.util.List;

/**
 * The key that records the state of a transaction with XAResources.
 *
 * <p>The key is created as "preparing" before any resource is prepared, and the commit request changes it to
 * "committed" only if it is still there. Deleting a preparing key therefore makes an abort final, however long
 * the owner has been paused. A committed key lists the branches that are not known to have finished, and is deleted
 * with the last of them. A scan that misses a branch proves nothing, because it may have reached another server of a
 * cluster. {@link XaRecovery} decides when the absence of a key proves an abort.
 */
record Decision(String key, boolean committed, long createdMillis, List<String> branches) {
    static Decision parse(Entry entry) {
        String text = entry.value().toString();
        if (!text.matches("(preparing|committed) \\d+ \\S+")) {
            throw new IllegalStateException("the key " + entry.key() + " is not a decision; use a separate prefix");
        }
        String[] words = text.split(" ");
        return new Decision(entry.key().toString(), words[0].equals("committed"), Long.parseLong(words[1]),
                List.of(words[2].split(",")));
    }

    void create(AssentClient client) {
        client.commit(new Operations().put(key, value(false)));
    }

    void addCommitTo(Operations operations) {
        operations.checkValue(key, value(false)).put(key, value(true));
    }

    /** Returns whether the transaction can no longer commit and has no committed branch left. */
    boolean abort(AssentClient client) {
        try {
            client.commit(new Operations().checkValue(key, value(false)).delete(key));
            return true;
        } catch (AbortedException e) {
            return client.get(key).isEmpty();
        }
    }

    /** Removes finished branches from a committed decision. */
    void confirm(AssentClient client, List<String> finished) {
        if (finished.containsAll(branches)) {
            delete(client);
        } else if (branches.stream().anyMatch(finished::contains)) {
            client.run(txn -> txn.get(key).map(Decision::parse).map(now -> {
                List<String> left = now.branches.stream().filter(branch -> !finished.contains(branch)).toList();
                return left.isEmpty() ? txn.delete(key)
                        : txn.put(key, new Decision(key, true, createdMillis, left).value(true));
            }));
        }
    }

    void delete(AssentClient client) {
        client.commit(new Operations().delete(key));
    }

    private String value(boolean asCommitted) {
        return (asCommitted ? "committed " : "preparing ") + createdMillis + " " + String.join(",", branches);
    }
}
