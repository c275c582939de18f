/* The intents of a service participant (rule D7 in part.h). An intent is a DATABASE record with the
 * body that the part's PREPARED record will have. An empty body erases it. */
#include <sys/param.h>

#include "participant/database/adapter/part.h"

static struct effect *persist(struct adapter *l, struct effects *effects, struct intent *intent,
                              struct blob *body)
{
    const struct txid id = record_id(NOTE_INTENTS + (uint32_t)(intent - l->intent));
    intent->storing = true;
    return effect_persist(effects, RECORD_DATABASE, &id, 0, body);
}

/* An intent can overtake other records, so its id is reused only after its erasure is durable. */
static bool is_free(const struct intent *intent)
{
    if (MUTANT(SERVICE_INTENT_REUSED_EARLY))
        return intent->part == NULL;
    return intent->part == NULL && !intent->storing;
}

void intent_write(struct adapter *l, struct part *p)
{
    while (l->free_intent < SQL_PARTS_MAX && !is_free(&l->intent[l->free_intent]))
        l->free_intent++;
    if (l->free_intent == SQL_PARTS_MAX) {
        part_give_up(l, p, ASSENT_OVERLOADED, "too many transactions are waiting for this service");
        return;
    }
    p->intent = &l->intent[l->free_intent];
    p->intent->part = p;
    finish_release(l); /* They share the sync. */
    persist(l, l->effects, p->intent, blob_ref(p->held->record.body))->refusable = true;
    if (MUTANT(SERVICE_CALLED_BEFORE_INTENT))
        places_join(l, p);
    else
        part_move(p, PART_INTENDING);
}

void intent_stored(struct adapter *l, uint32_t id, assent_status status)
{
    struct intent *intent = &l->intent[id - NOTE_INTENTS];
    struct part *p = intent->part;
    intent->storing = false;
    l->free_intent = MIN(l->free_intent, id - NOTE_INTENTS);
    if (p == NULL || p->state != PART_INTENDING)
        return;
    if (MUTANT(SERVICE_FAILED_INTENT_COUNTS))
        status = ASSENT_OK;
    if (status == ASSENT_OK) {
        p->queued_us = l->now_us; /* The time until now was that of the disk. */
        places_join(l, p);
        return;
    }
    intent->part = NULL;
    part_give_up(l, p, status, "the participant cannot write its log");
}

void intent_erase(struct adapter *l, struct part *p)
{
    if (p->intent == NULL)
        return;
    if (!MUTANT(SERVICE_INTENT_STAYS))
        persist(l, &l->lingering, p->intent, blob_new(bytes_of(NULL, 0)));
    finish_linger(l);
    p->intent->part = NULL;
    p->intent = NULL;
}

bool intent_restore(struct adapter *l, const struct record *record)
{
    const uint32_t index = record_id_number(&record->txid) - NOTE_INTENTS;
    if (blob_bytes(record->body).len == 0)
        return true;
    struct part *p = index < SQL_PARTS_MAX ? part_intended(l, blob_bytes(record->body)) : NULL;
    if (p == NULL)
        return false;
    p->intent = &l->intent[index];
    p->intent->part = p;
    return true;
}

void intent_start(struct adapter *l)
{
    struct part *p, *next;
    HASH_ITER (hh, l->parts, p, next) {
        if (p->state != PART_NEW)
            continue;
        if (txid_ms(&p->head.txid) <= l->rollback.to_ms) /* It may have voted and committed. */
            l->host.warn(l->host.arg, "service.reservation_unknown", p->piece[0].name.text);
        else
            p->piece[0].prepared = true;
        if (MUTANT(SERVICE_INTENT_FORGOTTEN))
            p->piece[0].prepared = false;
        finish_unvoted(l, p);
    }
}
