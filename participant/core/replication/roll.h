/* Lease groups: one participant, the caller, renews the leases of the members of its group. */
#ifndef PARTICIPANT_CORE_REPLICATION_ROLL_H
#define PARTICIPANT_CORE_REPLICATION_ROLL_H

#include "lib/base/timers.h"
#include "lib/protocol/effects.h"
#include "lib/protocol/map.h"

struct participant;

/* One round of a caller. */
struct roll {
    uint64_t called_us;
    uint64_t awaited;                   /* a mask of members */
    uint64_t here_us[PARTICIPANTS_MAX]; /* of each one's ROLL_HERE, by its clock; 0: none came */
    hlc_ts ceiling;                     /* the greatest that they want */
    uint64_t sent_us;                   /* of ROLL; 0: members may still answer */
    struct msg_roll answer[COORDINATORS_MAX];
};

struct rolls {
    struct roll round;
    struct timer timer;
};

void roll_map_came(struct participant *p);
void roll_timer(struct participant *p);
void roll_peer_down(struct participant *p, node_id node);
void roll_here_message(struct participant *p, const struct event *e);
void roll_leases_message(struct participant *p, const struct event *e);

#endif
