/* The admin command's side of joining: it issues the tokens, and talks to `assent join` on the new
 * machines. Both functions wait for the machines, and return 0 or an exit status. */
#ifndef TOOLS_CLI_TASKS_ADMIT_H
#define TOOLS_CLI_TASKS_ADMIT_H

#include "tools/cli/tasks/intake.h"

/* Shows each machine's command, and returns when every newcomer has a key. */
int admit_collect_keys(struct intake *in, const struct change *c);
/* Sends the machines the new file of the change, and returns when every newcomer is running. */
int admit_install(struct intake *in, const struct change *c);

#endif
