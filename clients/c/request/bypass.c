#include "clients/c/request/bypass.h"

#include <sys/param.h>

#include "lib/base/mutant.h"

/* It is enough for a first handshake, or for a relayed answer, across a continent. */
#define PATIENCE_US   UINT64_C(400000)
#define DOUBLINGS_MAX 2u

static uint64_t relaying_coordinators(const struct roster *r)
{
    uint64_t mask = 0;
    for (int n = 0; n < r->coordinators; n++) {
        const struct roster_node *node = &r->node[r->coordinator[n]];
        mask |= (uint64_t)(node->up && !node->silent) << n;
    }
    return mask;
}

/* A participant that has answered a handshake in some other way is no network failure. */
bool bypass_is_possible(const struct roster *r, node_id node)
{
    const struct roster_node *target = &r->node[node];
    return target->role == ROLE_PARTICIPANT && (target->up || target->cause == CONNECT_OTHER) &&
           relaying_coordinators(r) != 0;
}

/* A late answer on a working link is no reason, because copies would add to an overload. */
uint64_t bypass_step(struct bypass *b, const struct roster *r, node_id participant, uint64_t now_us)
{
    const struct roster_node *target = &r->node[participant];
    if (participant != b->participant)
        *b = (struct bypass){.participant = participant, .since_us = now_us};
    if (participant == 0 || (target->up && !target->silent) ||
        !bypass_is_possible(r, participant)) {
        b->due_us = UINT64_MAX;
        b->attempts = 0;
        return 0;
    }
    if (b->attempts == 0) {
        const bool first_dial = !target->up && !target->failing && target->via == 0;
        b->due_us = b->since_us + (first_dial ? PATIENCE_US : 0);
    }
    if (now_us < b->due_us)
        return 0;
    const uint64_t all = relaying_coordinators(r);
    const int known = roster_number(r, target->via);
    bool only_known = b->attempts == 0;
    if (MUTANT(RELAY_KEEPS_COORDINATOR))
        only_known = true;
    b->due_us = now_us + (PATIENCE_US << MIN(b->attempts, DOUBLINGS_MAX));
    b->attempts++;
    return only_known && known >= 0 && (all >> known & 1) != 0 ? UINT64_C(1) << known : all;
}
