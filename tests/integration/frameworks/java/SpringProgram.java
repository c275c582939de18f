import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NESTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;

/** Generates a program for SpringDifferential, as a tree of steps. */
final class SpringProgram {
    enum Kind {
        WRITE, READ, THROW, ROLLBACK_ONLY, BLOCK, HOOK, OWN_CONNECTION, DRIVER_SAVEPOINT, DRIVER_BEGIN,
        // A configuration has each of these only if it promises Spring's usual behaviour for it.
        SQL_ERROR, COMMIT_ERROR, SAVEPOINT, READ_ONLY_BLOCK, LIBRARY_BLOCK, PERSIST
    }

    enum Phase { BEFORE_COMMIT, BEFORE_COMPLETION, AFTER_COMMIT, AFTER_COMPLETION }

    /** The number names the step and its row. The choice is a propagation, a phase, or selects a variant. */
    record Step(Kind kind, int number, int choice, boolean flag, List<Step> body) {
        @Override
        public String toString() {
            return kind + "#" + number + "(" + choice + (flag ? ", true)" : ")") + (body.isEmpty() ? "" : body);
        }
    }

    private static final int DEPTH_MAX = 4;
    private static final List<Kind> MIX = List.of(Kind.WRITE, Kind.WRITE, Kind.WRITE, Kind.WRITE, Kind.WRITE, Kind.READ,
            Kind.READ, Kind.BLOCK, Kind.BLOCK, Kind.BLOCK, Kind.BLOCK, Kind.HOOK, Kind.HOOK, Kind.HOOK, Kind.THROW,
            Kind.ROLLBACK_ONLY, Kind.OWN_CONNECTION, Kind.DRIVER_SAVEPOINT, Kind.DRIVER_BEGIN, Kind.SQL_ERROR,
            Kind.COMMIT_ERROR, Kind.SAVEPOINT, Kind.READ_ONLY_BLOCK, Kind.LIBRARY_BLOCK, Kind.LIBRARY_BLOCK, Kind.PERSIST,
            Kind.PERSIST, Kind.PERSIST);

    private final Random random;
    private final Set<Kind> omitted;
    private int steps;
    private boolean inLibrary;

    private SpringProgram(long seed, Set<Kind> omitted) {
        random = new Random(new Random(seed).nextLong());
        this.omitted = omitted;
    }

    static Step generate(long seed, Set<Kind> omitted) {
        SpringProgram generator = new SpringProgram(seed, omitted);
        return generator.step(Kind.BLOCK, PROPAGATION_REQUIRED, generator.body(0));
    }

    private Step step(Kind kind, int choice, List<Step> body) {
        return new Step(kind, steps++, choice, random.nextInt(4) > 0, body);
    }

    private Step leaf(Kind kind) {
        return step(kind, random.nextInt(6), List.of());
    }

    private List<Step> body(int depth) {
        List<Step> body = new ArrayList<>();
        for (int count = depth == DEPTH_MAX ? 0 : 2 + random.nextInt(depth == 0 ? 6 : 3); body.size() < count;) {
            Kind kind = MIX.get(random.nextInt(MIX.size()));
            if (!omitted.contains(kind) && !(inLibrary && kind == Kind.SAVEPOINT)) {
                body.add(switch (kind) {
                    case BLOCK -> step(kind, inLibrary ? PROPAGATION_REQUIRES_NEW : propagation(), body(depth + 1));
                    case LIBRARY_BLOCK -> libraryBlock(propagation(), depth);
                    case READ_ONLY_BLOCK -> step(kind, PROPAGATION_REQUIRES_NEW,
                            List.of(leaf(Kind.READ), leaf(Kind.WRITE)));
                    case SAVEPOINT -> step(kind, 0, body(depth + 1));
                    case HOOK -> hook(depth);
                    default -> leaf(kind);
                });
            }
        }
        return body;
    }

    /**
     * A library's manager covers one database. Under Assent, its savepoint therefore cannot undo an inner block's mark
     * for rollback, and a block of the application's manager cannot join its transaction.
     */
    private Step libraryBlock(int propagation, int depth) {
        boolean outer = inLibrary;
        inLibrary = true;
        List<Step> body = propagation != PROPAGATION_NESTED ? body(depth + 1)
                : List.of(leaf(Kind.WRITE), leaf(random.nextBoolean() ? Kind.THROW : Kind.READ));
        inLibrary = outer;
        return step(Kind.LIBRARY_BLOCK, propagation, body);
    }

    private int propagation() {
        int propagation = random.nextInt(PROPAGATION_NESTED + 3);
        return propagation < PROPAGATION_NESTED ? propagation
                : propagation > PROPAGATION_NESTED + 1 || omitted.contains(Kind.SAVEPOINT) ? PROPAGATION_REQUIRES_NEW
                : PROPAGATION_NESTED;
    }

    /**
     * Spring requires that work in a hook after the commit has a transaction of its own. Its manager for JDBC commits if
     * a hook before the commit throws a TransactionException, so such a hook catches the exceptions of its block.
     */
    private Step hook(int depth) {
        Phase phase = Phase.values()[random.nextInt(Phase.values().length)];
        Step work = random.nextInt(5) == 0 ? leaf(Kind.THROW)
                : phase == Phase.BEFORE_COMMIT && random.nextBoolean() ? leaf(Kind.WRITE)
                : step(Kind.BLOCK, PROPAGATION_REQUIRES_NEW, body(depth + 1));
        if (phase == Phase.BEFORE_COMMIT) {
            work = new Step(work.kind, work.number, work.choice, true, work.body);
        }
        return step(Kind.HOOK, phase.ordinal(), List.of(work));
    }
}
