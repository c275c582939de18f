/* The map: which participants hold which prefix, and in what state; numbered, and decided by the
 * coordinators (docs/internals/reconfiguration.md, "The cluster map"). Map 1 is the cluster file:
 * every replica full. Here are its contents and their bytes, the same in records and messages;
 * coordinator/core/map/map.c decides it, participant/core/replication/lease.c works by it. */
#ifndef LIB_PROTOCOL_MAP_H
#define LIB_PROTOCOL_MAP_H

#include "lib/protocol/msg.h"
#include "lib/protocol/record.h"

enum replica_state {
    REPLICA_OUT = 0,       /* dropped: neither written nor read */
    REPLICA_COPYING = 1,   /* neither written nor read; fetches what it lacks */
    REPLICA_JOINING = 2,   /* written; its votes wait until it has the last part */
    REPLICA_FULL = 3,      /* written and read */
    REPLICA_LEAVING = 4,   /* written, not read: it goes when it knows that */
    REPLICA_FOLLOWING = 5, /* not written: copies behind the commit, and is read as of then */
};

/* "out", "copying", "joining", "full", "leaving", "following" */
const char *replica_state_name(enum replica_state state);

static inline bool replica_written(enum replica_state state)
{
    return state >= REPLICA_JOINING && state <= REPLICA_LEAVING;
}

struct map_replica {
    node_id node;
    enum replica_state state;
    uint32_t since; /* written by transactions of this map and later ones; 0: of all */
    /* full, following: all versions from there on are there; else: all that was committed up to
     * it */
    hlc_ts ts;
    bool going;   /* the cluster file has it no more: it leaves when the others are full */
    bool follows; /* the cluster file has it among the followers */
    /* What was committed here after ts and up to then the others may not have: a follower took over
     * that was not so far. It takes that back. 0: there is no such time. */
    hlc_ts apart;
    /* The remaining fields belong to majority prefixes. */
    uint8_t rank; /* its place among the participants in the cluster file, from 0 */
    bool member;  /* It is the primary or a standby. */
    /* The ceiling of the last map that stopped the writes to its tables. It has every commit up to
     * that time if `ended_term` is 0, or if it served as the primary in that term. */
    hlc_ts ended;
    uint32_t ended_term;
};

/* How a prefix with `writes: majority` is written (docs/internals/majority-prefixes.md). */
struct map_majority {
    bool wanted;   /* The cluster file asks for this mode. */
    bool active;   /* The only full replica is the primary, and the other members are standbys. */
    bool paused;   /* No replica serves the prefix, because the next map makes a planned change. */
    bool founded;  /* The primary was full before its term, so it has nothing to collect. */
    uint64_t id;   /* identifies the prefix in every cluster file */
    uint32_t term; /* the map that named the primary */
    uint32_t changed; /* the last map that changed the primary or the members */
    hlc_ts begins;    /* the ceiling of map `term` */
};

/* The replicas of one prefix of the cluster file, in its order. */
struct map_placement {
    int replicas;
    struct map_replica replica[REPLICAS_MAX];
    uint8_t least; /* so many full replicas are not dropped, lost or not; 0 counts as 1 */
    struct map_majority majority;
};

/* A set of nodes. */
struct node_set {
    uint64_t bits[(NODES_MAX + 64) / 64];
};

static inline void node_set_add(struct node_set *s, node_id node)
{
    s->bits[node / 64] |= UINT64_C(1) << node % 64;
}

static inline void node_set_drop(struct node_set *s, node_id node)
{
    s->bits[node / 64] &= ~(UINT64_C(1) << node % 64);
}

static inline void node_set_put(struct node_set *s, node_id node, bool in)
{
    (in ? node_set_add : node_set_drop)(s, node);
}

static inline bool node_set_has(const struct node_set *s, node_id node)
{
    return (s->bits[node / 64] >> node % 64 & 1) != 0;
}

bool node_set_empty(const struct node_set *s);
int node_set_count(const struct node_set *s);
void node_set_join(struct node_set *s, const struct node_set *other);
bool node_set_covers(const struct node_set *s, const struct node_set *part);
/* The set as a list of u16 ids, owned by the caller, or NULL if the set is empty. */
struct blob *node_set_list(const struct node_set *s);
/* Adds the nodes of such a list (borrowed, may be NULL). An invalid id ends the list. */
void node_set_add_list(struct node_set *s, const struct blob *list);

/* What a coordinator holds of a transaction that a new map closes: as in PROMISE. */
struct map_held {
    struct tx_head head;
    struct outcome outcome; /* OUTCOME_NONE: not known there */
    bool forgotten;         /* W has passed it there */
    bool whole_abort;
    struct ballot whole_ballot;
    struct participants participants; /* n = 0: no vote known there */
    struct accepted *accepted;        /* one per participant; NULL without participants */
};

/* A closed transaction with what the map decides of it. OUTCOME_NONE: it stays open, as W had
 * passed it at somebody. */
struct map_listed {
    struct tx_head head;
    struct outcome outcome;
    struct participants participants;
};

/* Why there is a new map. Numbers are part of the wire and disk formats. */
enum map_cause {
    MAP_FIRST = 0,    /* as the cluster file says */
    MAP_LOST = 1,     /* replicas were silent */
    MAP_COPIES = 2,   /* replicas copy, join, or are full again */
    MAP_AGAIN = 3,    /* nothing changes: a change was not needed, or a restore is recorded */
    MAP_ORDERED = 4,  /* somebody gave a new cluster file */
    MAP_LEFT = 5,     /* replicas went that the cluster file has no more */
    MAP_FAILOVER = 6, /* somebody had followers take over */
};

/* A coordinator that a map has brought, be it under the id of one that was lost. It knows nothing
 * of transactions from before that map, so it has no part in them. */
struct map_born {
    node_id node;
    uint32_t at; /* the map that brought it */
    uint64_t ms; /* when that was made */
};

/* The last map that changed which ids the coordinators have. Of what began before it, only so many
 * who were there, and know nothing of it, may say that it has not committed. */
struct map_set {
    uint32_t at; /* 0: none */
    uint64_t ms; /* when that was made */
    uint8_t quorum;
};

/* Of the cluster files before the present one; 0: all had its times. What nodes did by their times
 * outlasts them: a lease that was granted, a version that was forgotten. */
struct map_earlier {
    uint32_t lease_ms_max, retention_ms_min;
};

/* A participant of a database that has, or once had, standbys (sql/candidate.h). */
struct map_candidate {
    node_id node;
    node_id database;   /* The participant that has the database's name. */
    uint32_t term;      /* The map that made it the owner, or FIRST_TERM. A standby has 0. */
    uint64_t fenced_ms; /* It votes for no name up to this Unix time. */
};

struct map {
    uint32_t number;
    hlc_ts ceiling; /* all that is committed under this map or a later one is above it */
    uint64_t made_ms;
    node_id driver;
    enum map_cause cause;
    /* The cluster file that is in force, the map that brought it, and the client who gave it. NULL
     * and 0: the one with which the nodes were started. */
    struct blob *text;
    uint32_t described;
    struct client_name by;
    struct blob *history; /* the last changes, this one included (map_history.h); NULL: not told */
    int placements;
    struct map_placement *placement; /* in the order of the cluster file's prefixes */
    uint32_t candidates;
    struct map_candidate *candidate;
    struct map_set set;
    struct map_earlier earlier;
    int borns;
    struct map_born born[COORDINATORS_MAX]; /* the last of each id */
    /* By node, the last map that closed it, or 0. */
    uint32_t closed_at[NODES_MAX + 1];
    uint32_t listed;
    struct map_listed *list; /* ascending by txid */
    struct blob *manifest;   /* That of a proposal's commits, or NULL. It is not encoded. */
    /* Only in a plan, and not encoded: the nodes at which it merges replicas of different ages, and
     * the greatest `since` among those. */
    struct node_set mixing;
    uint32_t mixing_since;
    struct node_set replaced; /* Likewise, the owners of databases that it replaces. */
};

/* A rescue goes on at the next multiple of this: above whatever the lost coordinators have decided
 * unseen, and every later number says that there was one (docs/internals/quorum-loss.md,
 * "Rescue"). */
#define MAP_ERA 1000000u

static inline uint32_t map_era(uint32_t number)
{
    return number / MAP_ERA;
}

static inline bool map_is_rescue(const struct map *m)
{
    return m->number % MAP_ERA == 0 && m->set.at == m->number;
}

/* The longest lease and the shortest retention that the cluster has had, given the present one. */
uint32_t map_lease_ms_max(const struct map *m, uint32_t lease_ms);
uint32_t map_retention_ms_min(const struct map *m, uint32_t retention_ms);

/* An empty map for so many placements. */
struct map *map_new(int placements);
struct map *map_copy(const struct map *m);
void map_free(struct map *m);

/* list: with the closed transactions and the history, which only coordinators need. */
void map_write(struct writer *w, const struct map *m, bool list);
/* NULL: malformed. Reads no further than the map goes. */
struct map *map_read(struct reader *r);
struct blob *map_encode(const struct map *m, bool list);
struct map *map_decode(struct bytes body);

/* Why `next` must not follow `m`, or NULL: its number is the next one, its replicas are the same
 * nodes, and every prefix keeps one that is full in both. Where it brings a cluster file, prefixes
 * and replicas may be others, but each prefix has a full one. */
const char *map_follow_fault(const struct map *m, const struct map *next);
/* Whether a map up to this one has closed the transaction: it is older, of several participants,
 * and one of them was closed. `participants`: those that are known; none: it may be any. */
bool map_closes(const struct map *m, const struct tx_head *head, const struct participants *p);
/* Whether it has gone that the cluster file has no more. */
static inline bool replica_has_left(const struct map_replica *r)
{
    return r->going && r->state == REPLICA_OUT && !r->member;
}

/* Whether what a prefix has in one map goes on at this replica in the next: it is full in both, or
 * a follower takes over. */
bool replica_goes_on(const struct map_replica *was, const struct map_replica *is);

/* Who holds a prefix together with the node, in whatever state; itself too, if it holds any. */
struct node_set map_sharers(const struct map *m, node_id node);
/* Replicas that are not what the cluster file says, but for those that have left. */
uint32_t map_away(const struct map *m);
const struct map_listed *map_find(const struct map *m, const struct txid *txid);

/* Whether it is what the cluster file says. */
static inline bool replica_is_ready(const struct map_replica *r)
{
    if (r->member)
        return r->state == REPLICA_FULL || r->state == REPLICA_FOLLOWING;
    return r->state == (r->follows ? REPLICA_FOLLOWING : REPLICA_FULL);
}

/* Whether a replica that stays, and is no follower, is not full. */
static inline bool map_awaits(const struct map_placement *p)
{
    for (int i = 0; i < p->replicas; i++)
        if (!p->replica[i].going && !p->replica[i].follows && !replica_is_ready(&p->replica[i]))
            return true;
    return false;
}

/* Whether a prefix is a majority prefix, is becoming one, or is ceasing to be one. */
static inline bool majority_is_involved(const struct map_majority *m)
{
    return m->wanted || m->active || m->paused;
}

/* Whether any prefix of the map is so. */
bool map_has_majority(const struct map *m);
/* The primary of an active majority prefix, or NULL for any other prefix. */
const struct map_replica *map_primary(const struct map_placement *p);
/* The number of members of an active majority prefix, including the primary. */
int map_members(const struct map_placement *p);
/* Whether the prefix has the mode, and a majority prefix the members, that the cluster file asks
 * for. Which member is the primary does not matter. */
bool map_mode_is_reached(const struct map_placement *p);

/* The number of the last map that brought a new coordinator; 0: none did. */
static inline uint32_t map_last_born_at(const struct map *m)
{
    uint32_t at = 0;
    for (int i = 0; i < m->borns; i++)
        at = m->born[i].at > at ? m->born[i].at : at;
    return at;
}

static inline const struct map_born *map_born(const struct map *m, node_id node)
{
    for (int i = 0; i < m->borns; i++)
        if (m->born[i].node == node)
            return &m->born[i];
    return NULL;
}

/* Says that another coordinator has taken this id. */
void map_bear(struct map *m, node_id node, uint32_t at, uint64_t ms);

static inline const struct map_replica *map_replica(const struct map *m, int placement,
                                                    node_id node)
{
    const struct map_placement *p = &m->placement[placement];
    for (int i = 0; i < p->replicas; i++)
        if (p->replica[i].node == node)
            return &p->replica[i];
    return NULL;
}

/* ---- what goes between coordinators to decide a map: bodies of MAP_ASK and MAP_PROMISE ---- */

/* A transaction of which something must be answered; epoch 0: not known. */
struct map_named {
    struct txid txid;
    uint32_t epoch;
};

struct map_ask {
    uint32_t number; /* of the map to be decided */
    struct ballot ballot;
    bool lost;             /* the closed nodes must be silent to everybody who promises */
    bool evicts;           /* with `lost`: their leases must end, but they need not be silent */
    struct node_set close; /* whom the new map closes */
    uint32_t n;
    struct map_named *named;
};

struct map_promise {
    uint32_t number;
    struct ballot ballot;
    bool refused;
    struct ballot promised; /* where it is refused: the higher one, or the same */
    uint64_t lease_left_us; /* of leases granted to those whom the new map closes */
    hlc_ts ceiling;
    struct ballot accepted_ballot;
    struct map *accepted; /* NULL: none */
    uint32_t n;
    struct map_held *held;
    struct blob *manifest; /* That of `accepted`, else of `held`, or NULL. It is not encoded. */
};

struct blob *map_ask_encode(const struct map_ask *a);
bool map_ask_decode(struct bytes body, struct map_ask *out);
void map_ask_free(struct map_ask *a);
struct blob *map_promise_encode(const struct map_promise *p);
bool map_promise_decode(struct bytes body, struct map_promise *out);
void map_promise_free(struct map_promise *p);

#endif
