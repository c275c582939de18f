#include "tools/status/change_state.h"

#include "lib/cluster/plan.h"
#include "lib/cluster/write.h"
#include "tools/status/majority.h"
#include "tools/status/readiness.h"

#define SAY(change, ...) snprintf((change)->waits, sizeof(change)->waits, __VA_ARGS__)

/* A participant that only this client cannot reach has not failed. */
struct observed change_observed(const struct cluster_state *state)
{
    struct observed o = {0};
    struct majority_nodes all;
    majority_nodes_init(&all, state);
    EACH_NODE (node, state) {
        const bool failed = node_set_has(&all.lost, node->id);
        node_set_put(&o.failed, node->id, failed);
        node_set_put(&o.heard, node->id, node->reachable && !failed);
        node_set_put(&o.informed, node->id,
                     node->has.map && node->map >= state->view->map->described);
    }
    return o;
}

static void say_step(struct change_state *c, const struct view *view)
{
    const char *node = view_node_name(view, c->step.node);
    const struct cluster_word prefix = cluster_word_prefix(
        view->cluster->placement[c->step.placement < 0 ? 0 : c->step.placement].prefix);
    c->blocked = c->step.kind == STEP_WAIT && c->step.reason >= STEP_MAY_NOT_SUSPEND;
    switch (c->step.kind == STEP_WAIT ? c->step.reason : STEP_LAST) {
    case STEP_LAST:
        SAY(c, "the coordinators have yet to agree on its next step");
        break;
    case STEP_DEPARTURE:
        SAY(c, "%s has yet to give up its keys", node);
        break;
    case STEP_MODE:
        SAY(c, "%s has yet to change its mode or the roles of its replicas", prefix.text);
        break;
    case STEP_COPY:
        SAY(c, "%s has yet to finish copying or giving up %s", node, prefix.text);
        break;
    case STEP_COORDINATOR:
        SAY(c, "%s can go only when a majority of the coordinators runs without it", node);
        break;
    case STEP_FAILED_NODE:
        SAY(c, "%s needs %s, which does not answer; start or replace it", prefix.text, node);
        break;
    case STEP_MAY_NOT_SUSPEND:
        SAY(c, "%s must suspend its majority mode or followers; agree with 'assent change resume'",
            prefix.text);
        break;
    case STEP_MAY_NOT_EMPTY:
        SAY(c,
            "%s does not answer, and has the only copy of %s; start it, or give up those keys with "
            "'assent change resume --accept-data-loss'",
            node, prefix.text);
        break;
    case STEP_REFUSED:
        SAY(c, "%s", c->step.why);
        break;
    }
}

/* A replica that only lags is no change. A move in a stored map may have no origin. */
static bool find_move(const struct view *view, int unfinished, const struct observed *o,
                      struct plan_step *step)
{
    for (int i = 0; i < view->map->placements; i++) {
        const struct map_placement *m = &view->map->placement[i];
        node_id leaves = 0, lags = 0;
        for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
            if (r->going && !replica_has_left(r))
                leaves = r->node;
            else if (!r->going && !replica_is_ready(r) &&
                     !(r->follows && (lags != 0 || i != unfinished)) &&
                     !node_set_has(&o->failed, lags))
                lags = r->node;
        }
        if (leaves == 0 && i != unfinished)
            continue;
        *step = (struct plan_step){.kind = STEP_WAIT,
                                   .reason = node_set_has(&o->failed, lags) ? STEP_FAILED_NODE
                                             : lags + leaves == 0           ? STEP_MODE
                                                                            : STEP_COPY,
                                   .node = lags != 0 ? lags : leaves,
                                   .placement = i};
        return true;
    }
    return false;
}

static void ask_coordinators(struct change_state *c, const struct cluster_state *state)
{
    EACH_NODE (node, state) {
        if (node->change_refused != NULL && c->step.kind == STEP_ACTIVATE) {
            c->blocked = true;
            SAY(c, "%s", node->change_refused);
        }
    }
}

struct change_state change_state_of(const struct cluster_state *state)
{
    const struct view *view = state->view;
    const struct observed observed = change_observed(state);
    struct change_state c = {0};
    const int unfinished = origin_find_unfinished(view);
    if (target_read(blob_bytes(view->map->text), &c.target)) {
        c.step = planner_next(view, &c.target, &observed);
        say_step(&c, view);
        ask_coordinators(&c, state);
    } else if (target_is_unfinished(blob_bytes(view->map->text))) {
        c.blocked = true;
        SAY(&c, "it has suspended the majority mode or the followers of a prefix, and the cluster "
                "does not know its target; unless its command is still running, repeat that");
    } else if (find_move(view, unfinished, &observed, &c.step)) {
        say_step(&c, view);
    } else {
        return c;
    }
    if (!readiness_has_quorum(state)) {
        SAY(&c, "a majority of the coordinators must be running");
        snprintf(c.summary, sizeof c.summary, "a change is unfinished: %s", c.waits);
        return c;
    }
    snprintf(c.summary, sizeof c.summary, "a change is %s: %s. See it with 'assent change show'%s",
             c.blocked ? "unfinished and blocked" : "in progress", c.waits,
             unfinished >= 0 || target_is_unfinished(blob_bytes(view->map->text))
                 ? ", or end it with 'assent change cancel'"
                 : "");
    return c;
}

void change_state_free(struct change_state *change)
{
    target_free(&change->target);
    blob_unref(change->step.text);
}

json_t *change_state_json(const struct cluster_state *state)
{
    struct change_state c = change_state_of(state);
    if (c.waits[0] == '\0')
        return json_null();
    const struct cluster *active = state->view->cluster;
    struct cluster_difference *all =
        cluster_compare(active, c.target.file != NULL ? c.target.file : active);
    json_t *remaining = json_array();
    for (const struct cluster_difference *d = all; d->text[0] != '\0'; d++)
        json_array_append_new(remaining, json_string(d->text));
    free(all);
    change_state_free(&c);
    return json_pack("{s:s, s:b, s:s, s:o}", "by", state->view->map->by.text, "blocked", c.blocked,
                     "waiting_for", c.waits, "remaining", remaining);
}
