/* After a cluster file was ordered: who still copies, and who leaves, shown until it is done. */
#ifndef TOOLS_CLI_CLUSTER_APPLY_WAIT_H
#define TOOLS_CLI_CLUSTER_APPLY_WAIT_H

#include "lib/cluster/cluster.h"
#include "tools/common/command.h"

struct apply_wait {
    const struct command_call *call;
    assent *db;
    uint32_t described; /* the map that brought the file */
    const struct cluster
        *leaves; /* not NULL: only until those whom it does not list hold nothing */
    const struct cluster *before; /* the file that was active when the command started */
    bool resumes;                 /* The command's file was active already. */
};

/* Shows on stderr how far everybody is: on a terminal in a line that replaces itself. A replica
 * that was lost is not waited for. 0, or an exit status after saying that another file came into
 * force. */
int apply_wait(const struct apply_wait *w);

#endif
