/* The initial copy for a new master: the side that receives it. */
#ifndef PARTICIPANT_CORE_REPLICATION_BASE_H
#define PARTICIPANT_CORE_REPLICATION_BASE_H

#include "lib/protocol/effects.h"
#include "lib/protocol/map.h"

struct participant;

/* A new master asks for one piece at a time. How far each prefix is, is in its struct fill. */
struct base {
    uint64_t request; /* 0: none */
    int placement;
    node_id donor;
    uint32_t turn; /* chooses the donor */
    uint32_t keys; /* that were asked for; 0: it begins with few */
    uint64_t asked_us;
    struct blob *piece; /* has come, and waits for the writes that are in it; NULL: none */
    hlc_ts last;        /* no piece was stored later; 0: not looked at since the last one */
};

/* Forgets the question that is out, and the piece that is held. */
void base_free(struct participant *p);
/* Whether the pieces so far may contain writes whose loss an operator has since accepted. */
bool base_is_void(const struct participant *p, int placement);
/* After a rollback, moves this master's sequence beyond all numbers that it may have used. */
void base_skip_numbers(struct participant *p, int placement);
/* Stores the piece that is held, and asks for the next one, as far as that can be. */
void base_go(struct participant *p);
void base_message(struct participant *p, const struct event *e);
void base_peer_down(struct participant *p, node_id node);
/* Whether the piece that is held waits for writes of that master. */
bool base_lacks(const struct participant *p, node_id of);
/* Whether this master can be a donor. One that is being removed can, if a rollback has taken the
 * last one that stays. */
bool base_may_give(const struct map_placement *m, const struct map_replica *r);
/* Who would be asked; 0: nobody can be. */
node_id base_donor(const struct participant *p, int placement);

#endif
