/* Which participant owns each database, and whether its standbys could take over. */
#ifndef TOOLS_STATUS_DATABASES_H
#define TOOLS_STATUS_DATABASES_H

#include <jansson.h>

#include "tools/status/cluster_state.h"

/* The pointers and strings live as long as the cluster's state. */
struct database_state {
    const char *name;
    const char *kind; /* "PostgreSQL", "MariaDB" or "MySQL". */
    const struct node_state *owner;
    bool drained; /* Its server may then be stopped on purpose. */
    int standbys, ready;
    struct {
        const struct node_state *node;
        const char *obstacle; /* Why it could not take over, or NULL. */
    } standby[SQL_STANDBYS_MAX];
};

/* Returns false unless the node owns a database. */
bool database_state_of(const struct cluster_state *state, node_id owner,
                       struct database_state *out);
/* Returns a new array with an object for each database. */
json_t *databases_json(const struct cluster_state *state);

#endif
