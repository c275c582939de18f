/* Which nodes a client is connected to and how near they are: kept by the engine, read by the pure
 * logic of commits and reads. */
#ifndef CLIENTS_C_REQUEST_ROSTER_H
#define CLIENTS_C_REQUEST_ROSTER_H

#include "lib/cluster/cluster.h"
#include "lib/protocol/map.h"
#include "lib/protocol/msg.h"

struct roster_node {
    enum role role; /* ROLE_NONE: no such node */
    bool near;      /* in the client's own datacenter */
    bool up;
    bool silent;              /* up, but not heard for PEER_AWAY_MS */
    bool failing;             /* the last connection ended or failed, and none has come up since */
    node_id via;              /* The coordinator that last relayed its answer, or 0. */
    enum connect_cause cause; /* Why the last connection failed. */
    uint32_t incarnation;     /* while up */
    uint32_t rtt_us;          /* 0: not known */
};

/* A coordinator's advice to commit at another one. */
struct roster_detour {
    node_id home; /* 0: any other coordinator */
    uint64_t until_us;
    bool all;                     /* it applies to all transactions that need acceptors */
    struct node_set participants; /* otherwise to those with one of these */
};

struct roster {
    struct roster_detour
        detour[COORDINATORS_MAX]; /* by the place of the adviser in `coordinator` */
    node_id highest;
    int coordinators;
    node_id coordinator[COORDINATORS_MAX];  /* ascending */
    struct roster_node node[NODES_MAX + 1]; /* by node id */
};

/* Who the nodes are, for a client in this datacenter (an index). Whether they are up stays. */
void roster_set_nodes(struct roster *r, const struct cluster *cluster, int datacenter);
/* Whether `a` is asked before `b`: who is not silent, own datacenter, the shorter round trip, the
 * lower id. */
bool roster_nearer(const struct roster *r, node_id a, node_id b);
/* The nearest connected coordinator, or 0; never `avoid`. `asked` leaves out others: bit n is the
 * n-th coordinator of the roster, by id. *number is that of the one it gives. */
node_id roster_coordinator(const struct roster *r, node_id avoid, uint64_t asked, int *number);
/* Remembers a coordinator's DETOUR for as long as it is valid. */
void roster_hear_detour(struct roster *r, node_id from, const struct msg_detour *m,
                        uint64_t now_us);
/* The connected coordinator that `home` has recommended for a transaction with these participants,
 * or `home` itself. If the advice names no coordinator, this is the nearest one that has not given
 * such advice itself. */
node_id roster_follow_detour(const struct roster *r, node_id home, const struct txid *txid,
                             const struct participants *participants, uint64_t now_us);
/* The place of a coordinator in `coordinator`, or -1. */
int roster_number(const struct roster *r, node_id coordinator);
bool roster_is_up(const struct roster *r, node_id node, enum role role);

#endif
