/* A standby that a map has made the primary brings its tables up to date before it serves
 * (docs/internals/majority-prefixes.md, "Taking over"):
 *
 *   RESOLVING --> COLLECTING --> CONFIRMING --> COPYING --> STORING
 *                      \__________________________^
 *                         with three members
 *
 * Nothing before STORING needs a record. After a restart, the successor begins again. */
#ifndef PARTICIPANT_CORE_MAJORITY_SUCCESSION_H
#define PARTICIPANT_CORE_MAJORITY_SUCCESSION_H

#include "lib/protocol/effects.h"
#include "participant/core/majority/commits.h"

struct participant;
struct replica_set;

enum succession_state {
    SUCCESSION_RESOLVING,  /* It learns the outcomes of its own kept writes. */
    SUCCESSION_COLLECTING, /* It gets the kept commits of a majority. */
    SUCCESSION_CONFIRMING, /* It asks the same members for their positions again. */
    SUCCESSION_COPYING,    /* It copies up to the greatest of those. */
    SUCCESSION_STORING,    /* The replayed commits and its term are on their way to the disk. */
};

/* Another member, as a source of kept commits. */
struct source {
    node_id node;
    struct commit_id after; /* It has given all of its commits up to this one. */
    uint32_t request;       /* the one that it has not answered, or 0 */
    uint64_t asked_us;      /* when that was last sent, or 0 */
    bool done;              /* It has answered in the present state. */
};

struct succession {
    enum succession_state state;
    uint64_t since_us; /* when the state began, or last made progress */
    uint32_t request;  /* the last number used */
    int sources;
    struct source source[REPLICAS_MAX];
    struct commit_list commits;
    hlc_ts target; /* the greatest position that the sources have reported */
};

/* Discards what was collected, and returns to the first state. */
void succession_reset(struct succession *s);
/* Makes whatever progress is possible. It does nothing unless this participant is taking over. */
void succession_step(struct participant *p, struct replica_set *s);
/* Handles COLLECTED. */
void succession_message(struct participant *p, const struct event *e);

#endif
