/* Nodes whose disks have returned to an earlier state (docs/internals/restored-disks.md):
 * rollbacks.c plans the maps that bring other nodes back, and ../quarantine.c is the part of a
 * coordinator that was itself rolled back. */
#ifndef COORDINATOR_CORE_MAP_ROLLBACKS_H
#define COORDINATOR_CORE_MAP_ROLLBACKS_H

#include "lib/protocol/effects.h"
#include "lib/protocol/rollback.h"

struct coordinator;

struct rollbacks {
    uint32_t intact_map[NODES_MAX + 1]; /* The last map that a node reported without a rollback. */
    struct rollback own;
    bool unconfirmed;                  /* As in struct event. */
    struct rollback of[NODES_MAX + 1]; /* The last reports. They are zero for intact nodes. */
    struct node_set reporting;         /* The nodes that have an entry there. */
    struct node_set announced;         /* Their next LEASE_ASK belongs to a report. */
};

/* rollbacks.c */
void rollbacks_report(struct coordinator *c, const struct event *e);
void rollbacks_forget(struct coordinator *c, node_id node);
/* Call it for each LEASE_ASK. Returns whether the request counts as a sign of life. */
bool rollbacks_lease_asked(struct coordinator *c, node_id node, uint32_t map);
bool rollbacks_in_quarantine(const struct coordinator *c, node_id node);
/* Return the next map, which the caller owns, and the nodes that it fences; or NULL. The first is
 * an eviction. */
struct map *rollbacks_plan_replicas(const struct coordinator *c, struct node_set *close);
struct map *rollbacks_plan_coordinators(struct coordinator *c, struct node_set *close);
/* Call it when a map that this coordinator has just built is chosen. */
void rollbacks_map_chosen(struct coordinator *c, const struct map *m);
void rollbacks_map_adopted(struct coordinator *c);

/* ../quarantine.c */
/* Takes READMIT and ACCEPT_LOSS. */
void quarantine_message(struct coordinator *c, const struct event *e);
/* Asks for readmission, or ends the quarantine. Call it once a second, and for each map. */
void quarantine_review(struct coordinator *c);

#endif
