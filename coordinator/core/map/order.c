/* Orders: somebody gives a cluster file that shall be in force (docs/internals/reconfiguration.md,
 * "Online changes"). The coordinator who is asked has the map decided that begins the change; the
 * states of replicas then follow by themselves, as after a loss.
 *
 * One order at a time. It is made a map anew whenever another map comes first, and is given up when
 * that one brought a cluster file, too: who ordered compared with the file before.
 *
 * A restore orders a map that changes nothing, and whose history records what it discards. */
#include "coordinator/core/txn.h"
#include "lib/base/mutant.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/protocol/map_history.h"

/* Nodes that one sentence names: with the longest names they fit a detail. */
#define NODES_NAMED   8
#define CONNECTING_US 3000000u
#define NAMES_BYTES   (NODES_NAMED * (NAME_BYTES_MAX + 5) + 24)

void order_answer(struct coordinator *c, struct addr to, uint64_t request, assent_status status,
                  const char *why)
{
    struct msg *m = msg_new(MSG_MAP_ORDERED, NULL);
    maps_tell_client(c, to);
    m->map_ordered.request = request;
    m->map_ordered.status = status;
    m->map_ordered.number = c->maps.map->number;
    m->map_ordered.detail = why == NULL ? NULL : blob_new(bytes_of_text(why));
    effect_send(c->effects, to, m);
}

static bool records_loss(const struct map *m)
{
    struct reader r = reader_of(blob_bytes(m->history));
    struct map_change last = {0};
    while (map_history_next(&r, &last))
        ;
    return map_change_is_loss(&last);
}

/* A map that this coordinator has only accepted may already be in force elsewhere. */
static void tell_history(struct coordinator *c, struct addr to, uint64_t request)
{
    if (!MUTANT(ID_ACCEPTED_LOSS_HIDDEN) && c->maps.accepted != NULL &&
        records_loss(c->maps.accepted)) {
        order_answer(c, to, request, ASSENT_STOPPING, NULL);
        return;
    }
    struct msg *m = msg_new(MSG_MAP_ORDERED, NULL);
    maps_tell_client(c, to);
    m->map_ordered.request = request;
    m->map_ordered.number = c->maps.map->number;
    m->map_ordered.history = blob_ref(c->maps.map->history);
    effect_send(c->effects, to, m);
}

static void finish(struct coordinator *c, assent_status status, const char *why)
{
    struct order *o = &c->maps.order;
    order_answer(c, o->from, o->request, status, why);
    order_forget(c);
}

void order_forget(struct coordinator *c)
{
    blob_unref(c->maps.order.text);
    c->maps.order = (struct order){0};
}

static bool in_force(const struct map *m, const struct blob *text)
{
    return m->text != NULL && bytes_equal(blob_bytes(m->text), blob_bytes(text));
}

struct bytes order_restore(const struct coordinator *c, const struct map *m)
{
    const struct bytes text = blob_bytes(c->maps.order.text);
    return m->cause == MAP_AGAIN && map_text_is_loss(text) ? text : bytes_of(NULL, 0);
}

static bool records_restore(const struct coordinator *c)
{
    const struct bytes lines = order_restore(c, c->maps.map);
    struct reader r = reader_of(blob_bytes(c->maps.map->history));
    struct map_change last = {0};
    while (lines.len > 0 && map_history_next(&r, &last))
        ;
    return last.text.len > 0 &&
           memmem(last.text.data, last.text.len, lines.data, lines.len) != NULL;
}

static void refuse_other(struct coordinator *c, struct addr to, uint64_t request)
{
    char why[DETAIL_BYTES_MAX];
    snprintf(why, sizeof why,
             "map %u brought another cluster file, applied by %s: compare your file with the "
             "active one, and apply it again",
             c->maps.map->described, c->maps.map->by.text);
    order_answer(c, to, request, ASSENT_MAP_CHANGED, why);
}

/* "c2, p1 and p3"; false: there are none in the cluster file. */
static bool say_names(const struct coordinator *c, const struct node_set *nodes, char *out,
                      size_t out_size)
{
    const struct coordinator_files *files = c->config.files;
    const char *name[NODES_NAMED];
    int n = 0;
    size_t len = 0;
    for (node_id node = 1; files != NULL && node <= NODES_MAX; node++) {
        const char *found = node_set_has(nodes, node) ? files->name(files->arg, node) : NULL;
        if (found != NULL && n++ < NODES_NAMED)
            name[n - 1] = found;
    }
    int named = n < NODES_NAMED ? n : NODES_NAMED;
    for (int i = 0; i < named; i++)
        len += (size_t)snprintf(out + len, out_size - len, "%s%s",
                                i == 0       ? ""
                                : i == n - 1 ? " and "
                                             : ", ",
                                name[i]);
    if (n > named)
        snprintf(out + len, out_size - len, " and %d more", n - named);
    return n > 0;
}

bool order_is_unready(const struct coordinator *c, char *why, size_t why_size)
{
    const struct node_set missing = coordinator_unleased(c);
    char names[NAMES_BYTES];
    if (!say_names(c, &missing, names, sizeof names))
        return false;
    snprintf(why, why_size,
             "start or upgrade %s first: the cluster can change only after every participant has "
             "asked for a lease",
             names);
    return true;
}

/* Whether the participants of a new cluster may still be connecting, so the client should retry. */
static bool is_connecting(const struct coordinator *c)
{
    const struct node_set unleased = coordinator_unleased(c);
    return !node_set_empty(&unleased) && c->now_us - c->maps.started_us < CONNECTING_US;
}

void order_message(struct coordinator *c, const struct event *e)
{
    const struct msg_map_order *m = &e->msg->map_order;
    char why[DETAIL_BYTES_MAX];
    struct order *o = &c->maps.order;
    const struct map *map = c->maps.map;
    if (m->text == NULL) {
        tell_history(c, e->from, m->request);
    } else if (in_force(map, m->text)) { /* the answer was lost, and it is asked again */
        order_answer(c, e->from, m->request, ASSENT_OK, NULL);
    } else if (order_is_unready(c, why, sizeof why)) {
        order_answer(c, e->from, m->request, is_connecting(c) ? ASSENT_STOPPING : ASSENT_CONFIG,
                     why);
    } else if (m->described > map->number) { /* This coordinator is behind: ask another one. */
        order_answer(c, e->from, m->request, ASSENT_STOPPING, NULL);
    } else if (m->described != map->described) {
        refuse_other(c, e->from, m->request);
    } else if (o->text != NULL && !bytes_equal(blob_bytes(o->text), blob_bytes(m->text))) {
        order_answer(c, e->from, m->request, ASSENT_MAP_CHANGED,
                     "somebody else is applying a change: review it with 'assent map', and apply "
                     "your file again");
    } else {
        order_forget(c);
        *o = (struct order){.from = e->from,
                            .request = m->request,
                            .by = *e->client,
                            .text = blob_ref(m->text),
                            .until_us = c->now_us + m->timeout_ms * UINT64_C(1000)};
        drive_tick(c);
    }
}

void coordinator_deny_order(struct coordinator *c, const struct event *e, const char *why,
                            struct effects *effects)
{
    const struct msg_map_order *order = e->msg->type == MSG_MAP_ORDER ? &e->msg->map_order : NULL;
    const uint64_t request = order != NULL ? order->request : e->msg->failover.request;
    c->effects = effects;
    if (!c->member || (order != NULL && order->described > c->maps.map->number))
        order_answer(c, e->from, request, ASSENT_STOPPING, NULL);
    else if (order != NULL && in_force(c->maps.map, order->text))
        order_answer(c, e->from, request, ASSENT_OK, NULL);
    else
        order_answer(c, e->from, request, ASSENT_DENIED, why);
    c->effects = NULL;
}

/* A merged replica counts as copied when its newer part was, which would hide that the older part
 * comes from a restored disk. */
static bool hides_rollback(const struct coordinator *c, const struct map *m, char *why,
                           size_t why_size)
{
    struct node_set restored = {0};
    char names[NAMES_BYTES];
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (node_set_has(&m->mixing, node) && c->rollbacks.of[node].stage != ROLLBACK_OVER)
            node_set_add(&restored, node);
    if (!say_names(c, &restored, names, sizeof names))
        return false;
    snprintf(why, why_size,
             "cannot merge prefixes until the restored disk of %s is repaired; see 'assent status'",
             names);
    return true;
}

/* Whether such a node has not reported since its newer copy, so its rollback may be unknown. */
static bool awaits_report(const struct coordinator *c, const struct map *m)
{
    const uint32_t needed =
        m->mixing_since < c->maps.map->number ? m->mixing_since : c->maps.map->number;
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (node_set_has(&m->mixing, node) && c->rollbacks.intact_map[node] < needed)
            return true;
    return false;
}

struct map *order_activate(struct coordinator *c, const struct client_name *by, struct blob *text,
                           assent_status *status, char *why)
{
    const struct coordinator_files *files = c->config.files;
    const struct map *now = c->maps.map;
    struct map *m = files->plan(files->arg, now, blob_bytes(text), status, why, DETAIL_BYTES_MAX);
    if (m == NULL)
        return NULL;
    const bool refused = hides_rollback(c, m, why, DETAIL_BYTES_MAX);
    *status = refused ? ASSENT_CONFIG : ASSENT_OK;
    if (refused || awaits_report(c, m)) {
        map_free(m);
        return NULL;
    }
    memcpy(m->closed_at, now->closed_at, sizeof m->closed_at);
    m->cause = MAP_ORDERED;
    m->text = blob_ref(text);
    m->described = now->number + 1;
    m->by = by != NULL ? *by : now->by;
    return m;
}

struct map *order_plan(struct coordinator *c)
{
    struct order *o = &c->maps.order;
    const struct map *now = c->maps.map;
    char why[DETAIL_BYTES_MAX] = "";
    assent_status status = ASSENT_INVALID;
    if (o->text == NULL)
        return NULL;
    if (c->now_us >= o->until_us) {
        finish(c, ASSENT_PENDING,
               "the new map was not decided in time, but it may still become active: check with "
               "'assent map'");
        return NULL;
    }
    if (map_text_is_loss(blob_bytes(o->text))) {
        struct map *same = map_copy(now);
        same->cause = MAP_AGAIN;
        return same;
    }
    struct map *m = order_activate(c, &o->by, o->text, &status, why);
    if (status != ASSENT_OK)
        finish(c, status, why);
    return m;
}

void order_held_up(struct coordinator *c, const struct txid *txid)
{
    char why[DETAIL_BYTES_MAX], text[TXID_TEXT_BYTES];
    if (c->maps.order.text == NULL)
        return;
    snprintf(why, sizeof why,
             "only the current coordinators can decide transaction %s, which is older than the "
             "retention time: apply the file again when all nodes are connected, or after 'assent "
             "force' if 'assent indoubt' recommends it",
             txid_text(txid, text));
    finish(c, ASSENT_MAP_CHANGED, why);
}

void order_map_came(struct coordinator *c)
{
    struct order *o = &c->maps.order;
    if (o->text == NULL)
        return;
    if (in_force(c->maps.map, o->text) || records_restore(c)) {
        finish(c, ASSENT_OK, NULL);
    } else if (c->maps.map->described == c->maps.map->number) {
        refuse_other(c, o->from, o->request);
        order_forget(c);
    }
}
