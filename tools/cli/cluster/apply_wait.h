/* After a cluster file was ordered: who still copies, and who leaves, shown until it is done. */
#ifndef TOOLS_CLI_CLUSTER_APPLY_WAIT_H
#define TOOLS_CLI_CLUSTER_APPLY_WAIT_H

#include "tools/cli/cluster/change.h"

struct apply_wait {
    uint32_t described;           /* the map that brought the active file */
    const struct cluster *before; /* the file that was active when the command started */
    bool cancels;                 /* No replica that is down is waited for. */
    bool resumes;                 /* The command's file was active already. */
    bool patient; /* A new primary is waited for even if it is reported as impaired. */
};

/* Shows on stderr how far everybody is: on a terminal in a line that replaces itself. A replica
 * that was lost is not waited for. 0, or an exit status after saying that the change has ended. */
int apply_wait(struct change *c);

#endif
