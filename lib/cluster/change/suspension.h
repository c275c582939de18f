/* A change can take several cluster files, of which the earlier ones suspend the mode or the
 * followers of some prefixes. Such a file has a comment line for each of those prefixes, from which
 * the settings are restored if the change does not reach its target. */
#ifndef LIB_CLUSTER_CHANGE_SUSPENSION_H
#define LIB_CLUSTER_CHANGE_SUSPENSION_H

#include "lib/cluster/cluster.h"

/* Appends the line for the settings that `intended` has. */
void suspension_write(const struct placement *intended, struct writer *out);
/* Restores the settings of one line in a draft, as far as the draft's nodes and prefixes still
 * allow them. It ignores a line that it cannot read. */
void suspension_restore(struct bytes note, struct cluster *draft);

#endif
