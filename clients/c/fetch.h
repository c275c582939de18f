/* Fetches the active cluster file from the nodes that a client's credentials name. */
#ifndef CLIENTS_C_FETCH_H
#define CLIENTS_C_FETCH_H

#include <assent/status.h>

#include "lib/cluster/credentials.h"

/* Blocks for at most timeout_ms. The caller owns *text. The errors are ASSENT_UNREACHABLE,
 * ASSENT_KEY_FILE if the nodes refuse the client, and ASSENT_SYSTEM; each leaves a message in
 * assent_error() that begins with `source`. */
assent_status fetch_cluster_file(const struct credentials *c, const char *source,
                                 uint32_t timeout_ms, struct blob **text);

#endif
