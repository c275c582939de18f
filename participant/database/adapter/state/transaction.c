#include "participant/database/adapter/state/transaction.h"

#include "lib/protocol/sm.h"
#include "lib/wire/ops_codec.h"

struct transactions {
    struct transaction *by_txid;
    struct piece *by_id;
};

#define TO(state) SM_TO(TXN_##state)
static const struct sm_state states[] = {
    [TXN_NEW] = {"NEW", TO(QUEUED) | TO(LOOKING) | TO(WAITING) | TO(INTENDING) | TO(PREPARED) |
                            TO(FINISHING)},
    [TXN_INTENDING] = {"INTENDING", TO(WAITING)},
    [TXN_QUEUED] = {"QUEUED", TO(WAITING)},
    [TXN_WAITING] = {"WAITING", TO(RUNNING) | TO(FINISHING)},
    [TXN_LOOKING] = {"LOOKING", TO(RUNNING)},
    [TXN_RUNNING] = {"RUNNING",
                     TO(AWAITING) | TO(CHECKING_ID) | TO(HELD) | TO(STORING) | TO(FINISHING)},
    [TXN_AWAITING] = {"AWAITING", TO(WAITING) | TO(RUNNING)},
    [TXN_CHECKING_ID] = {"CHECKING_ID", TO(HELD) | TO(STORING) | TO(FINISHING)},
    [TXN_HELD] = {"HELD", TO(STORING) | TO(FINISHING)},
    [TXN_STORING] = {"STORING", TO(PREPARED) | TO(FINISHING)},
    [TXN_PREPARED] = {"PREPARED", TO(DECIDED) | TO(RELEASING) | TO(FINISHING)},
    [TXN_RELEASING] = {"RELEASING", TO(FINISHING)},
    [TXN_DECIDED] = {"DECIDED", TO(NOTING)},
    [TXN_NOTING] = {"NOTING", TO(FINISHING)},
    [TXN_FINISHING] = {"FINISHING", TO(DECIDED) | TO(FINISHING) | TO(FINISHED)},
    [TXN_FINISHED] = {"FINISHED", 0},
};

static void invariant(const void *machine, int)
{
    const struct transaction *t = machine;
    const bool is_decided = t->state == TXN_DECIDED || t->state == TXN_NOTING;
    INVARIANT(I5, t->state != TXN_STORING || (t->record != NULL && t->job == NULL));
    INVARIANT(D2, !is_decided || t->outcome.kind != OUTCOME_NONE);
    INVARIANT(D9, t->state != TXN_RELEASING || t->outcome.kind != OUTCOME_COMMITTED);
}

static const struct sm_table table = {"adapter", TXN_FINISHED + 1, states, invariant};

void transaction_move(struct transaction *t, enum transaction_state to)
{
    sm_move(&table, t, &t->state, (int)to, &t->head.txid);
}

/* Returns how many branches the operations are, or 0 if they are anything else. */
static uint32_t count_branches(const struct ops *ops)
{
    struct txid id;
    node_id node = 0;
    for (uint32_t i = 0; i < ops->n; i++)
        if (ops->op[i].kind != OP_BRANCH || !sql_branch_value_read(ops->op[i].value, &id, &node))
            return 0;
    return ops->n <= SQL_BRANCHES_MAX ? ops->n : 0;
}

/* The first operation of each member has that member's id. */
static void read_keys(const struct adapter *a, struct transaction *t)
{
    struct run_job *run = job_run(t->job);
    const struct op *op = run->ops.op;
    const bool marked = run->ops.n > 0 && op->kind != OP_GUARD;
    t->group = run->group = marked && sql_key_has(op->key, SQL_MARK_GROUP);
    t->repeats = marked && sql_key_has(op->key, SQL_MARK_REPEATS);
    const int after = marked ? sql_key_after(op->key) : -1;
    if (after >= 0 && after < t->participants.n && t->participants.id[after] != a->config.self)
        t->order.awaited = t->participants.id[after];
    t->claim = xcalloc(t->group ? run->ops.n : 1, sizeof *t->claim);
    for (uint32_t i = 0; i < run->ops.n; i++) {
        const struct sql_id id = sql_id_of(op[i].key);
        t->guarded |= op[i].kind == OP_GUARD;
        if (op[i].kind != OP_GUARD && *id.hash != '\0' && (t->claims == 0 || t->group))
            t->claim[t->claims++] = (struct claim){.transaction = t, .id = id, .op = i};
        if (MUTANT(SQL_GROUP_HAS_ONE_ID) && t->claims > 1)
            t->claims = 1;
        if (t->job->branch && t->claims > 0)
            t->piece[i].claim = &t->claim[t->claims - 1];
    }
    if (t->job->branch || t->claims == 0)
        return;
    run->id_row = xcalloc(t->claims, sizeof *run->id_row);
    EACH_CLAIM (claim, t)
        run->id_row[run->id_rows++] = sql_id_row(&claim->id, a->config.self, &t->head.txid);
}

struct transaction *transaction_new(const struct adapter *a, const struct prepared_record *r,
                                    hlc_ts prepare_ts)
{
    char why[DETAIL_BYTES_MAX];
    struct job *job = job_new(JOB_RUN, (struct sql_name){""});
    struct ops *ops = &job_run(job)->ops;
    struct blob *encoded = blob_new(r->ops);
    if (ops_decode(encoded, ops, why, sizeof why) != ASSENT_OK)
        job_fail(job, ASSENT_MALFORMED, "%s", why);
    blob_unref(encoded);
    const uint32_t branches = count_branches(ops), pieces = MAX(branches, 1);
    struct transaction *t = xcalloc(1, sizeof *t + pieces * sizeof t->piece[0]);
    t->job = job;
    t->head = r->head;
    t->client = r->client;
    t->participants = r->participants;
    t->prepare_ts = prepare_ts;
    t->timer = (struct timer){.kind = TIMER_TRANSACTION, .owner = t};
    t->pieces = pieces;
    job->branch = branches > 0;
    read_keys(a, t);
    for (uint32_t i = 0; i < pieces; i++) {
        struct piece *piece = &t->piece[i];
        piece->transaction = t;
        piece->id = r->head.txid;
        piece->node = a->config.self;
        if (branches > 0)
            sql_branch_value_read(ops->op[i].value, &piece->id, &piece->node);
        piece->name = sql_name_of(a->config.cluster, piece->node, &piece->id);
    }
    job->name = t->piece[0].name;
    return t;
}

void transaction_free(struct transaction *t)
{
    if (t->record != NULL)
        effect_free(t->record);
    job_free(t->job);
    EACH_PIECE (piece, t)
        job_free(piece->job);
    free(t->claim);
    blob_unref(t->payload);
    free(t);
}

void transaction_note_abort(struct transaction *t, assent_status reason)
{
    /* A coordinator may not know the reason, or may have forgotten the transaction already. */
    t->is_final |= reason != ASSENT_OK && reason != ASSENT_EXPIRED && !sql_abort_releases(reason);
    if (MUTANT(TEMPORARY_ABORT_ROLLS_BACK))
        t->is_final = true;
    if (MUTANT(FORGOTTEN_ABORT_ROLLS_BACK))
        t->is_final |= reason == ASSENT_EXPIRED;
}

bool transaction_releases(const struct transaction *t)
{
    if (MUTANT(SQL_GROUP_ROLLS_BACK) && t->group)
        return false;
    return (t->group || (t->repeats && !t->is_final)) && sql_is_branch(&t->piece[0].id);
}

void transaction_fail(struct transaction *t, uint32_t op, assent_status status, const char *why)
{
    job_fail_at(t->job, t->group ? op + 1 : 0, status, "%s", why);
}

void transaction_drop_job(struct transaction *t)
{
    job_free(t->job);
    t->job = NULL;
}

bool transaction_cancel_jobs(struct adapter *a, struct transaction *t)
{
    const bool runs = t->job != NULL && !t->job->branch;
    if (runs)
        a->host.cut(t->job);
    EACH_PIECE (piece, t)
        if (piece->busy)
            a->host.cut(piece->job);
    return runs || t->awaited > 0;
}

void piece_submit(struct adapter *a, struct piece *piece)
{
    piece->busy = true;
    piece->transaction->awaited++;
    a->host.submit(piece->job);
}

bool piece_answered(struct piece *piece)
{
    assert(piece->busy);
    piece->busy = false;
    return --piece->transaction->awaited == 0;
}

void piece_drop_job(struct piece *piece)
{
    job_free(piece->job);
    piece->job = NULL;
}

void transactions_add(struct adapter *a, struct transaction *t)
{
    HASH_ADD(hh, a->transactions->by_txid, head.txid, sizeof t->head.txid, t);
    EACH_PIECE (piece, t)
        HASH_ADD(hh, a->transactions->by_id, id, sizeof piece->id, piece);
}

void transactions_remove(struct adapter *a, struct transaction *t)
{
    timer_clear(&a->timers, &t->timer);
    HASH_DELETE(hh, a->transactions->by_txid, t);
    for (uint32_t i = 0; i < t->pieces && a->transactions->by_id != NULL; i++)
        HASH_DELETE(hh, a->transactions->by_id, &t->piece[i]);
}

uint32_t transactions_count(const struct adapter *a)
{
    return HASH_COUNT(a->transactions->by_txid);
}

struct transaction *transactions_first(const struct adapter *a)
{
    return a->transactions->by_txid;
}

struct transaction *transactions_find(const struct adapter *a, const struct txid *txid)
{
    struct transaction *t;
    HASH_FIND(hh, a->transactions->by_txid, txid, sizeof *txid, t);
    return t;
}

struct piece *transactions_piece_with_id(const struct adapter *a, const struct txid *id)
{
    struct piece *piece;
    HASH_FIND(hh, a->transactions->by_id, id, sizeof *id, piece);
    return piece;
}

struct piece *transactions_piece(const struct adapter *a, const struct sql_name *name)
{
    const char *digits = strrchr(name->text, '-');
    struct txid id;
    struct piece *piece = digits != NULL && bytes_from_hex(digits + 1, id.b, TXID_BYTES)
                              ? transactions_piece_with_id(a, &id)
                              : NULL;
    return piece != NULL && strcmp(piece->name.text, name->text) == 0 ? piece : NULL;
}

const struct module transactions_module = {.size = sizeof(struct transactions)};
