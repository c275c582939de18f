/* Reads the newest cluster map from a data directory. It takes no lock and changes no data, so the
 * node may be running, stopped or crashed, and of an earlier version. */
#ifndef LIB_STORAGE_LOG_PEEK_H
#define LIB_STORAGE_LOG_PEEK_H

#include "lib/protocol/map.h"
#include "lib/storage/log/log_store.h"

/* *map is the caller's. It is NULL if the node has stored no map, or if the call fails. */
assent_status log_store_peek_map(const char *dir, struct store_identity *id, struct map **map,
                                 char *why, size_t why_size);

#endif
