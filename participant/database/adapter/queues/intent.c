#include "participant/database/adapter/queues/intent.h"

#include "participant/database/adapter/state/log_batch.h"

/* One id of a record. The ids are reused, so that the log keeps a bounded number of rows. */
struct intent_slot {
    struct transaction *transaction; /* It is NULL if the id is not in use. */
    bool storing;                    /* A record with this id is on its way to the disk. */
};

struct intent {
    struct intent_slot slot[SQL_PARTS_MAX];
    uint32_t first_free; /* No lower one is free. */
};

static struct effect *persist(struct adapter *a, struct effects *effects, struct intent_slot *slot,
                              struct blob *body)
{
    const struct txid id = record_id(NOTE_INTENTS + (uint32_t)(slot - a->intent->slot));
    slot->storing = true;
    return effect_persist(effects, RECORD_DATABASE, &id, 0, body);
}

/* An intent can overtake other records, so its id is reused only after its erasure is durable. */
static bool is_free(const struct intent_slot *slot)
{
    if (MUTANT(SERVICE_INTENT_REUSED_EARLY))
        return slot->transaction == NULL;
    return slot->transaction == NULL && !slot->storing;
}

static void assign(struct intent_slot *slot, struct transaction *t)
{
    t->intent = slot;
    slot->transaction = t;
}

bool intent_write(struct adapter *a, struct transaction *t)
{
    struct intent *all = a->intent;
    while (all->first_free < SQL_PARTS_MAX && !is_free(&all->slot[all->first_free]))
        all->first_free++;
    if (all->first_free == SQL_PARTS_MAX)
        return job_fail(t->job, ASSENT_OVERLOADED,
                        "too many transactions are waiting for this service");
    assign(&all->slot[all->first_free], t);
    log_batch_flush(a); /* They share the sync. */
    persist(a, a->effects, t->intent, blob_ref(t->record->record.body))->refusable = true;
    transaction_move(t, TXN_INTENDING);
    return true;
}

struct transaction *intent_stored(struct adapter *a, uint32_t id, assent_status status)
{
    struct intent_slot *slot = &a->intent->slot[id - NOTE_INTENTS];
    struct transaction *t = slot->transaction;
    slot->storing = false;
    a->intent->first_free = MIN(a->intent->first_free, id - NOTE_INTENTS);
    if (t == NULL || t->state != TXN_INTENDING)
        return NULL;
    if (MUTANT(SERVICE_FAILED_INTENT_COUNTS))
        status = ASSENT_OK;
    if (status != ASSENT_OK) {
        slot->transaction = NULL;
        t->intent = NULL;
        job_fail(t->job, status, "the participant cannot write its log");
    }
    return t;
}

bool intent_is_durable(const struct transaction *t)
{
    return t->intent != NULL && !t->intent->storing;
}

void intent_erase(struct adapter *a, struct transaction *t)
{
    if (t->intent == NULL)
        return;
    if (!MUTANT(SERVICE_INTENT_STAYS))
        persist(a, log_batch_records(a), t->intent, blob_new(bytes_of(NULL, 0)));
    log_batch_schedule(a);
    t->intent->transaction = NULL;
    t->intent = NULL;
}

bool intent_restore(struct adapter *a, uint32_t id, struct transaction *t)
{
    if (id - NOTE_INTENTS >= SQL_PARTS_MAX)
        return false;
    assign(&a->intent->slot[id - NOTE_INTENTS], t);
    return true;
}

void intent_transfer(struct transaction *from, struct transaction *to)
{
    assign(from->intent, to);
    from->intent = NULL;
}

const struct module intent_module = {.size = sizeof(struct intent)};
