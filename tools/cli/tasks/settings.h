/* The settings that a backup can bring back: clients, prefixes, and database and service
 * participants. Nodes are matched by name, because the cluster may be another one. */
#ifndef TOOLS_CLI_TASKS_SETTINGS_H
#define TOOLS_CLI_TASKS_SETTINGS_H

#include "tools/cli/tasks/task.h"

/* Returns an array with a phrase for each setting of `saved` that `active` lacks, or has in another
 * form. The caller owns the reference. */
json_t *settings_differences(const struct cluster *saved, const struct cluster *active);
/* Applies these settings, and removes nothing. Join tokens are also written to `token_dir` unless
 * that is NULL. Returns 0, or an exit status after printing the error. */
int settings_restore(const struct command_call *call, const struct cluster *saved,
                     const struct cluster *active, const char *token_dir);

#endif
