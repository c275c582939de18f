/* The calls of admin.h that run on the program's own loop. */
#include "clients/c/admin.h"

#include <stdlib.h>

#include "clients/c/handle.h"
#include "clients/c/request/doubts.h"

struct nodes_uv {
    struct nodes_call call;
    void (*done)(struct node_answers answers, void *arg);
    void *arg;
};

struct doubts_uv {
    struct doubts_call call;
    void (*done)(struct doubts doubts, void *arg);
    void *arg;
};

enum admin_link admin_link_uv(const assent *db, node_id node)
{
    const struct roster_node *peer = &engine_roster(db->engine)->node[node];
    if (!peer->up)
        return ADMIN_LINK_DOWN;
    return peer->silent ? ADMIN_LINK_SILENT : ADMIN_LINK_HEARD;
}

const char *admin_revoked_uv(const assent *db)
{
    return engine_revoked(db->engine);
}

static void on_nodes(struct call *call)
{
    struct nodes_uv *u = call->arg;
    u->done(nodes_take_answers(&u->call.nodes), u->arg);
    free(u);
}

void admin_ask_uv(assent *db, const struct nodes_question *question, uint32_t timeout_ms,
                  void (*done)(struct node_answers answers, void *arg), void *arg)
{
    struct nodes_uv *u = xcalloc(1, sizeof *u);
    u->call.call.finished = on_nodes;
    u->call.call.arg = u;
    u->done = done;
    u->arg = arg;
    engine_start_question(db->engine, &u->call, question, handle_deadline_us(db, timeout_ms));
}

void admin_nodes_uv(assent *db, uint32_t timeout_ms,
                    void (*done)(struct node_answers answers, void *arg), void *arg)
{
    admin_ask_uv(db, NULL, timeout_ms, done, arg);
}

void admin_map_uv(assent *db, uint32_t timeout_ms,
                  void (*done)(struct node_answers answers, void *arg), void *arg)
{
    admin_ask_uv(db, &(struct nodes_question){.type = MSG_STATUS}, timeout_ms, done, arg);
}

static void on_doubts(struct call *call)
{
    struct doubts_uv *u = call->arg;
    u->done(u->call.doubts, u->arg);
    free(u);
}

void admin_doubts_uv(assent *db, const struct doubts_query *query,
                     void (*done)(struct doubts doubts, void *arg), void *arg)
{
    struct doubts_uv *u = xcalloc(1, sizeof *u);
    u->call.call.finished = on_doubts;
    u->call.call.arg = u;
    u->call.query = *query;
    u->done = done;
    u->arg = arg;
    doubts_start(db->engine, &u->call);
}

struct history_uv {
    struct order_call call;
    void (*done)(uint32_t number, struct bytes history, void *arg);
    void *arg;
};

static void on_history(struct call *call)
{
    struct history_uv *u = call->arg;
    const struct order *order = &u->call.order;
    u->done(call->status == ASSENT_OK ? order->number : 0, blob_bytes(order->history), u->arg);
    blob_unref(order->history);
    free(u);
}

void admin_history_uv(assent *db, uint32_t timeout_ms,
                      void (*done)(uint32_t number, struct bytes history, void *arg), void *arg)
{
    struct history_uv *u = xcalloc(1, sizeof *u);
    u->call.call.finished = on_history;
    u->call.call.arg = u;
    u->done = done;
    u->arg = arg;
    engine_start_order(db->engine, &u->call,
                       &(struct order_config){.deadline_us = handle_deadline_us(db, timeout_ms),
                                              .complete = true});
}
