/* What a node counts for monitoring (docs/internals/wire-format.md, "Metrics"). All of it is read
 * off the messages that pass, so the cores know nothing of it. Pure. */
#ifndef LIB_DAEMON_FIGURES_H
#define LIB_DAEMON_FIGURES_H

#include "lib/base/recent.h"
#include "lib/protocol/figures.h"
#include "lib/protocol/msg.h"

#define FIGURES_STATUSES 64
/* Of each such span the slowest commit is kept, for five minutes. */
#define FIGURES_SPAN_US 10000000u
#define FIGURES_SPANS   30
/* A feed counts for so many spans after it has asked. */
#define FIGURES_FEED_SPANS 6

/* Network, locks and disk are those of the participant whose vote came last. */
enum took { TOOK_ALL, TOOK_EXCESS, TOOK_NETWORK, TOOK_LOCKS, TOOK_DISK, TOOK_DECISION, TOOK_KINDS };

struct figures_histogram {
    uint64_t sum_us;
    uint64_t bucket[FIGURES_BOUNDS + 1];
};

struct figures_commit {
    struct txid txid;
    uint64_t at_us;
    node_id last; /* whose vote came last; 0: this is no commit */
    uint32_t took_us[TOOK_KINDS];
};

/* Begins as zeros. */
struct figures {
    uint64_t ended[FIGURES_STATUSES]; /* by status */
    uint64_t unknown;
    struct figures_histogram took[TOOK_KINDS];
    /* For a service or database, this takes the place of took[TOOK_DISK]. */
    struct figures_histogram took_in[WORK_KINDS];
    enum figures_work
        work[NODES_MAX + 1]; /* The caller sets it for the participants of a RESULT. */
    struct figures_commit slowest[FIGURES_SPANS];
    struct figures_votes {
        uint64_t n, network_us, locks_us, disk_us;
    } votes[NODES_MAX + 1];
    struct figures_feed {
        uint64_t at_us, lag_ms;
    } feed[FIGURES_FEED_SPANS];
    struct recent syncs; /* A participant's time to make each vote durable. */
};

/* A RESULT that goes to a client. floor_us: the round trip to its farthest participant. */
void figures_result(struct figures *f, const struct msg *m, uint32_t floor_us, uint64_t now_us);
/* Counts a VOTE that a participant sends to the node `to`. */
void figures_vote(struct figures *f, const struct msg *m, node_id to, uint64_t now_us);
/* A client's feed asks for what was committed after `since`. */
void figures_feed(struct figures *f, hlc_ts since, uint64_t wall_ms, uint64_t now_us);
/* Appends the lines of a node in this role. */
void figures_say(const struct figures *f, enum role role, uint64_t now_us, struct writer *text);

#endif
