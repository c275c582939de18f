/* Runs a task that changes one prefix. The cluster cannot split or join prefixes in every state
 * (lib/cluster/plan.c), so the task may activate several cluster files, one after the other. */
#ifndef TOOLS_CLI_TASKS_PREFIX_STEPS_H
#define TOOLS_CLI_TASKS_PREFIX_STEPS_H

#include "tools/cli/tasks/task.h"

/* Runs the whole task and frees the change. The edit may add, change or remove the entry of
 * `prefix`, and no other one. Its draft includes the settings that an interrupted task has yet to
 * restore. */
int prefix_steps_run(struct change *c, const struct command_call *call, struct bytes prefix,
                     task_edit *edit, void *arg);

#endif
