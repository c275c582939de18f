/* Chooses the owners of databases that have standbys (docs/internals/standbys.md). */
#ifndef COORDINATOR_CORE_MAP_OWNERS_H
#define COORDINATOR_CORE_MAP_OWNERS_H

#include "lib/protocol/effects.h"
#include "lib/protocol/sql/candidate.h"

struct coordinator;

/* The last report of a candidate on its present connection. */
struct candidacy {
    enum fitness fitness;
    uint32_t term;
    uint64_t heard_us; /* It is 0 if there is no report. */
    uint64_t since_us; /* The fitness and the term have been the same since then. */
    bool yields;
};

/* Takes a CANDIDATE message, and relays it to the database's other candidates. */
void owners_report(struct coordinator *c, const struct event *e);
/* Replaces the owners that are lost, or else those that run but should give way, and adds them to
 * `close`. If there are any and *next is NULL, it becomes a new map, which the caller frees. */
void owners_plan(const struct coordinator *c, bool lost, struct map **next, struct node_set *close);
/* Adds the owners that the next map removes from the cluster. */
void owners_close_removed(const struct map *now, const struct map *next, struct node_set *close);
/* Fences the names of the former owners that a newly built map closes. */
void owners_date(const struct coordinator *c, struct map *m);

#endif
