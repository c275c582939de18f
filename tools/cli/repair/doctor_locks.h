/* The part of `assent doctor` that concerns the locks of blocks. */
#ifndef TOOLS_CLI_REPAIR_DOCTOR_LOCKS_H
#define TOOLS_CLI_REPAIR_DOCTOR_LOCKS_H

#include "tools/cli/repair/doctor.h"

/* Reports the holders of long lock waits, and whatever prevents the detection of deadlocks. */
void doctor_look_at_locks(const struct command_call *call, const struct checkup *c);

#endif
