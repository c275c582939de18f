/* A change of a prefix can take several cluster files, of which the earlier ones suspend the mode
 * or the followers of the enclosing prefix. Each of those files ends with a comment that records
 * the suspended settings, so a later command can restore them from any machine. */
#ifndef TOOLS_CLI_TASKS_PREFIX_NOTE_H
#define TOOLS_CLI_TASKS_PREFIX_NOTE_H

#include "lib/cluster/cluster.h"

/* Appends the comment for the settings that `intended` has. */
void prefix_note_write(const struct placement *intended, struct writer *out);
/* Restores the settings of a comment in a draft, as far as the draft's nodes and prefixes still
 * allow them. It ignores a comment that it cannot read. */
void prefix_note_restore(struct bytes note, struct cluster *draft);

#endif
