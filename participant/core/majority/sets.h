/* A participant's state in the majority prefixes of which it is a member
 * (docs/internals/majority-prefixes.md). The other files of this folder build on it:
 *
 *   kept.c        A standby stores the writes of transactions until they are aborted or copied.
 *   uncopied.c    A primary withholds its acknowledgement of a commit until that is safe.
 *   standing.c    The members exchange their positions, and the primary derives what is copied.
 *   succession.c  A standby that has become the primary collects and replays kept writes.
 *   collect.c     The other members answer it.
 *
 * Standbys get their data as followers do (replication/fill.c). */
#ifndef PARTICIPANT_CORE_MAJORITY_SETS_H
#define PARTICIPANT_CORE_MAJORITY_SETS_H

#include "lib/protocol/majority.h"
#include "participant/core/branch.h"
#include "participant/core/majority/succession.h"

/* What another member has reported. */
struct set_peer {
    node_id node; /* 0: The entry is free. */
    uint32_t term;
    hlc_ts position;
    uint64_t heard_us;
};

/* One majority prefix. The structure lives until the participant ends, even if it stops being a
 * member, so others may keep pointers to it. */
struct replica_set {
    TAILQ_ENTRY(replica_set) link;
    uint64_t id;
    int placement;      /* its index in the map, or -1 if this participant is not a member */
    uint32_t term;      /* of the map that was last seen */
    hlc_ts term_begins; /* the ceiling of the map that began that term */
    /* This replica has every commit up to `position` durably. `written` includes the records that
     * are on their way to the disk. Neither ever decreases. */
    hlc_ts position, written;
    uint32_t served; /* the last term in which it finished taking over, durably */
    /* The contents of the last STANDING record, and how many such records are not durable yet. */
    hlc_ts noted;
    uint32_t noted_served, storing;
    /* The first term that began after the oldest kept transaction in doubt, and the ceiling of its
     * map. No transaction from before that term commits later than `fence_ts`. */
    uint32_t fence_term;
    hlc_ts fence_ts;
    hlc_ts copied;    /* as in struct standing */
    uint32_t cleared; /* likewise */
    /* `cleared` becomes `clearing` when a majority has reached `clearing_ts`. */
    uint32_t clearing;
    hlc_ts clearing_ts;
    hlc_ts restarted; /* No commit from before the last start is later than this. */
    hlc_ts drained;   /* as reported with COPY_DRAINED under the present map, or 0 */
    struct set_peer peer[REPLICAS_MAX];
    struct timers kept; /* the kept commits that wait for `copied`, ordered by their timestamps */
    struct succession succession;
    node_id collector; /* the successor whose COLLECT is not answered yet, or 0 */
    struct collect collect;
};

struct sets {
    TAILQ_HEAD(, replica_set) all;
    struct index by_id;
    struct replica_set **of; /* by prefix; NULL where this participant is not a member */
    int members;             /* the number of prefixes of which it is one */
    bool involved;           /* map_has_majority() of the present map */
    uint32_t takeovers;
    uint32_t storing; /* the STANDING records of all sets that are not durable yet */
    /* Work that covers all prefixes is done once for many sets. */
    bool roles_changed; /* Some set has finished taking over or ending. */
    bool stage_changed; /* The coordinators should get a new report. */
    struct timer timer;
};

/* The sets of the prefixes that a transaction writes, each once. */
struct set_list {
    uint32_t n;
    struct replica_set **set; /* owned */
};

struct set_listing {
    struct participant *p;
    struct set_list sets;
    bool foreign; /* This participant is not a member of some key's prefix. */
};

void sets_init(struct participant *p);
void sets_free(struct participant *p);
bool sets_restore(struct participant *p, const struct record *record);
/* Finds the sets of the present map. Call it whenever the map is replaced. */
void sets_attach(struct participant *p);
/* Call these at the start, before a map is replaced, and after the new map has been emitted. */
void sets_start(struct participant *p);
void sets_map_goes(struct participant *p);
void sets_map_came(struct participant *p);
void sets_stored(struct participant *p, const struct txid *record);
/* Acts on `roles_changed` and `stage_changed`. */
void sets_catch_up(struct participant *p);
void sets_timer(struct participant *p);
/* A transaction has given up its locks. */
void sets_branch_settled(struct participant *p);

/* The set with this id, or NULL unless this participant is a member. */
struct replica_set *set_find(const struct participant *p, uint64_t id);
const struct map_placement *set_placement(const struct participant *p, const struct replica_set *s);
/* The map's entry for a member of the set, or NULL for any other node. */
const struct map_replica *set_member(const struct participant *p, const struct replica_set *s,
                                     node_id node);
/* The entry for this participant, which must be a member. */
const struct map_replica *set_own(const struct participant *p, const struct replica_set *s);
/* Whether this participant is the primary and has finished taking over. */
bool set_has_taken_over(const struct participant *p, const struct replica_set *s);
/* Whether a map has stopped the writes to its tables, and it has not yet stored the position that
 * results. Until then it copies nothing and reports no position to coordinators or successors. */
bool set_is_ending(const struct participant *p, const struct replica_set *s);
/* Brings `position` and `written` up to date with what has been copied. */
void set_advance(struct participant *p, struct replica_set *s);
/* Emits a STANDING record with `written` and this term. */
void set_note(struct participant *p, struct replica_set *s, uint32_t served);
/* Whether a transaction that began before this map holds locks for a write to the prefix. */
bool set_has_undecided(struct participant *p, const struct replica_set *s, uint32_t before);

/* A callback for the resource's lists of keys. Adds the set of the key's prefix to `arg`, which is
 * a struct set_listing. */
void set_list_key(void *arg, struct bytes key);
struct set_list sets_written_by(struct participant *p, const struct branch *b);
/* The needs of the transaction's vote, or NULL. The caller owns the result. */
struct blob *sets_needs(struct participant *p, const struct branch *b);
/* Fills in what LEASE_ASK reports for a member, unless it reports as a follower does. */
bool sets_stage(const struct participant *p, int placement, enum copy_stage *stage, hlc_ts *ts);
/* The earliest time from which a majority of some prefix may still need every version from here, or
 * UINT64_MAX. */
hlc_ts sets_keep_versions(const struct participant *p);

#endif
