/* The file in a data directory that holds the address from `assent join --listen`, as one line of
 * HOST:PORT. The node listens there, and its peers connect to the address in the cluster file. */
#ifndef LIB_DAEMON_LISTEN_FILE_H
#define LIB_DAEMON_LISTEN_FILE_H

#include <sys/socket.h>

#include "lib/cluster/cluster.h"

/* Stores the address durably. After a failure, errno says why. */
bool listen_file_write(const char *dir, const char *host, uint16_t port);
/* Leaves `host` and *port unchanged if there is no file. Returns false, with a message in `why` (at
 * least 512 bytes), if the file is unreadable or malformed. */
bool listen_file_read(const char *dir, char host[256], uint16_t *port, char *why, size_t why_size);
/* Returns whether the node has its data directory next to `dir`, and listens at an IP address that
 * this file gives. If so, it sets *out. */
bool listen_file_of_neighbor(const char *dir, const struct cluster_node *node,
                             struct sockaddr_storage *out);

#endif
