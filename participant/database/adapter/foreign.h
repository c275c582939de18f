/* The transactions that another cluster has left prepared, as a physical copy inherits them. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_FOREIGN_H
#define PARTICIPANT_DATABASE_ADAPTER_FOREIGN_H

#include "participant/database/adapter/job.h"

/* Appends a line of at most DETAIL_BYTES_MAX for each one that the scan has found, and that is
 * older than its timeout at the Unix time `wall_ms`. `cluster` has SQL_CLUSTER_BYTES. */
void foreign_describe(const struct job *scan, const uint8_t *cluster, enum sql_dialect dialect,
                      uint64_t wall_ms, struct writer *lines);

#endif
