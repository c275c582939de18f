/* The switch to new coordinators after a quorum loss, for `assent cluster recover`. */
#ifndef TOOLS_CLI_REPAIR_RESCUE_H
#define TOOLS_CLI_REPAIR_RESCUE_H

#include "clients/c/admin.h"
#include "tools/common/command.h"

/* Does what `assent rescue` does with the file `next`, without asking and without printing its plan
 * or its result. login->text is the active file. Returns 0, or an exit status after printing the
 * error. */
int rescue_perform(const struct command_call *call, const struct admin_login *login,
                   struct bytes next);
/* Does the same for a majority of coordinators whose disks were restored. They keep their keys. */
int rescue_restored(const struct command_call *call, const struct admin_login *login,
                    const struct node_set *restored);

#endif
