/* The findings of `assent doctor` about nodes that did not answer, and about the caller's own
 * cluster file and key, which are often the reason. */
#ifndef TOOLS_CLI_REPAIR_DOCTOR_NODES_H
#define TOOLS_CLI_REPAIR_DOCTOR_NODES_H

#include "tools/cli/repair/doctor.h"
#include "tools/status/impairments.h"

/* `file` is the name of the caller's cluster file. Nodes behind a cut link in `reported` are left
 * out. */
void doctor_look_at_unanswered(const struct checkup *c, const struct impairments *reported,
                               const char *file);
void doctor_look_at_own_file(const struct checkup *c, const char *file);

#endif
