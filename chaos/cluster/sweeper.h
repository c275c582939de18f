/* A shell that cleans up if the harness is killed. The kernel ends only the harness's own children
 * then, and not theirs. After a normal end, descendants_kill(0) removes the shell unused. */
#ifndef CHAOS_CLUSTER_SWEEPER_H
#define CHAOS_CLUSTER_SWEEPER_H

#include "chaos/cluster/program.h"

struct sweeper {
    char mark[48]; /* It kills the processes that have this NAME=VALUE in their environment. */
    int pipe;      /* It starts to work when this descriptor is closed. It is 0 before the start. */
};

/* It also removes these directories. Returns false after a line on stderr. */
bool sweeper_start(struct sweeper *s, const struct words *directories);
/* Call it after descendants_kill(0). */
void sweeper_free(struct sweeper *s);

#endif
