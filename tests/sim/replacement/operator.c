/* The faults of a run, and an operator who replaces what is lost. */
#include "tests/sim/replacement/world.h"

#define ORDER_US 400000u

static void start(struct world *w, const struct action *a)
{
    struct node *n = &w->node[a->from];
    if (n->incarnation == a->number) /* Otherwise it has lost its disk since. */
        node_start(n);
}

void operator_restart(struct world *w, struct node *n, uint64_t after_us)
{
    if (!n->running || n->paused)
        return;
    w->restarted |= is_coordinator(n->id);
    node_stop(n);
    sim_after(w, after_us, (struct action){.run = start, .from = n->id, .number = n->incarnation});
}

void operator_disturb(struct world *w, const struct action *a)
{
    (void)a;
    if (below(w, 2) == 0)
        operator_restart(w, &w->node[1 + below(w, FIRST_OWNER + 2)], below(w, 2 * SECOND_US));
    else
        net_cut(w, (node_id)(1 + below(w, COORDINATORS)), (node_id)(1 + below(w, FIRST_OWNER + 2)),
                below(w, 3 * SECOND_US));
}

static void restart_coordinators(struct world *w, const struct action *a)
{
    (void)a;
    for (node_id id = 1; id <= COORDINATORS; id++)
        operator_restart(w, &w->node[id], below(w, SECOND_US));
}

void operator_destroy(struct node *n)
{
    node_erase(n);
    n->incarnation += 100;
}

/* The owner is paused, or dies with its disk. Coordinator a.from, if any, is lost too. */
static void lose(struct world *w, const struct action *a)
{
    struct node *owner = &w->node[w->wanted.seat[0]];
    if (owner->running && (w->owner_returns || below(w, 6) == 0))
        owner->paused = true;
    else if (owner->running)
        node_erase(owner);
    else
        operator_destroy(owner);
    if (a->from != 0)
        operator_destroy(&w->node[a->from]);
}

void operator_resume(struct world *w, const struct action *a)
{
    w->node[a->from].paused = false;
}

/* A failover of the ledger brings commits back as prepared, and an application reuses a name. */
void operator_meddle(struct world *w, node_id lost)
{
    const bool fails_over = below(w, 4) == 0;
    for (struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++) {
        struct share *s = &t->ledger;
        if (s->node != lost || s->state != COMMITTED || w->node[lost].running)
            continue;
        s->returned = fails_over && below(w, 3) == 0;
        s->reused =
            !s->returned && t->is_branch && !w->standbys && w->ids == NULL && below(w, 40) == 0;
        s->number = s->reused ? ++w->numbers : s->number;
        s->state = s->returned || s->reused ? PREPARED : COMMITTED;
    }
}

void operator_order(struct world *w, const struct action *a)
{
    struct node *n = &w->node[1 + below(w, COORDINATORS)];
    int lacking = 0;
    for (node_id id = 1; id <= COORDINATORS; id++)
        lacking += memcmp(&w->node[id].file, &w->wanted, sizeof w->wanted) != 0;
    if (n->running && memcmp(&n->file, &w->wanted, sizeof w->wanted) != 0) {
        struct msg *m = msg_new(MSG_MAP_ORDER, NULL);
        m->map_order =
            (struct msg_map_order){.described = coordinator_map(n->coordinator)->described,
                                   .timeout_ms = 3000,
                                   .text = blob_new(bytes_of(&w->wanted, sizeof w->wanted))};
        net_request(n, m);
    }
    if (lacking > 0)
        sim_after(w, ORDER_US, *a);
}

void operator_join(struct world *w, struct node *n)
{
    n->first_file = w->wanted;
    n->generation = is_coordinator(n->id) ? w->wanted.generation[n->id] : 0;
    node_start(n);
}

static void replace_coordinator(struct world *w, const struct action *a)
{
    w->wanted.generation[a->from]++;
    operator_join(w, &w->node[a->from]);
    sim_after(w, 0, (struct action){.run = operator_order});
}

static void replace_owner(struct world *w, const struct action *a)
{
    const node_id lost = w->wanted.seat[0]++;
    if (w->loses_commits && !w->node[lost].running)
        server_lose_commits(w, a);
    operator_meddle(w, lost);
    operator_join(w, &w->node[w->wanted.seat[0]]);
    /* The old owner may commit again between the successor's start and its own removal. */
    const bool returns = w->node[lost].paused && w->owner_returns;
    const uint64_t order_us = returns ? 6 * SECOND_US + below(w, SECOND_US) : 0;
    sim_after(w, order_us, (struct action){.run = operator_order});
    sim_after(w, returns ? 0 : below(w, 4 * SECOND_US),
              (struct action){.run = operator_resume, .from = lost});
    for (int i = 0; returns && i < 4; i++)
        sim_after(w, order_us - below(w, 8000), (struct action){.run = load_begin});
    sim_after(w, order_us,
              (struct action){.run = points_probe, .from = w->wanted.seat[0], .number = 100});
}

void operator_burst(struct world *w, uint64_t from_us, uint64_t for_us, int transfers)
{
    for (int i = 0; i < transfers; i++)
        sim_after(w, from_us + below(w, for_us), (struct action){.run = load_begin});
}

/* A lost coordinator is replaced before the owner, together with it, or never. */
static uint64_t plan_loss(struct world *w, uint64_t at_us, bool first)
{
    const node_id coordinator = first && below(w, 2) == 0 ? (node_id)(1 + below(w, 3)) : 0;
    const bool slow = below(w, 4) == 0;
    const uint64_t gap_us =
        slow ? RETENTION_MS * UINT64_C(1600) : SECOND_US + below(w, 2 * SECOND_US);
    operator_burst(w, at_us - SECOND_US, SECOND_US, 6);
    operator_burst(w, at_us - 15000, 15000, 6);
    sim_after(w, at_us, (struct action){.run = lose, .from = coordinator});
    if (coordinator != 0 && below(w, 3) != 0)
        sim_after(w, at_us + (below(w, 2) == 0 ? gap_us : below(w, gap_us)),
                  (struct action){.run = replace_coordinator, .from = coordinator});
    const bool restarts = slow && below(w, 2) == 0;
    w->restarts_all |= restarts;
    w->loses_coordinator |= coordinator != 0;
    if (restarts)
        sim_after(w, at_us + gap_us - below(w, below(w, 2) == 0 ? gap_us : 2 * SECOND_US),
                  (struct action){.run = restart_coordinators});
    w->outlasted |= slow;
    sim_after(w, at_us + gap_us, (struct action){.run = replace_owner});
    operator_burst(w, at_us + gap_us, SECOND_US, 6);
    return at_us + gap_us;
}

uint64_t operator_plan(struct world *w)
{
    w->owner_returns = below(w, 8) == 0;
    uint64_t at_us = plan_loss(w, 3 * SECOND_US + below(w, SECOND_US), true);
    if (below(w, 3) == 0) /* The successor is lost too, perhaps before it has finished. */
        at_us = plan_loss(w, at_us + SECOND_US / 4 + below(w, 2 * SECOND_US), false);
    at_us += 2 * SECOND_US;
    for (uint64_t i = below(w, 8); i > 0; i--)
        sim_after(w, SECOND_US + below(w, at_us - SECOND_US),
                  (struct action){.run = operator_disturb});
    return at_us;
}
