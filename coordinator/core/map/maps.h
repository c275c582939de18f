/* The map at a coordinator (docs/internals/reconfiguration.md, "The cluster map"), shared by its
 * parts:
 *
 *   map.c           learning one that was chosen, and what that decides
 *   map/acceptor.c  promises and acceptances for the next one
 *   wanted.c        what the next one should be
 *   majority.c      the same for majority prefixes
 *   owners.c        the same for the owners of databases
 *   drive.c         has it decided, with a ballot of its own
 *   carry.c         what a map has left open
 *   order.c         cluster files that somebody wants to be in force
 *   steps.c         the further files of a change that takes several
 *   failover.c      followers that take over what is lost
 *   leases.c        who was heard; leave to answer for replicated keys
 *
 * With leases switched off nothing of this ever happens: the map stays the cluster file's. */
#ifndef COORDINATOR_CORE_MAP_MAPS_H
#define COORDINATOR_CORE_MAP_MAPS_H

#include <bsd/sys/queue.h>
#include <uthash.h>

#include "coordinator/core/map/owners.h"
#include "lib/protocol/map.h"
#include "lib/base/timers.h"

#define LEASE_LOST_US 1200000u /* a participant that is not heard for this long is lost */

#define AT_CEILING UINT64_MAX /* stands for the ceiling of a map until the map is built */

struct coordinator;
struct txn;

/* A question of a driver that is not answered yet: its transactions are looked up on the disk, or
 * somebody whom it calls lost was heard a moment ago. */
struct asked {
    struct map_ask ask;
    node_id from;
    uint64_t received_us;
    uint32_t lookups; /* under way */
    bool *awaited;    /* for each named transaction, whether its lookup is under way */
};

/* One that was chosen: for coordinators that missed it, and for what it lists. It is forgotten when
 * W has passed the time when it was made, and nothing is open any more that began before it. */
struct kept_map {
    TAILQ_ENTRY(kept_map) link;
    struct map *map;
    hlc_ts until; /* then W may delete its record */
};

/* What the F+1 have told of one transaction that the new map closes. */
struct gathered {
    UT_hash_handle hh;
    struct txid txid;     /* key */
    struct map_held held; /* of each participant the vote of the highest ballot */
    struct blob *manifest;
    uint64_t answered; /* who has, a bit per coordinator */
    bool any_vote;
};

enum drive_state { DRIVE_IDLE, DRIVE_PROMISING, DRIVE_WAITING, DRIVE_PROPOSING, DRIVE_BACKOFF };

struct drive {
    enum drive_state state;
    struct ballot ballot;
    struct map *want;            /* the change, as it looked when it began */
    struct node_set close;       /* whom it closes */
    struct node_set readmits;    /* These had reported a rollback when it began. */
    bool evicts;                 /* as in struct map_ask */
    uint64_t wanted_us;          /* since when there is something to change; 0: nothing */
    uint64_t until_us;           /* the end of this state */
    uint64_t promised, accepted; /* masks of coordinators */
    int needed;                  /* promises */
    uint64_t leases_end_us;
    hlc_ts ceiling;
    struct ballot found_ballot;
    struct map *found; /* accepted somewhere: then that one is proposed */
    struct gathered *gathered;
    struct map *proposed;
    uint32_t tries;
    uint64_t refused; /* the acceptors that still hear a replica that it calls lost */
};

/* A cluster file that a client wants to be in force. */
struct order {
    struct blob *text; /* NULL: none */
    struct addr from;
    uint64_t request;
    struct client_name by;
    uint64_t until_us;
};

/* Followers shall take over; cut 0: nobody says so. */
struct takeover {
    struct addr from;
    uint64_t request;
    struct client_name by;
    uint64_t until_us;
    uint32_t map; /* by which it was agreed to */
    hlc_ts cut;
    struct node_set to;
    struct blob *prefixes;
    bool proposed; /* A failover map was proposed since the order came, so it may be chosen. */
};

/* How far a node is with its copy of a prefix. */
struct copied {
    enum copy_stage stage;
    uint16_t placement;
    bool no_room; /* Its disk was recently full. */
    hlc_ts upto;  /* COPY_FOLLOWS: it is complete up to then; COPY_DRAINED: see majority.h */
};

struct copies {
    size_t n;
    struct copied *of; /* sorted by prefix; NULL if the node has reported none */
};

struct maps {
    uint64_t *settled;     /* carry.c: a mask of participants for each of map->list; or NULL */
    struct map *map;       /* in force, and durable here; the last of `kept`, or the first map */
    struct map *first;     /* the cluster file's */
    struct map *adopting;  /* the next one, on its way to the disk */
    hlc_ts adopting_until; /* The store keeps its record until the watermark passes this. */
    /* The nodes that sent later maps while `adopting` was being stored. All of them are asked
     * afterwards, because any one may have left the cluster by then. */
    struct node_set more_from;
    /* The number of the newest map known to have changed the coordinators, adopted or not. */
    uint32_t members_heard_at;
    uint64_t adopted_us;
    uint64_t spreads_until_us; /* a large map is on its way to all who are connected */
    TAILQ_HEAD(kept_maps, kept_map) kept;

    /* founding.c */
    bool is_new;         /* This start began with the first map. */
    uint64_t arrival_us; /* when the last node connected for the first time */

    /* the acceptor of the next map */
    struct ballot promised;
    uint32_t promised_number;
    uint64_t promised_us;      /* when, or when this start began */
    uint64_t promised_wait_us; /* how long its proposer had to wait for leases to end */
    bool freezes;              /* `frozen` has somebody */
    uint64_t thaws_us;         /* the end of what follows when it has nobody any more */
    struct node_set frozen;    /* whom the maps close for which a promise was made */
    uint32_t frozen_number;
    struct ballot accepted_ballot;
    struct map *accepted;
    struct asked *asked;
    struct map_promise *own; /* the own promise, until it is durable */
    uint32_t round_seen;

    /* leases */
    bool leased; /* every participant has asked for one, and answers under leases for good */
    uint64_t started_us;
    uint64_t heard_us[NODES_MAX + 1];      /* the last LEASE_ASK, or renewal by a ROLL */
    uint64_t since_us[NODES_MAX + 1];      /* heard without a gap or a drop since then */
    uint64_t granted_us[NODES_MAX + 1];    /* until when */
    uint64_t unanswered_us[NODES_MAX + 1]; /* the first message to it since its last; 0: none */
    uint32_t has_map[NODES_MAX + 1];
    struct copies copies[NODES_MAX + 1];
    struct candidacy candidacy[NODES_MAX + 1];
    struct node_set no_room; /* the participants whose last LEASE_ASK reported a full disk */
    hlc_ts ceiling;          /* emitted: at or above all that was granted or accepted */
    hlc_ts ceiling_durable;
    uint32_t ceilings;         /* records on their way to the disk */
    uint32_t ceilings_awaited; /* after so many of these `ceiling_next` is durable */
    hlc_ts ceiling_next;
    struct node_set short_of_ceiling; /* who has asked for more than was durable */

    /* Nothing changes in this map while all in `calm_with` are heard; 0: none. */
    uint32_t calm_map;
    struct node_set calm_with;
    struct drive drive;
    struct order order;
    struct takeover takeover;
    char step_refusal[DETAIL_BYTES_MAX];
    struct timer timer;
};

/* map.c */
void maps_init(struct coordinator *c, const struct map *first);
void maps_free(struct coordinator *c);
/* The time since this coordinator adopted its map or started, whichever was later. */
uint64_t maps_age_us(const struct coordinator *c);
/* MAP_CHOSEN, MAP_PROMISE and MAP_ACCEPT records. False: damaged. */
bool maps_restore(struct coordinator *c, const struct record *record);
void maps_start(struct coordinator *c);
/* Assumes that every participant has just been heard, and may hold a lease. */
void maps_begin_listening(struct coordinator *c);
void maps_message(struct coordinator *c, const struct event *e);
bool maps_is_message(enum msg_type type);
bool maps_is_record(enum record_kind kind);
void maps_stored(struct coordinator *c, const struct event_stored *s);
void maps_timer(struct coordinator *c);
void maps_peer_up(struct coordinator *c, node_id node);
/* A new map is being decided that closes the transaction: nothing may be accepted or promised for
 * it here, whatever is known of it. */
bool maps_freeze(const struct coordinator *c, const struct txn *t);
/* Whether the transaction began under a later map that may have other coordinators. The acceptor
 * then takes part in no recovery of it (V9). */
bool maps_may_predate(const struct coordinator *c, const struct txn *t);
/* Whether the coordinators have changed by a map that this one has not adopted yet. It then counts
 * no promises (V9). */
bool maps_members_outdated(const struct coordinator *c);
/* Where a map has closed the transaction: learns what that decided. True: nothing; it cannot commit
 * any more, or has settled everywhere. */
bool maps_closed(struct coordinator *c, struct txn *t);
/* Whether what maps have decided of it is still known here, if they have. */
bool maps_remember(const struct coordinator *c, const struct txn *t);
/* Whether every map since the transaction began is kept here, and none changed the coordinators. */
bool maps_unbroken(const struct coordinator *c, const struct txn *t);
/* Forgets old maps, and writes those anew that would be forgotten too early. Once a second, when W
 * has been emitted. */
void maps_keep(struct coordinator *c);
/* F+1 coordinators, this one included. */
bool hears_majority(const struct coordinator *c);
/* Once a second: W stands still without them, and a little longer. */
void maps_wait_for_others(struct coordinator *c);
/* oldest: the maps between this one and ours are not kept anywhere any more. */
void maps_learn(struct coordinator *c, const struct map *m, bool oldest);
/* The present map, for who works by an older one. */
void maps_tell(struct coordinator *c, struct addr to, bool list);
/* The same, unless it is still the cluster file's. */
void maps_tell_client(struct coordinator *c, struct addr to);
/* An earlier map has closed it and did not list it: whoever was in doubt may have been told to
 * abort. Votes that came here before that map was known commit nothing any more. */
bool maps_over(const struct coordinator *c, const struct txn *t);
/* False: one of the two is behind, and gets the maps that it lacks. */
bool maps_is_next(struct coordinator *c, uint32_t number, node_id from);

/* map/order.c: returns the lines of a restore that the proposed map records, or no bytes. */
struct bytes order_restore(const struct coordinator *c, const struct map *m);

/* map/acceptor.c */
void maps_loaded(struct coordinator *c, const struct txid *txid);
void maps_try_promise(struct coordinator *c);
void maps_forget_asks(struct maps *s);
/* Takes over what the question holds. */
void maps_ask(struct coordinator *c, struct map_ask *ask, node_id from);
void maps_propose(struct coordinator *c, struct ballot b, const struct map *m, node_id from);

/* wanted.c: the caller's, and whom it closes; NULL: nothing should change. *evicts: it drops
 * replicas that some coordinators still hear. */
struct map *wanted_map(struct coordinator *c, struct node_set *close, bool *evicts);
/* Whether a node that may have been dropped has been heard again for one `part`th of the time that
 * it must wait. */
bool wanted_has_returned(const struct coordinator *c, node_id node, uint32_t part);
/* Stops the writes to replica i in `next`, a copy of the active map. A follower that is being
 * promoted follows again, so that it can still take over. Any other replica is dropped. */
void wanted_evict(const struct coordinator *c, struct map *next, int placement, int i);
/* Whether the coordinators agree that the participant has failed. */
bool wanted_is_lost(const struct coordinator *c, node_id node);
/* Adds all participants, so that a map fences every transaction. */
void wanted_close_participants(const struct coordinator *c, struct node_set *close);
/* Whether the prefix with this index is a multi-master prefix. */
bool maps_has_masters(const struct coordinator *c, int placement);

/* drive.c */
void drive_tick(struct coordinator *c);
void drive_promise(struct coordinator *c, int acceptor, const struct map_promise *p);
/* Repeats the question of a ballot, which the acceptor has ignored if it lacked the current map. */
void drive_caught_up(struct coordinator *c, int acceptor);
void drive_accepted(struct coordinator *c, int acceptor, uint32_t number, struct ballot b);
/* The leases that had to be waited for are over: proposes. */
void drive_leases_over(struct coordinator *c);
/* A map was learnt: whatever was driven is over. */
void drive_end(struct coordinator *c);

/* order.c */
void order_message(struct coordinator *c, const struct event *e);
/* The map that begins the ordered change, or NULL: there is none to begin. */
struct map *order_plan(struct coordinator *c);
/* Returns the map that activates a file. If it returns NULL, the file is refused with *status and
 * `why` (DETAIL_BYTES_MAX), or *status is ASSENT_OK and the file has to wait. */
struct map *order_activate(struct coordinator *c, const struct client_name *by, struct blob *text,
                           assent_status *status, char *why);
void order_map_came(struct coordinator *c);
void order_forget(struct coordinator *c);
/* Ends the order, if there is one: this transaction must be decided first. */
void order_held_up(struct coordinator *c, const struct txid *txid);
/* Behind the map: the client sees what it has ordered, or what it must compare with. */
void order_answer(struct coordinator *c, struct addr to, uint64_t request, assent_status status,
                  const char *why);
/* Whether no change can be ordered at present, whatever it is; `why` says so. */
bool order_is_unready(const struct coordinator *c, char *why, size_t why_size);

/* steps.c: returns the map for the next step of the target, or NULL. */
struct map *steps_plan(struct coordinator *c);

/* failover.c */
/* Returns the map in which a lost prefix starts empty, or NULL if that is not possible now. */
struct map *failover_empty(const struct coordinator *c, int placement);
void failover_message(struct coordinator *c, const struct event *e);
/* The map that has followers take over, or NULL: nobody says so, or it cannot be. */
struct map *failover_map(struct coordinator *c);
void failover_map_came(struct coordinator *c);
void failover_end(struct coordinator *c, assent_status status, const char *why);

/* leases.c */
void leases_ask(struct coordinator *c, const struct event *e);
void leases_ceiling_stored(struct coordinator *c);
void leases_roll(struct coordinator *c, const struct event *e);
/* The node's last report on a prefix. The stage is COPY_FAR if there is none. */
struct copied leases_copied(const struct coordinator *c, node_id node, int placement);
/* Whether nothing was heard of the node for LEASE_LOST_US. */
bool leases_lost(const struct coordinator *c, node_id node);
/* Returns whether the node is connected, but still runs without leases, as one with protocol 6 can.
 * It then neither asks for one nor reports its health, and its silence is no fault. */
bool leases_unused_by(const struct coordinator *c, node_id node);
/* Whether this coordinator started too recently to tell if the node is lost. */
bool leases_undetermined(const struct coordinator *c, node_id node);
/* Whether the node has not been heard since this coordinator started, a short while ago. The nodes
 * of a cluster start one after the other, so such a node is not dropped yet. */
bool leases_starting(const struct coordinator *c, node_id node);
/* Starts the delay before the return of each replica that the map in force has just dropped. */
void leases_map_adopted(struct coordinator *c);
bool leases_any_lost(const struct coordinator *c, const struct node_set *nodes);
/* How long a lease may still last that was granted to one of them. */
uint64_t leases_left_us(const struct coordinator *c, const struct node_set *nodes);
/* Nothing at or below ts is committed under a later map. Emits a new ceiling where it is needed. */
void leases_cover(struct coordinator *c, hlc_ts ts);

/* carry.c */
/* Asks the participants of what the map leaves open whether they have settled; and their answer. */
void carry_ask(struct coordinator *c);
void carry_settled(struct coordinator *c, const struct txid *txid, node_id from);
/* Whether the map leaves it open, but all participants have settled. Only a standby can then be in
 * doubt, and it no longer needs the writes (K3). */
bool carry_is_settled(const struct coordinator *c, const struct txn *t);
/* Whether the next map must list this entry of the present one's list again, as *out. */
bool carry_entry(struct coordinator *c, uint32_t entry, struct map_listed *out);

#endif
