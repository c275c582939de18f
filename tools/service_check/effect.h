/* The effect of a step is the change that it makes to the service's state. Once two reservations
 * have shown the same effect, a race of duplicates can be compared with it. */
#ifndef TOOLS_SERVICE_CHECK_EFFECT_H
#define TOOLS_SERVICE_CHECK_EFFECT_H

#include <stdbool.h>

/* A zeroed effect has no sample. */
struct effect {
    char *before, *after; /* The last sample, which the effect owns. */
    bool confirmed;       /* The last two samples agreed. */
    bool erratic;         /* Two samples disagreed, as they do if the state lists ids. */
};

enum comparison { EFFECT_SAME, EFFECT_DIFFERENT, EFFECT_INCOMPARABLE };

/* Records the states around a step that had no duplicate. It copies them. */
void effect_learn(struct effect *effect, const char *before, const char *after);
/* Two changes are comparable if they start from the same text, or if all four texts differ only in
 * decimal numbers and white space. Nothing is comparable with an unconfirmed or erratic effect. */
enum comparison effect_compare(const struct effect *effect, const char *before, const char *after);
void effect_free(struct effect *effect);

#endif
