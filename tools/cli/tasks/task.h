/* The steps that the task commands share. A task command derives a new cluster file from the wanted
 * one, so running it again after an interruption, or after it has finished, is safe.
 *
 * Functions that return an int give 0, or an exit status after printing the error. */
#ifndef TOOLS_CLI_TASKS_TASK_H
#define TOOLS_CLI_TASKS_TASK_H

#include "lib/cluster/draft.h"
#include "tools/cli/cluster/change.h"
#include "tools/cli/cluster/step.h"

/* Edits a draft of change_base(). */
typedef int task_edit(struct change *c, struct cluster *draft, void *arg);

/* Prints "assent: COMMAND: " and the message, and returns `status`. */
__attribute__((format(printf, 3, 4))) int task_fail(const struct change *c, int status,
                                                    const char *format, ...);
/* Like change_open(), but it refuses a client that is not an admin. */
int task_open(struct change *c, const struct command_call *call);
int task_check_admin(const struct change *c);
/* Makes the edited draft the new file of the change. */
int task_propose(struct change *c, task_edit *edit, void *arg);
/* Shows the differences, and asks for confirmation unless there are none or it is a dry run. */
int task_review(struct change *c);
/* Prints the result. The members of `more` are added to the JSON output; it may be NULL, and its
 * reference is taken. It also updates the nodes in the command's own credentials. */
void task_finish(const struct change *c, json_t *more);
/* Runs a whole task that consists of one edit, and frees the change. */
int task_run(struct change *c, const struct command_call *call, task_edit *edit, void *arg);
/* Like task_run(), but calls `await` once the change is complete, unless it is NULL. */
int task_run_until(struct change *c, const struct command_call *call, task_edit *edit, void *arg,
                   int (*await)(const struct change *c));

#endif
