#include "tests/sim/databases/memory_log.h"

static const struct memory_log *turning;

/* The real stores delete the outcomes below the watermark. A coordinator keeps its names. */
static assent_status look_up(void *arg, struct sqlite3 *db, const struct txid *txid, bool *found,
                             struct record *out)
{
    const bool is_name = turning->role.role == ROLE_COORDINATOR && txid_route(txid) != 0;
    if (!is_name && txid_ms(txid) < hlc_to_ms(turning->store.tip.node.watermark))
        return ASSENT_OK;
    const assent_status status = turning->role.lookup(arg, db, txid, found, out);
    /* In the tables, new evidence of an id replaces the evidence that has expired. */
    for (uint64_t seq = 1; *found && txid_route(txid) != 0 && seq <= turning->store.tip.seq;
         seq++) {
        const struct store_row *row = &store_pending_row(&turning->store.pending, seq)->row;
        out->ts = txid_equal(&row->txid, txid) ? row->ts : out->ts;
    }
    return status;
}

void memory_log_open(struct memory_log *log, struct node_role *role, const struct store_role *store,
                     struct node_start *start)
{
    static sqlite3 *empty_tables[2];
    sqlite3 **db = &empty_tables[role->role == ROLE_COORDINATOR];
    struct log_store *s = start->store = &log->store;
    if (*db == NULL &&
        (sqlite3_open(":memory:", db) != SQLITE_OK || store->create(store->arg, *db) != SQLITE_OK))
        abort();
    s->db = *db;
    s->in_batch = true;
    TAILQ_INIT(&log->queued);
    TAILQ_INIT(&log->finished);
    log->role = *role;
    role->lookup = look_up;
    int rc = store->load(store->arg, s->db);
    for (uint64_t seq = 1; seq <= s->tip.seq && rc == SQLITE_OK; seq++) {
        const struct store_pending_row *p = store_pending_row(&s->pending, seq);
        if (!store_row_of_node(p->row.kind))
            rc = store->replay(store->arg,
                               &(struct record){p->row.kind, p->row.txid, p->row.ts, p->body});
    }
    log_store_require(rc == SQLITE_OK, "a log in memory cannot be replayed");
    start->recovered = s->tip.node;
    start->incarnation = start->incarnations_before + 1;
    start->mark =
        (struct mark){.key = (uint32_t)bytes_hash(bytes_of(start->self->key[0], NOISE_KEY_BYTES)),
                      .incarnation = start->incarnation,
                      .seq = s->tip.seq};
    start->seed = (uint64_t)start->self->id << 32 | start->incarnation;
    driver_append_incarnation(s, start->incarnation);
}

void memory_log_turn(struct memory_log *log, bool full)
{
    struct storage_job *job;
    turning = log;
    TAILQ_FOREACH (job, &log->queued, link) {
        job->status = full && job->refusable ? ASSENT_DISK_FULL : job->run(job, &log->store);
        log->store.durable = log->store.tip;
        if (job->status == ASSENT_OK && job->commit != NULL)
            job->commit(job, &log->store);
    }
    TAILQ_CONCAT(&log->finished, &log->queued, link);
    store_tail_undo(&log->store.tail, 0);
}

void memory_log_poll(struct memory_log *log)
{
    for (struct storage_job *job; (job = TAILQ_FIRST(&log->finished)) != NULL;) {
        TAILQ_REMOVE(&log->finished, job, link);
        job->done(job);
    }
}

void memory_log_drop(struct memory_log *log)
{
    struct storage_job *job, *next;
    TAILQ_CONCAT(&log->finished, &log->queued, link);
    TAILQ_FOREACH_SAFE (job, &log->finished, link, next)
        driver_drop(job);
}

void memory_log_free(struct memory_log *log)
{
    if (log == NULL)
        return;
    store_pending_free(&log->store.pending);
    writer_free(&log->store.tail.rows);
    free(log);
}
