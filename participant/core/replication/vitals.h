/* What a participant observes of its own disk and of its links to the coordinators, and reports to
 * them (docs/internals/partial-failures.md). Nothing here affects safety. */
#ifndef PARTICIPANT_CORE_REPLICATION_VITALS_H
#define PARTICIPANT_CORE_REPLICATION_VITALS_H

#include "lib/protocol/effects.h"
#include "lib/protocol/map.h"

struct participant;

/* The link to one coordinator, measured by LEASE_ASK and its answer. */
struct vitals_link {
    uint32_t baseline_us;      /* the usual round trip, or 0 before the first answer */
    uint32_t excess_us;        /* the greatest delay beyond it since the last request */
    uint64_t asked_us;         /* when the last request left */
    uint64_t waiting_us;       /* when the oldest unanswered request left, or 0 */
    uint64_t answered_us;      /* when the last answer arrived */
    uint64_t paused_us;        /* the longest pause of this process while an answer was awaited */
    bool withdrawn;            /* the last request waived the lease because no answer had come */
    uint64_t doubted_until_us; /* the link was late, and is a second choice for votes until then */
    /* The acceptors whose answers do not reach this coordinator in time, one bit for each. */
    uint64_t avoided;
    uint64_t avoided_until_us;
};

struct vitals {
    struct vitals_link link[COORDINATORS_MAX];
    uint32_t log_wait_us;    /* of the event in progress */
    uint32_t disk_us;        /* the greatest log_wait_us since the last round of requests */
    uint64_t paused_us;      /* the most that a timer was overdue since then */
    uint64_t full_until_us;  /* the disk counts as full until then */
    uint64_t room_tested_us; /* when a write last tested the full disk */
};

/* Notes the state of the log, and a pause of the process. Call it at the start of every step.
 * `due_us` is the time of the core's next timer. */
static inline void vitals_step(struct vitals *v, const struct event *e, uint64_t due_us)
{
    v->log_wait_us = e->log_wait_us;
    if (e->log_wait_us > v->disk_us)
        v->disk_us = e->log_wait_us;
    if (e->now_us > due_us && e->now_us - due_us > v->paused_us)
        v->paused_us = e->now_us - due_us;
}

void vitals_peer_up(struct participant *p, const struct event_peer *peer);
/* Call it for each event that shows a full disk. */
void vitals_disk_full(struct participant *p);
/* Whether the disk has been full recently. Small writes may succeed in between. */
bool vitals_lacks_room(const struct participant *p);
/* Sends HEALTH to the coordinator with this index if there is something to report. Call it before
 * each LEASE_ASK. */
void vitals_report(struct participant *p, int coordinator);
/* Ends a round of reports. A disk that was slow or full is tested again with a write. */
void vitals_reported(struct participant *p);
/* Whether neither the disk nor a pause needs a report. A lease group renews only then. */
bool vitals_is_quiet(const struct participant *p);
/* Measures the link by the answer to a LEASE_ASK. */
void vitals_answered(struct participant *p, node_id from, const struct msg_lease *answer);
/* Handles a coordinator's HEALTH. */
void vitals_message(struct participant *p, const struct event *e);
/* Whether votes should go to other acceptors than this one: it does not answer this participant, or
 * the home coordinator has reported it. */
bool vitals_avoids(const struct participant *p, node_id home, node_id acceptor);
/* Whether the link to this acceptor was late in the last seconds, although it may be prompt now. */
bool vitals_doubts(const struct participant *p, node_id acceptor);

#endif
