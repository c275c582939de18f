/* Every node reports its cluster map, which contains the active file. The first answer of a
 * coordinator ends the search. A participant may be cut off and have an older file, so its answer
 * is used only if no coordinator gives one soon. The handle follows later changes by itself. */
#include "clients/c/fetch.h"

#include <signal.h>
#include <stdio.h>

#include "clients/c/error.h"
#include "lib/cluster/keys.h"
#include "lib/network/transport.h"
#include "lib/protocol/doubt.h"
#include "lib/protocol/map.h"

#define TURN_MS     200u
#define GRACE_TURNS 5u /* for the coordinators, after a participant has answered */
#define WHY_BYTES   512u
#define STACK_BYTES ((size_t)1 << 20)

struct fetch {
    struct credentials credentials;
    struct cluster nodes; /* Only the nodes of the credentials, for the transport. */
    uv_loop_t loop;
    uv_timer_t timer;
    struct transport *transport;
    uint32_t turns_left;
    struct map *newest;
    char why[CREDENTIALS_NODES_MAX][WHY_BYTES]; /* Empty until an attempt has failed. */
    int refusing;                               /* The index of a node that refused us, or -1. */
};

static void on_closed(void *arg)
{
    uv_close((uv_handle_t *)&((struct fetch *)arg)->timer, NULL);
}

static void finish(struct fetch *f)
{
    uv_timer_stop(&f->timer);
    if (f->transport != NULL)
        transport_close(f->transport, 0, on_closed, f);
    f->transport = NULL;
}

static bool all_failed(const struct fetch *f, bool only_coordinators)
{
    for (int i = 0; i < f->nodes.nodes; i++)
        if (f->why[i][0] == '\0' &&
            (!only_coordinators || f->nodes.node[i].role == ROLE_COORDINATOR))
            return false;
    return true;
}

static void ask(struct fetch *f, node_id node)
{
    struct msg *m = msg_new(MSG_DOUBT_ASK, NULL);
    m->doubt_ask.request = 1;
    m->doubt_ask.body = doubt_ask_encode(&(struct doubt_ask){.topic = DOUBT_MAP});
    transport_send(f->transport, addr_node(node), m);
    msg_unref(m);
}

static void on_up(void *arg, const struct peer *peer)
{
    ask(arg, peer->node);
}

static void on_unreachable(void *arg, node_id node, enum connect_cause cause, const char *why)
{
    struct fetch *f = arg;
    const int i = (int)(cluster_node(&f->nodes, node) - f->nodes.node);
    snprintf(f->why[i], WHY_BYTES, "%s", why);
    if (connect_was_refused(cause))
        f->refusing = i;
    else if (f->refusing == i)
        f->refusing = -1;
}

static void on_down(void *arg, const struct peer *peer, const char *why)
{
    on_unreachable(arg, peer->node, CONNECT_OTHER, why);
}

static void on_message(void *arg, const struct peer *peer, struct msg *m)
{
    struct fetch *f = arg;
    struct doubt_head head;
    if (m->type != MSG_DOUBTS)
        return;
    struct map *map = doubt_map_decode(blob_bytes(m->doubts.body), &head);
    if (map == NULL || map->text == NULL) {
        snprintf(f->why[cluster_node(&f->nodes, peer->node) - f->nodes.node], WHY_BYTES,
                 "it does not have the active cluster file yet");
        map_free(map);
        return;
    }
    if (f->newest == NULL || map->number > f->newest->number) {
        map_free(f->newest);
        f->newest = map;
    } else {
        map_free(map);
    }
    if (f->turns_left > GRACE_TURNS)
        f->turns_left = GRACE_TURNS;
    if (peer->role == ROLE_COORDINATOR || all_failed(f, true))
        finish(f);
}

static void on_turn(uv_timer_t *timer)
{
    struct fetch *f = timer->data;
    if (f->refusing >= 0 && f->newest == NULL && all_failed(f, false))
        f->turns_left = 1;
    if (--f->turns_left == 0 || (f->newest != NULL && all_failed(f, true))) {
        finish(f);
        return;
    }
    for (int i = 0; i < f->nodes.nodes; i++)
        if (f->why[i][0] != '\0' && transport_peer(f->transport, f->nodes.node[i].id) != NULL)
            ask(f, f->nodes.node[i].id);
}

static void run(void *arg)
{
    struct fetch *f = arg;
    /* The nodes compare the coordinator set only with that of a client's own cluster file. */
    struct transport_config config = {.cluster = &f->nodes,
                                      .keys = f->credentials.keys,
                                      .self = {.role = ROLE_CLIENT,
                                               .epoch = f->nodes.epoch,
                                               .protocol = PROTOCOL_NUMBER,
                                               .file_came_with_map = true}};
    memcpy(config.self.name, f->credentials.client, sizeof config.self.name);
    const struct transport_handlers handlers = {f,          on_up,          on_down,
                                                on_message, on_unreachable, NULL};
    f->transport = transport_new(&f->loop, &config, &handlers);
    keypair_wipe(&config.keys);
    uv_timer_init(&f->loop, &f->timer);
    f->timer.data = f;
    uv_timer_start(&f->timer, on_turn, TURN_MS, TURN_MS);
    for (int i = 0; i < f->nodes.nodes; i++)
        transport_dial(f->transport, f->nodes.node[i].id);
    uv_run(&f->loop, UV_RUN_DEFAULT);
}

/* The transport needs SIGPIPE blocked, and the caller's signal mask is not ours to change. */
static int run_on_thread(struct fetch *f)
{
    sigset_t all, before;
    uv_thread_t thread;
    int failed = uv_loop_init(&f->loop);
    if (failed != 0)
        return failed;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const uv_thread_options_t stack = {UV_THREAD_HAS_STACK_SIZE, STACK_BYTES};
    failed = uv_thread_create_ex(&thread, &stack, run, f);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failed == 0)
        uv_thread_join(&thread);
    uv_loop_close(&f->loop);
    return failed;
}

static assent_status explain(const struct fetch *f, const char *source)
{
    const int i = f->refusing >= 0 ? f->refusing : 0;
    const struct cluster_node *node = &f->nodes.node[i];
    if (f->refusing >= 0)
        return error_set(ASSENT_KEY_FILE,
                         "%s: node %s does not accept these credentials of client %s, probably "
                         "because the client was removed or its key was rotated: ask an "
                         "administrator for new credentials (%s)",
                         source, node->name, f->credentials.client, f->why[i]);
    return error_set(ASSENT_UNREACHABLE,
                     "%s: none of the %d nodes in these credentials answers (%s at %s port %u: "
                     "%s): start the cluster. If all of those nodes have been replaced, copy "
                     "cluster.yaml from a current node's data directory, and run 'assent client "
                     "refresh --cluster cluster.yaml --key-file CREDENTIALS'",
                     source, f->nodes.nodes, node->name, node->host, node->port,
                     f->why[i][0] != '\0' ? f->why[i] : "no answer");
}

assent_status fetch_cluster_file(const struct credentials *c, const char *source,
                                 uint32_t timeout_ms, struct blob **text)
{
    struct fetch *f = xcalloc(1, sizeof *f);
    f->credentials = *c;
    f->nodes = (struct cluster){.epoch = c->epoch, .nodes = c->nodes, .node = f->credentials.node};
    memcpy(f->nodes.id, c->cluster_id, sizeof f->nodes.id);
    f->turns_left = timeout_ms / TURN_MS + 1;
    f->refusing = -1;
    assent_status status = ASSENT_OK;
    const int failed = run_on_thread(f);
    if (failed != 0)
        status = error_set(ASSENT_SYSTEM, "%s: cannot start a thread to fetch the cluster file: %s",
                           source, uv_strerror(failed));
    else if (f->newest == NULL)
        status = explain(f, source);
    else
        *text = blob_ref(f->newest->text);
    map_free(f->newest);
    keypair_wipe(&f->credentials.keys);
    free(f);
    return status;
}
