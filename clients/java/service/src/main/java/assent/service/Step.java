package assent.service;

import java.util.Locale;

/** The kinds of calls. */
enum Step {
    PREPARE, COMMIT, ABORT;

    /** Returns the step's name in a request and in the barrier table. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }

    static Step named(String name) {
        for (Step step : values()) {
            if (step.toString().equals(name)) {
                return step;
            }
        }
        throw new IllegalArgumentException("the step must be prepare, commit or abort");
    }
}
