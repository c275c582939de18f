/* The donor of a new master: reads one piece of the base for each question of base.c there. It
 * waits for nothing, as the piece says which writes are in it. */
#include "participant/core/replication/base_give.h"

#include "participant/core/participant.h"

static void answer(struct participant *p, node_id to, uint64_t request, struct blob *piece)
{
    struct msg *m = msg_new(MSG_BASE, NULL);
    m->base = (struct msg_base){request, blob_ref(piece)};
    participant_send(p, to, m);
}

static bool may_give(const struct participant *p, node_id to, const struct msg_base_ask *ask)
{
    if (ask->map != p->map->number || ask->placement >= p->map->placements || ask->keys == 0 ||
        !merge_has_masters(p, ask->placement))
        return false;
    const struct map_replica *own = map_replica(p->map, ask->placement, p->config.self);
    return own != NULL && own->state == REPLICA_FULL &&
           participant_distrusts(p, own, false) == NULL &&
           map_replica(p->map, ask->placement, to) != NULL;
}

void base_ask_message(struct participant *p, const struct event *e)
{
    const struct msg_base_ask *ask = &e->msg->base_ask;
    struct master *m = merge_master(p, e->from.node);
    if (m == NULL || !may_give(p, e->from.node, ask)) {
        answer(p, e->from.node, ask->request, NULL);
        return;
    }
    const struct read_point point = {.level = READ_EVENTUAL, .at = READ_NEWEST, .base = ask->keys};
    m->base_question = ask->request;
    m->base_token = ++p->read_token;
    effect_read(p->effects, m->base_token, &point,
                p->resource->part(p->resource->arg, ask->placement, blob_bytes(ask->key)));
}

void base_read_done(struct participant *p, const struct event_read_done *d)
{
    struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link) {
        if (m->base_token != d->token)
            continue;
        m->base_token = 0;
        answer(p, m->node, m->base_question, d->status == ASSENT_OK ? d->results : NULL);
    }
}
