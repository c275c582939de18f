#include "participant/database/adapter/state/log_batch.h"

#include "lib/wire/ops_codec.h"

#define DELAY_US 5000u

struct log_batch {
    struct effects records;
    struct timer timer;
};

static void init(struct adapter *a)
{
    effects_init(&a->log_batch->records);
    a->log_batch->timer.kind = TIMER_LOG_BATCH;
}

struct effects *log_batch_records(struct adapter *a)
{
    return &a->log_batch->records;
}

/* The record is that of a transaction without operations, so it expires as all others do. */
void log_batch_add_alias(struct adapter *a, const struct transaction *t, const struct txid *key)
{
    struct blob *nothing = ops_encode(NULL, 0);
    struct prepared_record r = {
        .head = t->head, .participants = t->participants, .ops = blob_bytes(nothing)};
    effect_persist(&a->log_batch->records, RECORD_APPLIED, key, t->outcome.commit_ts,
                   prepared_record_encode(&r));
    blob_unref(nothing);
}

void log_batch_schedule(struct adapter *a)
{
    if (!a->log_batch->timer.set)
        timer_set(&a->timers, &a->log_batch->timer, a->now_us + DELAY_US);
}

void log_batch_flush(struct adapter *a)
{
    timer_clear(&a->timers, &a->log_batch->timer);
    TAILQ_CONCAT(a->effects, &a->log_batch->records, link);
}

const struct module log_batch_module = {.size = sizeof(struct log_batch), .init = init};
