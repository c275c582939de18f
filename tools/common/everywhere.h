/* One small read at every participant that holds some of the keys. */
#ifndef TOOLS_COMMON_EVERYWHERE_H
#define TOOLS_COMMON_EVERYWHERE_H

#include <assent/assent.h>

#include "lib/cluster/view.h"

/* All keys with one of these prefixes; n = 0: all keys. Borrowed. */
struct everywhere {
    int n;
    struct blob *const *prefix;
    struct node_set away; /* known not to answer: they are not waited for */
};

/* Whether this placement has some of the keys. */
bool everywhere_has(const struct cluster *c, const struct everywhere *keys, int placement);
/* Reads a key at each, one after the other; `where` of the options is chosen here. Who does not
 * answer soon is left out. After a read at ASSENT_EVENTUAL assent_now() is not before anything that
 * was committed at those who did. */
void everywhere_read(assent *db, const struct everywhere *keys, const assent_read_options *options);
/* From now on each of them remembers which keys are written, for admin_changes(). */
void everywhere_remember(assent *db, const struct everywhere *keys);

#endif
