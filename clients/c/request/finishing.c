#include "clients/c/request/finishing.h"

#include <stdio.h>

#include "lib/protocol/sql/sql.h"
#include "lib/wire/ops_codec.h"
#include "clients/c/place.h"

struct question {
    struct read_call read;
    node_id node;
    void (*done)(node_id node, assent_status status, void *arg);
    void *arg;
};

static void answered(struct call *call)
{
    struct question *q = call->arg;
    blob_unref(q->read.read.config.ops);
    read_free(&q->read.read);
    q->done(q->node, call->status, q->arg);
    free(q);
}

void finishing_ask(struct engine *e, node_id node, const struct txid *txid, uint64_t deadline_us,
                   void (*done)(node_id node, assent_status status, void *arg), void *arg)
{
    const char *name = view_database_name(engine_view(e), node);
    struct read_config read = {
        .deadline_us = deadline_us, .replicas = 1, .replica = {node}, .level = READ_EVENTUAL};
    snprintf(read.where, sizeof read.where, "%s", name == NULL ? "" : name);
    const struct sql_key key = sql_key_of(read.where);
    const struct op op = {.kind = OP_FINISHED,
                          .key = bytes_of_text(key.text),
                          .value = bytes_of(txid->b, TXID_BYTES)};
    read.ops = ops_encode(&op, 1);
    place_again(engine_view(e), &read);
    struct question *q = xcalloc(1, sizeof *q);
    q->node = node;
    q->done = done;
    q->arg = arg;
    q->read.call.finished = answered;
    q->read.call.arg = q;
    engine_start_read(e, &q->read, &read);
}

static void on_part(node_id node, assent_status status, void *arg)
{
    struct pursuit_call *c = arg;
    const uint64_t part = UINT64_C(1) << participants_index(c->pursuit.config.participants, node);
    if (status == ASSENT_OK)
        c->unfinished &= ~part;
    if (status == ASSENT_SQL_FAILED)
        c->undone |= part;
    if (--c->questions == 0)
        c->call.finished(&c->call);
}

void finishing_start(struct engine *e, struct pursuit_call *c)
{
    const struct pursuit_config *commit = &c->pursuit.config;
    c->questions = __builtin_popcountll(c->unfinished);
    for (int i = 0; i < PARTICIPANTS_MAX; i++)
        if ((c->unfinished >> i & 1) != 0)
            finishing_ask(e, commit->participants->id[i], &commit->head.txid, commit->deadline_us,
                          on_part, c);
}
