/* Runs the shell command of --state-command. */
#ifndef TOOLS_SERVICE_CHECK_STATE_COMMAND_H
#define TOOLS_SERVICE_CHECK_STATE_COMMAND_H

#include "lib/base/bytes.h"
#include "tools/service_check/options.h"

/* Appends the command's standard output to `out`. Returns false, with the reason in `why`, if the
 * command fails, prints more than `max` bytes or outlasts the timeout. */
bool state_command_run(const char *command, uint32_t timeout_ms, size_t max, struct writer *out,
                       char why[PROBLEM_BYTES]);

#endif
