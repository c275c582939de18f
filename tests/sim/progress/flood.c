#include "tests/sim/progress/flood.h"

#include "tests/sim/config.h"

#define SECOND_US   UINT64_C(1000000)
#define TIMEOUT_US  (5 * SECOND_US)
#define INTERVAL_US 5000u
#define CAPACITY    55u /* A flow gets six places, and a commit takes a round trip of 105 ms. */

struct flood {
    struct client *client;
    uint32_t sent, committed, early, late;
};

static void on_ended(struct call *call)
{
    struct flood *f = call->arg;
    const assent_status status = call->pursuit.status;
    const uint64_t took_us = f->client->sim->now_us + TIMEOUT_US - call->pursuit.config.deadline_us;
    if (status == ASSENT_OK)
        f->committed++;
    else if (assent_maybe_committed(status))
        sim_fail(f->client->sim, "overload", "a write ended with %s", assent_status_name(status));
    else
        ++*(took_us < TIMEOUT_US / 10 ? &f->early : &f->late);
    assent_txn_free(call->txn);
}

static void offer(struct flood *f, uint32_t seconds, uint32_t percent, const char *when)
{
    struct sim *sim = f->client->sim;
    f->committed = f->early = f->late = 0;
    for (uint64_t i = 0; i < seconds * SECOND_US / INTERVAL_US && !sim->failed; i++) {
        char key[32];
        assent_txn *t = txn_new(NULL, client_view(f->client));
        assent_put(t, key, (size_t)snprintf(key, sizeof key, FLOOD_PREFIX "%u", f->sent++), "v", 1);
        client_commit(f->client, t, TIMEOUT_US, on_ended, f);
        sim_run_for(sim, INTERVAL_US);
    }
    if (100 * f->committed < percent * CAPACITY * seconds || (when != NULL && f->late >= f->early))
        sim_fail(
            sim, "overload", "%s, %u writes committed in %u s, and %u of %u refusals were late",
            when == NULL ? "at first" : when, f->committed, seconds, f->late, f->late + f->early);
}

static void on_ordered(struct call *call)
{
    if (call->order.status != ASSENT_OK)
        sim_fail(call->client->sim, "overload", "the move ended with %s",
                 assent_status_name(call->order.status));
}

static ptrdiff_t index_of_prefix(const struct cluster *cluster)
{
    return cluster_place(cluster, bytes_of_text(FLOOD_PREFIX)) - cluster->placement;
}

static void order_move(struct client *client, node_id to)
{
    const struct view *view = client_view(client);
    struct draft *d = draft_of(view->cluster);
    d->placement[index_of_prefix(view->cluster)].replica[0] = to;
    client_order(client, draft_text(d), view, TIMEOUT_US, on_ordered, NULL);
}

static bool has_moved(const struct view *view, node_id to)
{
    const struct map_placement *p = &view->map->placement[index_of_prefix(view->cluster)];
    for (const struct map_replica *r = p->replica; r < p->replica + p->replicas; r++)
        if ((r->state == REPLICA_FULL) != (r->node == to))
            return false;
    return true;
}

void flood_run(struct client *client, node_id to)
{
    struct flood f = {.client = client};
    offer(&f, 4, 80, NULL);
    offer(&f, 3, 80, "before the move");
    if (client_view(client)->map->number != 1)
        sim_fail(client->sim, "overload", "load alone has changed the map");
    order_move(client, to);
    offer(&f, 10, 70, "during the move");
    if (!has_moved(client_view(client), to))
        sim_fail(client->sim, "overload", "the move does not end under load");
    offer(&f, 3, 80, "after the move");
    sim_run_for(client->sim, TIMEOUT_US + 1);
}
