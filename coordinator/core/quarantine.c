/* A coordinator that was rolled back has lost votes and promises. It counts toward no quorum until
 * a map has fenced all transactions in which it may have taken part (R7 in map/rollbacks.c). */
#include "coordinator/core/txn.h"

static void note(struct coordinator *c)
{
    effect_persist(c->effects, RECORD_ROLLBACK, NULL, 0, rollback_encode(&c->rollbacks.own));
}

static void readmit(struct coordinator *c)
{
    c->rollbacks.own.stage = ROLLBACK_OVER;
    note(c);
    c->member = c->seated;
    maps_begin_listening(c);
    health_forget_peers(c);
}

void quarantine_review(struct coordinator *c)
{
    const struct rollback *own = &c->rollbacks.own;
    const struct map_born *born = map_born(c->maps.map, c->config.self);
    if (own->stage == ROLLBACK_OVER)
        return;
    if (MUTANT(READMITS_ITSELF)) {
        readmit(c);
        return;
    }
    if (own->map == 0)
        coordinator_broadcast(c, rollback_msg(MSG_ROLLED_BACK, own));
    else if (born != NULL && born->at >= own->map)
        readmit(c);
}

/* The operator's request names a rescue map that was made after the rollback. */
static void accept_loss(struct coordinator *c, const struct event *e)
{
    struct reader r = reader_of(blob_bytes(e->msg->doubt_ask.body));
    const uint32_t map = reader_u32(&r);
    if (r.bad || map == 0) {
        inquest_say(c->effects, e, ASSENT_MALFORMED, "the request names no map");
        return;
    }
    c->rollbacks.own.accepted = true;
    c->rollbacks.own.map = map;
    note(c);
    quarantine_review(c);
    inquest_say_when_durable(c->effects, e);
}

void quarantine_message(struct coordinator *c, const struct event *e)
{
    struct rollback answer, *own = &c->rollbacks.own;
    if (own->stage == ROLLBACK_OVER)
        return;
    if (e->msg->type == MSG_ACCEPT_LOSS) {
        accept_loss(c, e);
    } else if (rollback_decode(blob_bytes(e->msg->members.body), &answer) &&
               answer.incarnation == own->incarnation) {
        own->map = answer.map;
        quarantine_review(c);
    }
}
