/* Catch-up of a replica or follower: the side that receives the chunks. */
#ifndef PARTICIPANT_CORE_REPLICATION_FILL_H
#define PARTICIPANT_CORE_REPLICATION_FILL_H

#include "lib/base/timers.h"
#include "lib/protocol/effects.h"
#include "lib/protocol/map.h"
#include "participant/core/record.h"

struct participant;

/* Where the next piece of a copy begins. */
struct place {
    hlc_ts from;      /* all that was committed up to there has come */
    struct blob *key; /* and of what is later these keys, if it goes by keys; NULL: none */
};

/* A prefix that this participant copies, or joins. */
struct fill {
    enum copy_stage stage;
    struct place at;
    hlc_ts to;         /* of the round that goes on; 0: none */
    uint64_t begun_us; /* this round; 0: before a restart */
    hlc_ts begins;     /* `from` at its beginning */
    uint64_t bytes;    /* in all rounds since the prefix is copied, or a restart */
    uint64_t round;    /* of these in this one */
    bool anew;         /* the round takes all keys, not only what has changed */
    uint32_t turn;     /* chooses the donor */
    uint64_t request;  /* to which more pieces are to come; 0: none */
    node_id donor;     /* who gives them */
    uint64_t heard_us; /* when it asked, or had the last one */
    uint32_t pieces;   /* of this request that have come */
    uint32_t storing;  /* of all that have come: not durable yet */
    uint32_t since; /* A new master copies again when the map changes this field of its replica. */
    /* of a follower */
    hlc_ts reached;    /* it is complete up to then, durably */
    uint64_t fresh_us; /* and has all that any client was told of before; 0: not known */
    uint32_t stale_us; /* of this round, as the donor says */
    bool promoted;     /* it joins, and still has every version up to `reached` */
    bool versions;     /* the present request is answered with every version */
    bool gaps;         /* the last piece was of a last part without every version */
    hlc_ts sparse_to;  /* after a restart: `to` of the last piece, unless that had every version */
    /* of one that takes over */
    uint64_t token; /* of the read that is under way; 0: none is */
    hlc_ts back;    /* up to there it has taken back what others do not have */
};

struct fills {
    struct fill *prefix; /* one for each prefix; NULL: none was ever copied */
    uint64_t request;    /* the last request number used */
    uint32_t moved;      /* pieces under way to the disk from before fill_moved() */
    struct timer timer;
};

/* Whether the prefix has every version up to `reached`: it is followed, or its follower is being
 * promoted and can still go back to following. */
static inline bool fill_has_versions(const struct fill *f)
{
    return f->stage == COPY_FOLLOWS || (f->promoted && !f->anew);
}

void fill_init(struct participant *p);
void fill_free(struct participant *p);
/* Behind a piece with this head. False: it is the last of a round up to `to`. */
bool fill_place_move(struct place *at, const struct filled_head *head, hlc_ts to);
/* Whether this participant copies every version of the prefix: as a follower, as a standby, or as a
 * primary that has not finished taking over. */
bool fill_follows(const struct participant *p, int placement);
/* Lets every prefix that is idle ask for its next round at once. */
void fill_soon(struct participant *p);
/* Makes this member of a majority prefix the next donor, unless another one is sending. */
void fill_prefer(struct participant *p, int placement, node_id member);
/* Stores a piece of kept commits (kv/replication/replay.h), after which the prefix has all commits
 * up to `upto`. */
void fill_replay(struct participant *p, int placement, hlc_ts upto, struct bytes rows);
/* Ends the present request, because the prefix has all commits up to `upto`. */
void fill_skip_to(struct participant *p, int placement, hlc_ts upto);
/* How far each copy is, for LEASE_ASK; NULL: there are none. With `no_room`, every prefix
 * is listed and has COPY_NO_ROOM. */
struct blob *fill_stages(const struct participant *p, bool no_room);
void fill_map_came(struct participant *p);
/* There is another cluster file: prefix i is what from[i] was among the `before` ones, -1: new. */
void fill_moved(struct participant *p, int before, const int *from);
void fill_timer(struct participant *p);
/* Nothing more comes from that node, or goes there. */
void fill_peer_down(struct participant *p, node_id node);
void fill_message(struct participant *p, const struct event *e);
void fill_stored(struct participant *p, const struct event_stored *s);
bool fill_restore(struct participant *p, const struct record *record);

#endif
