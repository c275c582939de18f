/* The members of groups, which return after an abort. */
#include "tests/sim/database/world.h"

/* The branch moves to a new entry, which has a transaction of its own. */
static void submit_again(struct world *w, struct txn *t)
{
    struct txn *again = &w->txn[w->txns++];
    *again = (struct txn){.head = t->head,
                          .id = t->id,
                          .name = t->name,
                          .caller = t->caller,
                          .state = PREPARED,
                          .listed = t->listed};
    again->head.txid = txid_make(WALL_MS + w->now_us / 1000, 0, prng_u64(&w->prng));
    for (struct work *work = w->work; work < w->work + w->works; work++)
        if (work->txn == t)
            work->txn = again;
    t->state = ROLLED_BACK;
    t->id = (struct txid){0};
    first_of(t)->split = true;
}

void branches_step(struct world *w, struct txn *t)
{
    if (t->state != PREPARED || t->restored)
        return;
    if (t->grouped && !w->fails_over && one_in(w, 25))
        server_meddle(w, t);
    else if (t->grouped && first_of(t)->outcome.kind == OUTCOME_ABORTED && w->txns < TXNS)
        submit_again(w, t);
}

void branches_check_vote(struct world *w, struct bytes detail)
{
    static const char refusal[] = "another transaction is deciding";
    require(w,
            detail.len == 0 || memmem(detail.data, detail.len, refusal, sizeof refusal - 1) == NULL,
            "a member is refused because of its own aborted group");
}

void branches_check_rollback(struct world *w, const struct job *job, struct txn *t)
{
    require(w,
            !t->grouped || !job->branch || job->call.retried || t->state != PREPARED ||
                t->unconfirmed,
            "an aborted group rolls back a member that could still commit");
}

void branches_check_answer(struct world *w, const struct txn *t, assent_status status)
{
    const bool expired = txid_ms(&t->head.txid) + KEEP_MS < WALL_MS + w->now_us / 1000;
    require(w,
            expired || t->restored || t->lost || status == ASSENT_UNKNOWN ||
                (status == ASSENT_OK) == (t->state == COMMITTED),
            "a member is told the fate of another member's branch");
}
