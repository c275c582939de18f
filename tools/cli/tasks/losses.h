/* What the removal of failed participants does to the prefixes that depended on them.
 *
 * Functions that return an int give 0, or an exit status after printing the error. */
#ifndef TOOLS_CLI_TASKS_LOSSES_H
#define TOOLS_CLI_TASKS_LOSSES_H

#include "tools/cli/tasks/task.h"

enum { LOSSES_OPTION_ACCEPT = 0x600 };

#define LOSSES_OPTIONS                                                                             \
    {                                                                                              \
        "accept-data-loss", LOSSES_OPTION_ACCEPT, NULL, 0,                                         \
            "Start a prefix empty if the failed nodes had its only copy", 0                        \
    }

/* Refuses the proposed change if a prefix could not get its keys, and notes the keys that it gives
 * up. `map` belongs to c->before. Without a quorum, a necessary failover is only noted. */
int losses_check(struct change *c, const struct map *map, bool accepted, bool has_quorum);
/* Returns whether a majority prefix has lost its majority, but not its primary. Its members can
 * change only after it has been converted to `writes: all`. */
bool losses_needs_conversion(const struct change *c, const struct map_placement *p);
/* For change.activated: starts the prefixes empty whose only copies have failed and leave. */
int losses_start_empty(struct change *c, void *arg);

#endif
