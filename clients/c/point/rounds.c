#include "clients/c/point/rounds.h"

#include <stdio.h>

#include "clients/c/token.h"
#include "lib/wire/ops_codec.h"
#include "clients/c/place.h"

struct question {
    struct read_call read;
    assent_point *point;
    size_t member;
};

static const char *name_of(const assent_point *point, size_t member)
{
    return cluster_database_name(point->node[member]);
}

/* The participant has sessions only on the server that it uses. Any user can see their names. */
static char *check_of(const struct cluster *c, const struct cluster_node *node)
{
    const struct sql_name prefix = sql_name_of(c->id, node->id, NULL);
    struct writer w = {0};
    if (node->database.dialect == SQL_POSTGRESQL) {
        writer_format(&w,
                      "SELECT 1 FROM pg_stat_activity WHERE datname = "
                      "current_database() AND starts_with(application_name, '%s') LIMIT 1",
                      prefix.text);
    } else {
        writer_format(&w, "SELECT 1 FROM DUAL WHERE COALESCE(");
        for (uint32_t slot = 0; slot < node->database.connections + SQL_CONNECTIONS_SPARE; slot++)
            writer_format(&w, "IS_USED_LOCK('%s%u'), ", prefix.text, slot);
        writer_format(&w, "0) > 0");
    }
    writer_u8(&w, 0);
    return (char *)w.data;
}

void point_set_member(assent_point *point, size_t member, const struct cluster_node *node)
{
    if (point->node[member] == node)
        return;
    free(point->check[member]);
    point->check[member] = check_of(point->view->cluster, node);
    point->node[member] = node;
    point->requester.member[member].node = node->id;
}

static void finish(assent_point *point)
{
    const struct requester *r = &point->requester;
    struct call *call = &point->call;
    call->status = r->step != 0 ? ASSENT_CLOSED : r->status;
    *call->why = '\0';
    if (call->status == ASSENT_CLOSED) {
        snprintf(call->why, sizeof call->why, "the handle was closed");
    } else if (call->status != ASSENT_OK) {
        snprintf(call->why, sizeof call->why, "database %s prevents a consistent point: %s",
                 name_of(point, r->culprit), r->why);
    } else if (r->ending) {
        token_raise(&point->db->heard, r->ts);
        token_raise(&point->db->clock.issued, r->ts);
    }
    call->finished(call);
}

static void round_ends(assent_point *point)
{
    requester_advance(&point->requester, engine_time_us(point->db->engine), assent_now(point->db));
    rounds_start(point);
}

static void answered(struct call *call)
{
    struct question *q = call->arg;
    assent_point *point = q->point;
    struct read *read = &q->read.read;
    struct results results = {0};
    const bool has_value = read->results != NULL &&
                           results_decode(read->results, &results) == ASSENT_OK && results.n == 1;
    const struct cluster_node *owner =
        cluster_node(handle_view(point->db)->cluster, read->answered);
    if (point->requester.step == POINT_HOLD && owner != NULL)
        point_set_member(point, q->member, owner);
    requester_reply(&point->requester, q->member, call->status,
                    has_value ? results.result->value : bytes_of(NULL, 0),
                    *read->detail != '\0' ? read->detail : call->why);
    results_free(&results);
    blob_unref(read->config.ops);
    read_free(read);
    free(q);
    if (--point->awaited == 0)
        round_ends(point);
}

static void ask(assent_point *point, size_t member, const struct point_request *request)
{
    struct engine *e = point->db->engine;
    struct read_config read = {.deadline_us =
                                   requester_patience_us(&point->requester, engine_time_us(e)),
                               .replicas = 1,
                               .replica = {point->requester.member[member].node},
                               .level = READ_EVENTUAL};
    struct writer value = {0};
    snprintf(read.where, sizeof read.where, "%s", name_of(point, member));
    const struct sql_key key = sql_key_of(read.where);
    point_request_write(&value, request);
    read.ops = ops_encode(&(struct op){.kind = OP_POINT,
                                       .key = bytes_of_text(key.text),
                                       .value = writer_view(&value)},
                          1);
    writer_free(&value);
    place_again(engine_view(e), &read);
    struct question *q = xcalloc(1, sizeof *q);
    q->point = point;
    q->member = member;
    q->read.call.finished = answered;
    q->read.call.arg = q;
    point->awaited++;
    engine_start_read(e, &q->read, &read);
}

static void round_begins(struct call *pause)
{
    assent_point *point = pause->arg;
    struct point_request request;
    if (engine_is_closing(point->db->engine)) {
        finish(point);
        return;
    }
    for (size_t i = 0; i < point->requester.n; i++)
        if (requester_request(&point->requester, i, &request))
            ask(point, i, &request);
    if (point->awaited == 0)
        round_ends(point);
}

void rounds_start(assent_point *point)
{
    struct engine *e = point->db->engine;
    point->pause.finished = round_begins;
    point->pause.arg = point;
    if (point->requester.step == 0 || engine_is_closing(e))
        finish(point);
    else if (point->requester.round_us > engine_time_us(e))
        engine_start_pause(e, &point->pause, point->requester.round_us);
    else
        engine_start_nothing(e, &point->pause);
}
