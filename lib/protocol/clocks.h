/* What a node knows of the coordinators' wall clocks, and what follows for its own: how far ahead
 * it may be believed, and the watermark (docs/internals/commit-protocol.md, "Timestamps" and
 * "Outcome retention").
 *
 * Another's clock is kept as its distance from this node's monotonic clock, so a step of the own
 * wall clock does not move it. No F clocks of the 2F+1 can move what is said here ahead. */
#ifndef LIB_PROTOCOL_CLOCKS_H
#define LIB_PROTOCOL_CLOCKS_H

#include "lib/protocol/protocol.h"

struct clocks {
    int n; /* coordinators of the cluster */
    uint64_t now_us, wall_ms;
    bool begun;
    bool stepped; /* the own wall clock, at stepped_us */
    uint64_t stepped_us;
    bool known[COORDINATORS_MAX];
    int64_t over_ms[COORDINATORS_MAX];       /* its wall clock less the own monotonic one */
    uint64_t reach_ms, reach_us, kept_up_us; /* clocks_watermark's */
};

/* The node's own clocks; first in every event. */
void clocks_own(struct clocks *c, uint64_t now_us, uint64_t wall_ms);
/* The wall clock of coordinator number i (by ascending id) is so far ahead of the own. */
void clocks_heard(struct clocks *c, int i, int64_t ahead_ms);
/* There are n coordinators from now on; number i was number from[i], or, where that is
 * COORDINATORS_MAX, was not there. */
void clocks_move(struct clocks *c, const int *from, int n);
/* The latest time that the clocks of F+1 coordinators have passed, so at least one that is right;
 * 0: fewer than F+1 were heard. */
uint64_t clocks_passed(const struct clocks *c);
/* The greatest number that F+1 of 2F+1 = n coordinators have reached; `known` of theirs are given,
 * and are sorted here. False: fewer than F+1. */
bool clocks_quorum(int64_t *reached, int known, int n, int64_t *out);
/* Whether others bear the own wall clock out: several coordinators, F+1 of them heard. Then
 * *wall_ms is the own clock, but not before clocks_passed, which at least one right clock has
 * passed, and not more than ahead_ms beyond it; else just the own. */
bool clocks_believed(const struct clocks *c, uint32_t ahead_ms, uint64_t *wall_ms);
/* Whether a timestamp that a node is given must be refused: it is more than most_ms ahead of the
 * wall clock that the node believes, and the node's own timestamps (`last`) are not there
 * yet. What the cluster itself has issued while its clocks were ahead is thus no reason to refuse
 * anybody. `why` (CLOCKS_WHY_BYTES) then says which clock is wrong, and by how much. */
#define CLOCKS_WHY_BYTES 256
bool clocks_refuse(const struct clocks *c, hlc_ts ts, hlc_ts last, uint64_t wall_ms,
                   uint32_t most_ms, char *why, size_t why_size);
/* How far ts is ahead of clocks_passed; 0 if that is unknown, or if it is at most allowed_ms. */
uint64_t clocks_lead_ms(const struct clocks *c, hlc_ts ts, uint32_t allowed_ms);
/* The watermark that may be emitted now, or 0: fewer than F+1 clocks were heard, or it is not worth
 * a record yet (less than a 64th of the retention above `emitted`). At the start and then once a
 * second. */
hlc_ts clocks_watermark(struct clocks *c, uint32_t retention_ms, hlc_ts emitted);

#endif
