/* The state of the participant's core, and the services that core.c provides to its features:
 * the clock, messages and claims. Each feature declares its own state and functions in its own
 * header. Code outside this folder uses core.h. */
#ifndef PARTICIPANT_CORE_PARTICIPANT_H
#define PARTICIPANT_CORE_PARTICIPANT_H

#include "lib/base/mutant.h"
#include "lib/base/prng.h"
#include "lib/base/timers.h"
#include "lib/protocol/inquest.h"
#include "lib/protocol/map.h"
#include "lib/protocol/past.h"
#include "lib/protocol/sm.h"
#include "participant/core/branch.h"
#include "participant/core/core.h"
#include "participant/core/force.h"
#include "participant/core/majority/kept.h"
#include "participant/core/majority/sets.h"
#include "participant/core/majority/uncopied.h"
#include "participant/core/prepare.h"
#include "participant/core/read/former.h"
#include "participant/core/read/pins.h"
#include "participant/core/read/read.h"
#include "participant/core/read/watch.h"
#include "participant/core/record.h"
#include "participant/core/replication/base.h"
#include "participant/core/replication/fill.h"
#include "participant/core/replication/fill_give.h"
#include "participant/core/replication/vitals.h"
#include "participant/core/replication/lease.h"
#include "participant/core/replication/merge.h"
#include "participant/core/replication/quarantine.h"
#include "participant/core/replication/reached.h"
#include "participant/core/replication/roll.h"

enum core_timer {
    TIMER_BRANCH = 1,
    TIMER_READ,
    TIMER_WATCH,
    TIMER_SECOND,
    TIMER_LEASE,
    TIMER_ROLL,
    TIMER_FILL,
    TIMER_MERGE,
    TIMER_SETS,
    TIMER_KEPT,
};

struct participant {
    struct participant_config config;
    int f;
    const struct resource *resource;
    struct resource resource_copy;
    uint64_t now_us;
    uint64_t wall_ms;  /* as far as the coordinators' clocks bear it out */
    uint64_t stamp_ms; /* what of it goes into timestamps: 0 unless they do */
    struct effects *effects;
    struct hlc clock;
    hlc_ts ceiling_emitted;
    hlc_ts ceiling_durable;
    uint32_t ceilings; /* emitted and not durable yet */
    struct prng prng;
    struct past past;
    uint64_t read_token;
    uint64_t started_us;
    hlc_ts applied; /* nothing was committed here later than that */
    struct timers timers;
    struct timer second;
    uint32_t up[NODES_MAX + 1];
    uint32_t rtt_us[NODES_MAX + 1];
    bool silent[NODES_MAX + 1]; /* connected, but not heard for PEER_AWAY_MS */
    struct clocks clocks;
    struct map *map;
    uint32_t maps_storing;         /* adopted and not durable yet */
    int holds;                     /* so many of its prefixes are here, in whatever state */
    uint16_t held[PLACEMENTS_MAX]; /* which, ascending */
    bool stopping;
    struct participant_stats stats;

    /* One member for each feature. */
    struct branches branches;
    struct early_prepares early;
    struct inquests inquests;
    struct forces forces;
    struct reads reads;
    struct watches watches;
    struct formers formers;
    struct pins pins;
    struct leases leases;
    struct vitals vitals;
    struct rolls rolls;
    struct fills fills;
    struct donations donations;
    struct reached reached;
    struct merges merges;
    struct base base;
    struct quarantine quarantine;
    struct sets sets;
    struct kept_writes kept;
    struct uncopied_commits uncopied;
};

bool below_floor(const struct participant *p, const struct txid *txid);
/* A timestamp greater than all before; emits a new clock ceiling first where it is needed. */
hlc_ts issue_ts(struct participant *p);
/* Whether a timestamp that a client has heard is too far ahead; `why` goes on after "it is". */
bool ts_refused(const struct participant *p, hlc_ts ts, char *why, size_t why_size);
/* The same of one that a program has chosen. What nobody has issued yet may be ahead by clock-ahead
 * only: else programs that ask for the future would put all timestamps there. `heard` is the
 * client's. */
bool chosen_ts_refused(const struct participant *p, hlc_ts ts, hlc_ts heard, char *why,
                       size_t why_size);
/* Emits a new clock ceiling if this one is not below the last. */
void cover_ts(struct participant *p, hlc_ts ts);
void participant_send(struct participant *p, node_id to, struct msg *m);
/* Gives up the claim and lets those go on that were waiting for it. */
void release_claim(struct participant *p, struct claim **claim);
uint64_t participant_jitter(struct participant *p, uint64_t us);

#endif
