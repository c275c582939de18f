/* A participant whose service, database or disk has just failed a transaction is a suspect. It gets
 * PREPARE first, and the other participants get theirs only when it has voted *prepared*. A
 * transaction that it fails therefore takes no locks anywhere else.
 *
 * To the protocol this is only a delay of messages, so safety does not depend on it. */
#include <sys/param.h>

#include "coordinator/core/txn.h"

uint64_t suspects_withheld(const struct coordinator *c, const struct participants *participants)
{
    uint64_t others = 0;
    for (int i = 0; i < participants->n; i++)
        if (!c->suspect[participants->id[i]].is_suspected)
            others |= UINT64_C(1) << i;
    return others == participants_all(participants) ? 0 : others;
}

/* A suspicion lasts at least as long as the failure took. A service that hangs for only some of its
 * calls thus stays suspected, whereas a quick failure costs one transaction a round trip. */
void suspects_hear(struct coordinator *c, node_id node, const struct vote *vote, uint64_t took_us)
{
    struct suspect *s = &c->suspect[node];
    if (vote->kind == VOTE_PREPARED) {
        s->is_suspected = c->now_us < s->until_us;
    } else if (vote->reason == ASSENT_SERVICE_FAILED || vote->reason == ASSENT_UNREACHABLE ||
               vote->reason == ASSENT_DISK_FULL) {
        s->is_suspected = true;
        s->until_us = MAX(s->until_us, c->now_us + took_us);
    }
}

bool suspects_have_prepared(const struct txn *t)
{
    for (int i = 0; i < t->participants.n; i++)
        if ((t->lead->withheld >> i & 1) == 0 && t->lead->part[i].vote.kind != VOTE_PREPARED)
            return false;
    return true;
}
