#include "tools/cli/cluster/step.h"

#include "lib/daemon/crashpoint.h"
#include "tools/common/output.h"

void task_step(const char *name)
{
    static bool opened;
    if (!opened)
        crashpoint_open(); /* The daemons report a malformed value. */
    opened = true;
    command_output_flush();
    crashpoint("task", name);
}
