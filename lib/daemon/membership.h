/* A node that was removed or replaced while it was down or cut off never receives the map that says
 * so. When most coordinators stay away, it therefore asks them whether they still know it. */
#ifndef LIB_DAEMON_MEMBERSHIP_H
#define LIB_DAEMON_MEMBERSHIP_H

#include "lib/network/transport.h"
#include "lib/protocol/map.h"

/* It starts zeroed. */
struct membership {
    bool
        admitted; /* The node has run or been connected before, so it is not waiting to be added. */
    bool disowned; /* It lacks a majority of the coordinators, and one of them does not know it. */
    uint32_t alone_s;
    struct node_set refusers;
};

/* Notes why an attempt to connect to a node has failed. */
void membership_refused(struct membership *m, node_id node, enum connect_cause cause);
/* Call this once a second. */
void membership_check(struct membership *m, struct transport *t, const struct cluster *cluster,
                      node_id self);

#endif
