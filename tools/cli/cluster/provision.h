/* Prepares the directory of `assent up --database`: its cluster, passwords and gateway port.
 *
 * Functions that return an int give 0, or an exit status after printing the error. */
#ifndef TOOLS_CLI_CLUSTER_PROVISION_H
#define TOOLS_CLI_CLUSTER_PROVISION_H

#include "tools/cli/cluster/init.h"

struct provision {
    const char *dir;
    int64_t base_port, gateway_port; /* Each is 0 unless it was given. */
    int databases;
    char *given[PARTICIPANTS_MAX];
    struct pasted_url database[PARTICIPANTS_MAX]; /* provision_create() sets these. */
};

/* Reads and erases the given URLs. If there are any and the directory has no cluster, it creates
 * one, provided that every server passes its check. */
int provision_create(struct provision *p, const struct command_call *call);
/* Verifies that the stopped cluster has the given databases, and stores their passwords. It sets
 * gateway_port, which stays 0 if the directory has no gateway. It checks no server, because one
 * that is down must not keep the others from finishing their prepared transactions. */
int provision_resume(struct provision *p, const struct cluster *cluster);
void provision_free(struct provision *p);

#endif
