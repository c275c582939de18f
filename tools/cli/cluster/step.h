/* Crash points of the task commands, for tests of interruption. */
#ifndef TOOLS_CLI_CLUSTER_STEP_H
#define TOOLS_CLI_CLUSTER_STEP_H

/* Marks a completed step. With ASSENT_CRASH_AT=task:NAME, the process kills itself here. The name
 * consists of capital letters and underscores. */
void task_step(const char *name);

#endif
