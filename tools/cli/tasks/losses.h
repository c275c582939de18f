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

/* It starts zeroed. The owner releases `prefixes`. */
struct losses {
    bool accepted;    /* --accept-data-loss was given. */
    json_t *prefixes; /* Those that the first check listed. No other prefix is ever emptied. */
};

/* Refuses the proposed change if a prefix could not get its keys, and notes the keys that it gives
 * up. `map` belongs to c->before. Without a quorum, a necessary failover is only noted. */
int losses_check(struct change *c, const struct map *map, struct losses *losses, bool has_quorum);
/* Returns whether a majority prefix has lost its majority, but not its primary. Its members can
 * change only after it has been converted to `writes: all`. */
bool losses_needs_conversion(const struct change *c, const struct map_placement *p);
/* For change.activated, with the struct losses as `arg`: starts the listed prefixes empty if their
 * only copies still do not answer. */
int losses_start_empty(struct change *c, void *arg);

#endif
