#include "clients/c/request/doubts.h"

#include <stdio.h>
#include <stdlib.h>

#include "clients/c/request/clock.h"

static void ask(struct doubts_call *c, enum doubt_topic topic, void (*then)(struct call *round))
{
    const struct doubt_ask question = {topic, c->query.limit, c->query.age_ms_min,
                                       writer_view(&c->txids)};
    struct blob *body = doubt_ask_encode(&question);
    c->round = (struct nodes_call){.call = {.finished = then, .arg = c}};
    engine_start_question(c->engine, &c->round,
                          &(struct nodes_question){.type = MSG_DOUBT_ASK, .body = body},
                          engine_time_us(c->engine) + c->query.timeout_ms * UINT64_C(1000));
    blob_unref(body);
}

/* Whether the answer has an account of each of n transactions, and no more. */
static bool has_accounts(struct reader r, size_t n)
{
    struct doubt_account account;
    for (size_t i = 0; i < n && !r.bad; i++)
        doubt_account_read(&r, &account);
    return reader_done(&r);
}

static void weigh(struct doubts_call *c)
{
    struct doubts *d = &c->doubts;
    size_t named = c->txids.len / TXID_BYTES, heard = 0;
    struct testimony *all = xcalloc((size_t)d->cluster->nodes, sizeof *all);
    struct reader *reader = xcalloc((size_t)d->cluster->nodes, sizeof *reader);
    for (int i = 0; i < d->cluster->nodes; i++) {
        if (d->answer[i].status != ASSENT_OK)
            continue;
        all[heard].node = d->cluster->node[i].id;
        all[heard].role = d->cluster->node[i].role;
        reader[heard] = reader_of(blob_bytes(d->answer[i].body));
        doubt_head_read(&reader[heard], &all[heard].head);
        if (node_set_has(&c->unlisted, all[heard].node))
            snprintf(d->node[i].why, sizeof d->node[i].why, "it answered too late");
        if (has_accounts(reader[heard], named))
            d->coordinators += all[heard++].role == ROLE_COORDINATOR;
        else
            snprintf(d->node[i].why, sizeof d->node[i].why, "its answer cannot be read");
    }
    d->txn = xcalloc(named + 1, sizeof *d->txn);
    for (size_t k = 0; k < named; k++) {
        struct evidence *e = &d->txn[d->n];
        for (size_t i = 0; i < heard; i++)
            doubt_account_read(&reader[i], &all[i].account);
        evidence_weigh(e, (const struct txid *)c->txids.data + k, all, heard,
                       d->cluster->coordinators);
        const uint64_t forgotten_ms = clock_wall_ms() - d->cluster->retention_ms;
        evidence_date(e, engine_view(c->engine)->map, forgotten_ms);
        e->maybe_restored = txid_ms(&e->head.txid) < forgotten_ms;
        for (const struct evidence_part *part = e->part; part < e->part + e->parts; part++)
            if (part->account.state == DOUBT_PREPARED)
                e->maybe_restored &=
                    part->hears_majority &&
                    cluster_node(d->cluster, part->node)->database.dialect != SQL_NONE;
        if (c->query.topic == DOUBT_IN_DOUBT && e->in_doubt == 0) /* decided meanwhile */
            evidence_free(e);
        else
            d->n++;
    }
    free(reader);
    free(all);
}

static void on_accounts(struct call *round);
static void on_txids(struct call *round);

static void begin(struct doubts_call *c)
{
    c->txids.len = 0;
    c->unlisted = (struct node_set){0};
    writer_raw(&c->txids, c->query.txid.b, TXID_BYTES);
    ask(c, c->query.topic, c->query.topic == DOUBT_NAMED ? on_accounts : on_txids);
}

static void end(struct doubts_call *c, assent_status status)
{
    writer_free(&c->txids);
    c->call.status = status;
    c->call.finished(&c->call);
}

/* False: the call has ended, or begins anew with the nodes of a newer cluster file. */
static bool round_counts(struct doubts_call *c)
{
    bool closing = engine_is_closing(c->engine);
    if (!closing && c->round.nodes.cluster == engine_view(c->engine)->cluster)
        return true;
    nodes_free_answers(&c->round.nodes);
    if (closing)
        end(c, ASSENT_CLOSED);
    else
        begin(c);
    return false;
}

static void on_accounts(struct call *round)
{
    struct doubts_call *c = round->arg;
    if (!round_counts(c))
        return;
    c->doubts.cluster = c->round.nodes.cluster;
    c->doubts.node = c->round.nodes.node;
    c->doubts.answer = c->round.nodes.answer;
    weigh(c);
    end(c, ASSENT_OK);
}

static void on_txids(struct call *round)
{
    struct doubts_call *c = round->arg;
    struct nodes *nodes = &c->round.nodes;
    if (!round_counts(c))
        return;
    c->txids.len = 0;
    for (size_t i = 0; i < nodes->n; i++) {
        struct reader r = reader_of(blob_bytes(nodes->answer[i].body));
        struct doubt_head head;
        doubt_head_read(&r, &head);
        if (r.bad || r.rest.len % TXID_BYTES != 0)
            node_set_add(&c->unlisted, nodes->cluster->node[i].id);
        else
            writer_raw(&c->txids, r.rest.data, r.rest.len);
        c->doubts.more |= head.more;
    }
    if (c->txids.len == 0) { /* then these are the answers about each */
        on_accounts(round);
        return;
    }
    c->doubts.more |= doubt_txids_cut(&c->txids, c->query.limit);
    nodes_free_answers(nodes);
    ask(c, DOUBT_NAMED, on_accounts);
}

void doubts_start(struct engine *e, struct doubts_call *c)
{
    c->engine = e;
    if (c->query.limit == 0 || c->query.limit > DOUBTS_MAX)
        c->query.limit = DOUBTS_MAX;
    begin(c);
}

void admin_doubts_free(struct doubts *d)
{
    for (uint32_t i = 0; i < d->n; i++)
        evidence_free(&d->txn[i]);
    free(d->txn);
    if (d->cluster != NULL)
        nodes_free_answers(
            &(struct nodes){.node = d->node, .answer = d->answer, .n = (size_t)d->cluster->nodes});
    *d = (struct doubts){0};
}
