/* How a coordinator keeps transactions committing when nodes or links fail only partly
 * (docs/internals/partial-failures.md):
 *
 *   observe.c   which nodes this coordinator does not hear, and which are slow
 *   reports.c   what the other coordinators observe
 *   routes.c    a better home coordinator for a client, and better acceptors for a vote
 *   replicas.c  which replicas to drop, and which may return
 *
 * These are policies. They choose among steps that the commit and map protocols allow at any time,
 * so a wrong observation can cost time but cannot affect safety. */
#ifndef COORDINATOR_CORE_HEALTH_HEALTH_H
#define COORDINATOR_CORE_HEALTH_HEALTH_H

#include "coordinator/core/core.h"
#include "lib/protocol/map.h"

struct txn;

/* What this coordinator has observed of one node. */
struct health_node {
    uint64_t second; /* the second to which bit 0 of `late` belongs */
    uint8_t late;    /* one bit for each of the last eight seconds in which the node was late */
    bool slow;       /* it was late often; this lasts until `late` is empty */
    bool waives;     /* its next LEASE_ASK is no sign of life */
    struct node_trouble last; /* the latest delay or failure */
    uint64_t last_us;         /* when that was observed */
    uint64_t told_us;         /* when this participant was last told which acceptors to avoid */
};

/* The nodes that one coordinator cannot use. */
struct health_report {
    struct node_set unheard, slow;
    /* Participants that it hears, but that fewer than F+1 of the acceptors it can use hear too. It
     * cannot collect their votes as a leader. */
    struct node_set unbacked;
};

/* Another coordinator. */
struct health_peer {
    struct health_report report; /* its latest */
    uint64_t sent_us;            /* that report's time, on its clock */
    uint64_t received_us;        /* when the report arrived, or 0 */
    uint64_t answered_us;        /* when a report last showed that it hears this coordinator */
    uint32_t baseline_us;        /* the usual round trip */
    uint32_t rtt_us;             /* the round trip that the transport measures, or 0 */
};

struct health {
    struct health_node node[NODES_MAX + 1];
    struct health_peer peer[COORDINATORS_MAX]; /* by index; the own entry has only a report */
    node_id last_participant;                  /* the highest id */
    bool troubled;                             /* the own report is not empty */
    bool late_acceptors;                       /* it lists a coordinator */
    uint32_t log_wait_us;                      /* of the event in progress */
    uint32_t disk_us;                          /* the greatest log_wait_us since the last report */
    uint64_t period_us;                        /* between reports that bring no change */
    uint64_t reported_us;                      /* when the own report was last sent */
    uint64_t homeless_us;                      /* since when some prefix has had no home, or 0 */
    uint64_t unheard_us;                       /* when any report last changed its unheard nodes */
};

/* Notes the state of the log. Call it at the start of every step. */
static inline void health_step(struct health *h, const struct event *e)
{
    h->log_wait_us = e->log_wait_us;
    if (e->log_wait_us > h->disk_us)
        h->disk_us = e->log_wait_us;
}

/* ---- observe.c ---- */

/* The delay, in microseconds, from which a node counts as late. */
uint32_t health_late_us(const struct coordinator *c);
/* The time between regular reports in a cluster with this many participants. */
uint64_t health_period_us(int participants);
/* Notes a delay or a failure of a node, which may be this coordinator. A delay below
 * health_late_us() is ignored. */
void health_observe(struct coordinator *c, node_id node, enum trouble_kind kind, uint64_t delay_us);
/* Handles a participant's HEALTH. */
void health_participant_message(struct coordinator *c, const struct event *e);
/* Call it for each LEASE_ASK. Returns false if the participant has waived the lease. */
bool health_lease_asked(struct coordinator *c, node_id node);
/* One bit for each of the last eight seconds in which the node was late. */
uint8_t health_late_seconds(const struct coordinator *c, node_id node);
/* Whether a pattern of late seconds is more than one short episode. */
bool health_is_persistent(uint8_t seconds);
/* Builds the own report from the observations. Returns whether it has changed. */
bool health_assess(struct coordinator *c);

/* ---- reports.c ---- */

void health_peer_up(struct coordinator *c, const struct event_peer *peer);
/* Forgets the reports. Call it when the set of coordinators changes. */
void health_forget_peers(struct coordinator *c);
/* Handles HEALTH from any node. */
void health_message(struct coordinator *c, const struct event *e);
/* Updates and sends the own report, and acts on it. Call it at every tick of the map's timer. */
void health_tick(struct coordinator *c);
/* Returns whether this coordinator exchanges reports with the others, as each member does. */
bool health_is_shared(const struct coordinator *c);
/* The report of the coordinator with this index, or NULL if this one does not hear it. */
const struct health_report *health_report_of(const struct coordinator *c, int coordinator);
/* Whether a report lists the node, as unheard or as slow. */
bool health_lists(const struct health_report *report, node_id node);
/* Whether the coordinator that made the report can lead transactions of the participant. */
bool health_serves(const struct health_report *report, node_id participant);
/* Whether F+1 coordinators do not hear the node, or, with `or_slow`, find it slow or unheard. */
bool health_majority_lists(const struct coordinator *c, node_id node, bool or_slow);
/* Whether neither of two coordinators, given by index, lists the other or itself. */
bool health_linked(const struct coordinator *c, int a, int b);
/* Whether the coordinator with this index has a working disk and prompt answers from a majority. */
bool health_can_lead(const struct coordinator *c, int coordinator);

/* ---- routes.c ---- */

/* Examines a COMMIT before it is led, and names a better home coordinator to the client if there is
 * one. Returns a participant for which the transaction must be refused, or 0. */
node_id routes_admit(struct coordinator *c, const struct event *e);
/* Advises a client to try any other coordinator. A coordinator that is not connected to a quorum
 * may have no reports from which to choose one. A later recommendation replaces this advice. */
void routes_recommend_any(struct coordinator *c, struct addr client);
/* Tells a participant which acceptors to avoid, if any. Call it before sending PREPARE. */
void routes_tell_acceptors(struct coordinator *c, node_id participant);
/* How long a leader that has all votes waits for their acceptances before routes_ask_votes(). */
uint64_t routes_patience_us(const struct coordinator *c);
/* Asks the participants whose votes lack acceptances to send them to all acceptors. */
void routes_ask_votes(struct coordinator *c, struct txn *t);
/* Ends the transactions that wait for a participant or a map that only other coordinators have. */
void routes_give_up(struct coordinator *c);
/* Whether this coordinator is impaired and still storing one map, so that it cannot tell if a later
 * one has closed the transaction. */
bool routes_misses_map(const struct coordinator *c, const struct txid *txid);

/* ---- replicas.c ---- */

/* Returns a map, owned by the caller, without the replicas that keep this coordinator's clients
 * from committing promptly, and sets `close` to those replicas. Returns NULL if there are none. */
struct map *replicas_evict(struct coordinator *c, struct node_set *close);
/* Whether every coordinator that is running can use the node. It is false if this coordinator does
 * not hear one that others hear. */
bool replicas_all_can_use(const struct coordinator *c, node_id node);
/* Whether a coordinator that can lead does not hear the node. Its clients can commit through
 * another coordinator, but probably cannot read at that node. */
bool replicas_is_cut_off(const struct coordinator *c, node_id node);
/* Whether a replica that is not written may return without being dropped again at once. */
bool replicas_may_return(const struct coordinator *c, const struct map_placement *p, node_id node);

#endif
