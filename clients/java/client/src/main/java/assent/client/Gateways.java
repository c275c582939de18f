package assent.client;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Chooses the gateway for each request. docs/internals/databases.md explains the rules. */
final class Gateways {
    enum Health {
        WORKING,
        /** Its last response was a temporary failure. */
        FAILING,
        /** It could not be reached, or did not respond in time. */
        SILENT
    }

    private static final long PROBE_EVERY_NANOS = 1_000_000_000;

    private static final class State {
        Health health = Health.WORKING;
        /** Failures are numbered in their order. This is 0 while the gateway is working. */
        long failure;
        long probeNanos;
    }

    private final Map<String, State> states = new LinkedHashMap<>();
    private final Consumer<String> probe;
    private long failures;

    /** The probe must not block. */
    Gateways(List<String> urls, Consumer<String> probe) {
        urls.forEach(url -> states.put(url, new State()));
        this.probe = probe;
    }

    synchronized void note(String url, Health health) {
        State state = states.get(url);
        state.health = health;
        state.failure = health == Health.WORKING ? 0 : ++failures;
        state.probeNanos = System.nanoTime() + PROBE_EVERY_NANOS;
    }

    /**
     * Returns the first working gateway, or else the one whose failure is the oldest. A silent one counts only if all
     * are silent. Returns null if the request must wait for a gateway that is held.
     */
    synchronized String choose(Predicate<String> isHeld) {
        boolean hasOthers = states.values().stream().anyMatch(state -> state.health != Health.SILENT);
        String chosen = null;
        for (Map.Entry<String, State> each : states.entrySet()) {
            State state = each.getValue();
            boolean isUsable = !isHeld.test(each.getKey()) && (state.health != Health.SILENT || !hasOthers);
            if (isUsable && (chosen == null || state.failure < states.get(chosen).failure)) {
                chosen = each.getKey();
            }
        }
        for (Map.Entry<String, State> each : states.entrySet()) {
            State state = each.getValue();
            if (state.health != Health.WORKING && !each.getKey().equals(chosen) && !isHeld.test(each.getKey())
                    && System.nanoTime() - state.probeNanos >= 0) {
                state.probeNanos = System.nanoTime() + PROBE_EVERY_NANOS;
                probe.accept(each.getKey());
            }
        }
        return chosen;
    }
}
