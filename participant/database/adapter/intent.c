/* The intents of a service participant (rule D7 in part.h). An intent is a DATABASE record with the
 * body that the part's PREPARED record will have. An empty body erases it. */
#include <sys/param.h>

#include "participant/database/adapter/part.h"

static void persist(struct liaison *l, struct effects *effects, struct intent *intent,
                    struct blob *body)
{
    const struct txid id = record_id(NOTE_INTENTS + (uint32_t)(intent - l->intent));
    intent->storing++;
    effect_persist(effects, RECORD_DATABASE, &id, 0, body);
}

void intent_write(struct liaison *l, struct part *p)
{
    while (l->intent[l->free_intent].part != NULL) /* There are as many intents as parts. */
        l->free_intent++;
    p->intent = &l->intent[l->free_intent];
    p->intent->part = p;
    if (!MUTANT(SERVICE_ERASURE_OVERTAKEN))
        finish_release(l); /* The erasure of this id's last intent must be written first. */
    persist(l, l->effects, p->intent, blob_ref(p->held->record.body));
    if (MUTANT(SERVICE_CALLED_BEFORE_INTENT))
        part_run(l, p);
    else
        part_move(p, PART_INTENDING);
}

void intent_stored(struct liaison *l, uint32_t id)
{
    struct intent *intent = &l->intent[id - NOTE_INTENTS];
    if (MUTANT(SERVICE_ERASURE_IS_INTENT))
        intent->storing = 1;
    if (--intent->storing == 0 && intent->part != NULL && intent->part->state == PART_INTENDING)
        part_run(l, intent->part);
}

void intent_erase(struct liaison *l, struct part *p)
{
    if (p->intent == NULL)
        return;
    if (!MUTANT(SERVICE_INTENT_STAYS))
        persist(l, &l->lingering, p->intent, blob_new(bytes_of(NULL, 0)));
    finish_linger(l);
    l->free_intent = MIN(l->free_intent, (uint32_t)(p->intent - l->intent));
    p->intent->part = NULL;
    p->intent = NULL;
}

bool intent_restore(struct liaison *l, const struct record *record)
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

void intent_start(struct liaison *l)
{
    struct part *p, *next;
    HASH_ITER (hh, l->parts, p, next) {
        if (p->state != PART_NEW)
            continue;
        if (!MUTANT(SERVICE_INTENT_FORGOTTEN))
            p->piece[0].prepared = true;
        finish_unvoted(l, p);
    }
}
