#include "clients/c/request/finishing.h"

#include <stdio.h>

#include "lib/cluster/loss.h"
#include "lib/protocol/sql/sql.h"
#include "lib/wire/ops_codec.h"
#include "clients/c/place.h"

struct question {
    struct read_call read;
    struct pursuit_call *commit;
    uint64_t part; /* its bit */
};

static void answered(struct call *call)
{
    struct question *q = call->arg;
    struct pursuit_call *c = q->commit;
    if (call->status == ASSENT_OK)
        c->unfinished &= ~q->part;
    if (call->status == ASSENT_SQL_FAILED)
        c->undone |= q->part;
    blob_unref(q->read.read.config.ops);
    read_free(&q->read.read);
    free(q);
    if (--c->questions == 0)
        c->call.finished(&c->call);
}

static void ask(struct engine *e, struct pursuit_call *c, int part)
{
    const struct pursuit_config *commit = &c->pursuit.config;
    const node_id node = commit->participants->id[part];
    const char *name = view_database_name(engine_view(e), node);
    struct read_config read = {.deadline_us = commit->deadline_us,
                               .replicas = 1,
                               .replica = {node},
                               .level = READ_EVENTUAL};
    snprintf(read.where, sizeof read.where, "%s", name == NULL ? "" : name);
    const struct sql_key key = sql_key_of(read.where);
    const struct op op = {.kind = OP_FINISHED,
                          .key = bytes_of_text(key.text),
                          .value = bytes_of(commit->head.txid.b, TXID_BYTES)};
    read.ops = ops_encode(&op, 1);
    place_again(engine_view(e), &read);
    struct question *q = xcalloc(1, sizeof *q);
    q->commit = c;
    q->part = UINT64_C(1) << part;
    q->read.call.finished = answered;
    q->read.call.arg = q;
    engine_start_read(e, &q->read, &read);
}

void finishing_start(struct engine *e, struct pursuit_call *c)
{
    c->questions = __builtin_popcountll(c->unfinished);
    for (int i = 0; i < PARTICIPANTS_MAX; i++)
        if ((c->unfinished >> i & 1) != 0)
            ask(e, c, i);
}

static void on_history(struct call *call)
{
    struct order_call *asked = (struct order_call *)call;
    struct pursuit_call *c = call->arg;
    const struct losses_recorded all = loss_read_all(blob_bytes(asked->order.history));
    if (call->status != ASSENT_OK) {
        c->call.status = ASSENT_UNKNOWN;
        snprintf(c->call.why, sizeof c->call.why, "%s", assent_status_text(ASSENT_UNKNOWN));
    }
    for (size_t i = 0; i < all.n; i++) {
        if (all.loss[i].cause != LOSS_RESTORE ||
            all.loss[i].to_ms < txid_ms(&c->pursuit.config.head.txid))
            continue;
        c->call.status = ASSENT_EXPIRED;
        snprintf(c->call.why, sizeof c->call.why,
                 "the transaction may have committed before the cluster was restored, so inspect "
                 "the data: %s",
                 loss_describe(&all.loss[i]).text);
    }
    c->pursuit.never_seen &= c->call.status == ASSENT_RECOVERED;
    free(all.loss);
    blob_unref(asked->order.history);
    free(asked);
    c->call.finished(&c->call);
}

void finishing_check_abort(struct engine *e, struct pursuit_call *c)
{
    struct order_call *asked = xcalloc(1, sizeof *asked);
    asked->call.finished = on_history;
    asked->call.arg = c;
    engine_start_order(e, asked,
                       &(struct order_config){.deadline_us = c->pursuit.config.deadline_us});
}
