/* Creates a local cluster for another subcommand, as `assent init` does. */
#ifndef TOOLS_CLI_CLUSTER_INIT_H
#define TOOLS_CLI_CLUSTER_INIT_H

#include "lib/cluster/cluster.h"
#include "tools/common/pasted_url.h"
#include "tools/common/command.h"

/* The directory has this file while init_for_databases() fills it. */
#define INIT_UNFINISHED_FILE "unfinished"

struct init_request {
    const char *dir;
    int64_t base_port; /* 0 selects the default. */
    int databases;
    const struct pasted_url *database;
    /* Is called when the files exist. Unless it returns 0, they are removed again. */
    int (*accept)(const struct cluster *cluster, void *arg);
    void *arg;
};

/* Creates one coordinator, one participant for all keys, and one for each database. Returns 0, or
 * an exit status after printing the error. */
int init_for_databases(const struct command_call *call, const struct init_request *request);

#endif
