/* The faults of a run in which the ledger has two standbys. */
#include "tests/sim/replacement/world.h"

#define STOP_CHECK_US 20000u

enum blow { BLOW_CRASH, BLOW_PAUSE, BLOW_STOP, BLOW_ISOLATE, BLOW_NO_SERVER, BLOW_DESTROY, BLOWS };

static bool says(const struct node *n, const char *line)
{
    struct writer text = {0};
    if (!n->running)
        return false;
    adapter_status(n->adapter, &text);
    const bool found = memmem(text.data, text.len, line, strlen(line)) != NULL;
    writer_free(&text);
    return found;
}

static struct node *present_owner(struct world *w)
{
    const struct node *newest = NULL;
    for (const struct node *n = &w->node[1]; is_coordinator(n->id); n++)
        if (n->running && (newest == NULL || coordinator_map(n->coordinator)->number >
                                                 coordinator_map(newest->coordinator)->number))
            newest = n;
    return &w->node[newest == NULL ? w->wanted.seat[0] : coordinator_owner(newest)];
}

static void fill_seat(struct world *w, const struct action *a)
{
    w->wanted.seat[a->number] = (uint8_t)++w->last_node;
    operator_join(w, &w->node[w->last_node]);
    sim_after(w, 0, (struct action){.run = operator_order});
}

static void upgrade(struct world *w, const struct action *a)
{
    (void)a;
    operator_restart(w, &w->node[FIRST_OWNER], 1);
    w->upgraded_ms = wall_ms(w);
}

static void await_handover(struct world *w, const struct action *a)
{
    if (adapter_has_handed_over(a->node->adapter))
        operator_restart(w, a->node, below(w, 2 * SECOND_US));
    else
        sim_after(w, STOP_CHECK_US, *a);
}

static void stop(struct world *w, struct node *n)
{
    participant_stop(n->core);
    adapter_stop(n->adapter);
    sim_after(w, 0,
              (struct action){.run = await_handover, .node = n, .incarnation = n->incarnation});
}

static bool has_ready_standby(const struct world *w, const struct node *owner)
{
    for (int i = 0; i < SEATS; i++)
        if (w->wanted.seat[i] != owner->id && says(&w->node[w->wanted.seat[i]], "standby_ready 1"))
            return true;
    return false;
}

static void destroy(struct world *w, struct node *n, uint64_t replace_us)
{
    operator_destroy(n);
    operator_meddle(w, n->id);
    for (uint32_t i = 0; i < SEATS; i++)
        if (w->wanted.seat[i] == n->id)
            sim_after(w, replace_us, (struct action){.run = fill_seat, .number = i});
}

/* One blow in a run may last forever, if a standby is ready. No disk is lost after that. */
static void strike(struct world *w, const struct action *a)
{
    struct node *n = present_owner(w);
    if (!n->running || n->paused || n->id == w->gone)
        return;
    const bool final = w->gone == 0 && !w->bounces && below(w, 4) == 0 && has_ready_standby(w, n);
    const bool keeps_disks = w->gone != 0 || ((w->sabotages || w->loses_commits) && !final);
    const uint64_t for_us = final ? FOREVER_US : SECOND_US + below(w, 4 * SECOND_US);
    w->gone = final ? n->id : w->gone;
    sim_after(w, 0, (struct action){.run = points_take, .from = n->id, .number = 20});
    if (a->from != 0)
        operator_destroy(&w->node[a->from]);
    const uint64_t blow = w->bounces ? BLOW_STOP : below(w, keeps_disks ? BLOW_DESTROY : BLOWS);
    sim_trace(n, (const char *[]){"crashes", "pauses", "hands over", "is cut off",
                                  "loses its server", "loses its disk"}[blow]);
    switch (blow) {
    case BLOW_CRASH:
        operator_restart(w, n, for_us);
        break;
    case BLOW_PAUSE:
        n->paused = n->has_sessions = true;
        sim_after(w, for_us, (struct action){.run = operator_resume, .from = n->id});
        break;
    case BLOW_STOP:
        stop(w, n);
        break;
    case BLOW_ISOLATE:
        for (node_id id = 1; id <= COORDINATORS; id++)
            net_cut(w, id, n->id, for_us);
        break;
    case BLOW_NO_SERVER:
        n->serverless_until_us = w->now_us + 2 * for_us;
        break;
    default:
        destroy(w, n, for_us);
    }
}

uint64_t takeovers_plan(struct world *w)
{
    const uint64_t first_us = 6 * SECOND_US;
    uint64_t at_us = first_us;
    w->bounces = below(w, 6) == 0;
    w->sabotages |= below(w, 8) == 0;
    w->astray = below(w, 3) == 0 ? FIRST_OWNER + 1 : 0;
    w->loses_coordinator = below(w, 4) == 0;
    w->faults_from_us = first_us - SECOND_US;
    operator_burst(w, SECOND_US / 2, SECOND_US / 4, 3);
    if (w->released)
        sim_after(w, SECOND_US, (struct action){.run = upgrade});
    for (uint32_t i = 1; i < SEATS; i++)
        sim_after(w, 3 * SECOND_US / 2, (struct action){.run = fill_seat, .number = i});
    if (w->loses_commits)
        sim_after(w, 5 * SECOND_US / 2, (struct action){.run = server_lose_commits});
    operator_burst(w, 4 * SECOND_US, 1, 1);
    for (uint64_t i = w->bounces ? STRIKES : 1 + below(w, STRIKES); i > 0; i--) {
        const bool with_coordinator = w->loses_coordinator && at_us == first_us;
        operator_burst(w, at_us - 15000, 15000, 4);
        operator_burst(w, at_us, 3 * SECOND_US, 6);
        sim_after(w, at_us,
                  (struct action){.run = strike,
                                  .from = with_coordinator ? (node_id)(1 + below(w, 3)) : 0});
        sim_after(w, at_us + below(w, SECOND_US),
                  (struct action){.run = points_take, .number = 20});
        at_us += w->bounces ? 2 * SECOND_US : SECOND_US / 4 + below(w, 4 * SECOND_US);
    }
    for (uint64_t i = below(w, 6); i > 0; i--)
        sim_after(w, first_us + below(w, at_us - first_us),
                  (struct action){.run = operator_disturb});
    return at_us + 3 * SECOND_US;
}

void takeovers_check(struct world *w)
{
    const struct node *gone = &w->node[w->gone];
    require(w, !gone->paused || !gone->has_sessions, "a paused owner keeps its sessions");
    const char *const lines[] = {"diverged 0", "diverged 1", "diverged 2"};
    require(w, says(present_owner(w), lines[(w->sabotaged != NULL) + (w->server_losses > 0)]),
            "the last owner does not report exactly the divergence that there is");
}
