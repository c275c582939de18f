/* The participant's commit core: votes, applies decisions, asks when in doubt
 * (docs/internals/commit-protocol.md). A pure state machine over a `struct resource`, without any
 * idea of what the operations are. */
#ifndef PARTICIPANT_CORE_CORE_H
#define PARTICIPANT_CORE_CORE_H

#include "lib/protocol/effects.h"
#include "lib/protocol/rollback.h"
#include "participant/core/resource.h"

struct participant;
struct map;

/* What a new cluster file may change of the configuration. */
struct participant_terms {
    int coordinators;
    const node_id *coordinator;  /* ascending */
    node_id near_coordinator;    /* in this datacenter, or 0 */
    struct participants members; /* as in the configuration */
    uint32_t in_doubt_timeout_ms, clock_ahead_ms, txid_skew_ms, retention_ms, lease_ms;
};

/* The core does not know what is in cluster files. */
struct participant_files {
    void *arg;
    /* From now on map->text counts, for the resource too; *terms are its times. from[i]: which
     * prefix of the file before had all keys of prefix i, or -1. False: this build cannot read
     * it. */
    bool (*describe)(void *arg, const struct map *map, struct participant_terms *terms, int *from,
                     char *why, size_t why_size);
    /* Whether the client may see the keys of in-doubt transactions. NULL: no client may. */
    bool (*shows_locks)(void *arg, const struct client_name *client);
};

struct participant_config {
    node_id self;
    uint32_t incarnation;                  /* of this start; already durable */
    int coordinators;                      /* 2F+1 */
    node_id coordinator[COORDINATORS_MAX]; /* ascending */
    node_id near_coordinator;              /* in this datacenter, or 0 */
    struct participants members;           /* whose leases it renews, as their caller */
    uint32_t in_doubt_timeout_ms;
    uint32_t retention_ms;
    uint32_t clock_ahead_ms;
    uint32_t txid_skew_ms;
    uint32_t changes_max; /* kept for watches; 0: CHANGES_MAX */
    bool has_database;    /* Its log has no other copy, whatever prefixes it holds. */
    uint32_t lease_ms;
    const struct map *map;                 /* the first one; copied. NULL: one without prefixes */
    const struct participant_files *files; /* borrowed. NULL: the cluster file never changes */
    uint64_t seed;                         /* spreads repetitions; for what no client may foresee */
};

/* A snapshot that a client keeps readable. */
struct pin {
    struct client_name client;
    hlc_ts ts;
    uint64_t until_us; /* unless the client says so again */
};

struct participant_stats {
    uint32_t locking, preparing, in_doubt, deciding, in_memory, reads_waiting, watches;
    uint32_t forced, mixed; /* ever */
    uint32_t changes;       /* kept for watches */
    uint64_t prepared, refused, committed, aborted, one_phase, inquiries, reads;
    uint64_t copied_bytes;       /* from other replicas */
    uint32_t copies_refused;     /* pieces of these that could not be read */
    uint64_t in_doubt_oldest_us; /* age */
    struct txid in_doubt_oldest;
    hlc_ts floor;
    uint64_t timestamps_ahead_ms; /* of the coordinators' clocks; 0 within the allowed skew */
    bool has_lease;               /* or needs none */
};

struct participant *participant_new(const struct participant_config *config,
                                    const struct resource *resource);
void participant_free(struct participant *p);

/* After a restart, before anything else: a PREPARED record without decision. False: damaged. */
bool participant_restore(struct participant *p, const struct record *prepared);
/* The rest of what the database knew: no timestamp up to `ceiling` is issued again; the floor;
 * txids with a time up to newest_txid_ms may have outcomes on the disk that are not in memory. */
void participant_restored(struct participant *p, hlc_ts ceiling, hlc_ts floor,
                          uint64_t newest_txid_ms);
/* Of another master: all up to this number is durable here (replication/merge.h). */
void participant_merged(struct participant *p, node_id node, uint64_t number);
void participant_start(struct participant *p, uint64_t now_us, uint64_t wall_ms,
                       struct effects *effects);
/* From now on refuses new transactions (STOPPING) and goes on deciding. */
void participant_stop(struct participant *p);

void participant_step(struct participant *p, const struct event *event, struct effects *effects);
/* When it wants EVENT_TICK, in microseconds; TIMERS_NEVER if not at all. */
uint64_t participant_deadline(const struct participant *p);
void participant_stats(const struct participant *p, uint64_t now_us, struct participant_stats *out);

/* Its settings, with the coordinators of the active cluster file. */
const struct participant_config *participant_config_of(const struct participant *p);
/* The map that it works by. */
const struct map *participant_map(const struct participant *p);
bool participant_map_is_durable(const struct participant *p);
/* Returns whether its disk was recently full. */
bool participant_lacks_room(const struct participant *p);
/* Returns a Unix time in milliseconds after every txid whose outcome has left its memory. */
uint64_t participant_past_ms(const struct participant *p);
/* The state of its recovery from a restored disk. It is never NULL. */
const struct rollback *participant_rollback(const struct participant *p);
/* Returns why the participant must not use this replica, or its database if `own` is NULL. Returns
 * NULL if it may. `eventual` is true for a read that may be arbitrarily stale. */
const char *participant_distrusts(const struct participant *p, const struct map_replica *own,
                                  bool eventual);
/* Whether it has all of a prefix that it joins. */
bool participant_is_whole(const struct participant *p, int placement);

/* False: this participant does not follow the prefix. */
bool participant_follows(const struct participant *p, int placement, struct followed *out);

/* Whether any prefix of the map here is a majority prefix, or is changing its mode. */
bool participant_has_majority(const struct participant *p);
/* Whether this participant is the primary of the prefix, has taken over, and is not paused. */
bool participant_serves(const struct participant *p, int placement);
/* Whether it is the primary of the prefix, and has not finished taking over. */
bool participant_is_taking_over(const struct participant *p, int placement);

struct majority_stats {
    uint32_t kept, kept_in_doubt; /* transactions whose writes a standby keeps */
    uint64_t kept_bytes;
    uint64_t kept_in_doubt_oldest_us; /* age */
    uint64_t kept_refused;            /* KEEP messages that got no receipt for lack of space */
    uint32_t uncopied;                /* commits that a primary has not acknowledged yet */
    uint32_t takeovers;               /* completed since the start */
};
void participant_majority_stats(const struct participant *p, uint64_t now_us,
                                struct majority_stats *out);

/* A prefix that is copied: bytes that have come, and about how many there will be; 0: not known.
 * False: it is not copied here. */
bool participant_copy(const struct participant *p, int placement, uint64_t *bytes, uint64_t *total);
/* Whether somebody is connected from whom it can be copied. */
bool participant_has_donor(const struct participant *p, int placement);

/* Calls back for each other master of some of its keys: nothing that was committed there up to
 * `settled` is missing here. 0: not known since the start. */
void participant_each_master(const struct participant *p,
                             void (*each)(void *arg, node_id node, hlc_ts settled), void *arg);

/* Whether the node is a removed master that is connected and offers writes too old to be merged. */
bool participant_refuses_master(const struct participant *p, node_id node);

/* Those that it has heard of in the last minute: how many. */
int participant_pins(const struct participant *p, const struct pin **out);

struct participant_view {
    struct tx_head head;
    const char *state;
    hlc_ts prepare_ts;
    struct outcome outcome;
};
void participant_each(const struct participant *p,
                      void (*each)(void *arg, const struct participant_view *view), void *arg);

#endif
