/* The member `template` of a branch name (docs/reference/http-api.md). It has the finished SQL
 * of a prepare, so that no client package examines a server or edits a statement. It is pure. */
#ifndef TOOLS_GATEWAY_BLOCKS_TEMPLATE_H
#define TOOLS_GATEWAY_BLOCKS_TEMPLATE_H

#include <jansson.h>

#include "lib/cluster/cluster.h"

/* What a database's participant has last reported. With zeros, the SQL works in every server. */
struct server_traits {
    bool is_mysql;
    bool has_compounds; /* It is MariaDB, with the usual grammar of compound statements. */
    bool has_only_innodb;
};

struct template_source {
    const struct cluster *cluster;
    const struct cluster_database *database;
    struct server_traits traits;
    const char *name;      /* A fresh name of a branch in this database. */
    struct bytes receipts; /* These two are the gateway's --receipts and --keep-ids. */
    uint32_t keep_ids_ms;
    uint32_t round_trip_ms; /* From the gateway to the participant, or 0 if it is not known. */
    bool is_distant;
};

/* Returns a new reference, or NULL if the name is not one of this cluster. */
json_t *template_of(const struct template_source *source);

#endif
