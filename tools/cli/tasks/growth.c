#include "tools/cli/tasks/growth.h"

#include "lib/cluster/write.h"
#include "tools/cli/cluster/receipts.h"
#include "tools/cli/tasks/admit.h"

/* In this member of intake.notes, a stored task may list the majority prefixes to restore. */
#define SUSPENDED "suspended"
/* The member that holds the number of the map that was active when the task was planned. */
#define PLANNED "planned"

/* ---- edits ---- */

static bool is_in_datacenter(const struct cluster *c, const struct placement *p, int datacenter)
{
    for (int i = 0; i < p->replicas; i++)
        if (cluster_node(c, p->replica[i])->datacenter == datacenter)
            return true;
    return false;
}

static bool is_shared(const struct cluster *c, const struct placement *p)
{
    for (const struct cluster_node *n = c->node; n < c->node + c->nodes; n++)
        for (int i = 0; cluster_holds_keys(n) && i < c->placements; i++)
            if (draft_lists(&c->placement[i], n->id) && !is_in_datacenter(c, p, n->datacenter))
                return false;
    return true;
}

static int assign(const struct change *c, struct cluster *draft, struct bytes prefix, node_id id)
{
    struct placement *p = draft_placement(draft, prefix, false);
    if (p == NULL)
        return task_fail(c, EX_USAGE,
                         "the cluster has no prefix %s: add the node without it, and then run "
                         "'assent prefix set'",
                         cluster_word_prefix(prefix).text);
    if (draft_lists(p, id) || draft_add_replica(p, id, false))
        return 0;
    return task_fail(c, EX_USAGE,
                     "%s has the maximum of %d replicas: choose other prefixes with --prefix",
                     cluster_word_prefix(prefix).text, REPLICAS_MAX);
}

static int assign_prefixes(const struct growth *g, struct cluster *draft, node_id id)
{
    const struct cluster *before = change_base(&g->change);
    int rc = 0;
    for (int i = 0; rc == 0 && i < g->prefixes; i++)
        rc = assign(&g->change, draft, g->prefix[i], id);
    for (int i = 0; rc == 0 && g->shared_prefixes && g->prefixes == 0 && i < before->placements;
         i++)
        if (is_shared(before, &before->placement[i]))
            rc = assign(&g->change, draft, before->placement[i].prefix, id);
    return rc;
}

static bool is_suspended(const struct growth *g, const struct placement *p)
{
    char hex[2 * KEY_BYTES_MAX + 1];
    const json_t *all = json_object_get(g->intake.notes, SUSPENDED);
    bytes_hex(p->prefix, hex);
    json_t *own = json_string(hex);
    bool is = false;
    for (size_t i = 0; i < json_array_size(all); i++)
        is |= json_equal(own, json_array_get(all, i)) != 0;
    json_decref(own);
    return is;
}

static int edit_all(struct change *c, struct cluster *draft, void *arg)
{
    const struct growth *g = arg;
    const struct intake *in = &g->intake;
    int rc = 0;
    for (const struct newcomer *n = in->newcomer; rc == 0 && n < in->newcomer + in->newcomers;
         n++) {
        rc = newcomers_enter(c, draft, n);
        if (rc == 0 && n->replaces == 0 && cluster_holds_keys(&n->node) &&
            !intake_is_member(c->before, n))
            rc = assign_prefixes(g, draft, n->node.id);
    }
    for (int i = 0; i < draft->nodes; i++)
        if (node_set_has(&g->redirected, draft->node[i].id))
            draft_set_url(draft, &draft->node[i], g->url);
    for (int i = 0; i < draft->placements; i++)
        draft->placement[i].majority |= is_suspended(g, &draft->placement[i]);
    if (rc == 0)
        receipts_follow(c, draft);
    return rc;
}

static const struct newcomer *next_coordinator(const struct cluster *cluster,
                                               const struct intake *in)
{
    for (const struct newcomer *n = in->newcomer; n < in->newcomer + in->newcomers; n++)
        if (n->replaces == n->node.id && !intake_is_member(cluster, n))
            return n;
    return NULL;
}

static int edit_coordinators(struct change *c, struct cluster *draft, void *arg)
{
    const struct newcomer *n;
    int rc = 0;
    while (rc == 0 && (n = next_coordinator(draft, &((struct growth *)arg)->intake)) != NULL)
        rc = newcomers_enter(c, draft, n);
    return rc;
}

int growth_propose(struct growth *g)
{
    return task_propose(&g->change, edit_all, g);
}

int growth_propose_coordinators(struct growth *g)
{
    return task_propose(&g->change, edit_coordinators, g);
}

/* ---- steps ---- */

static int renumber(struct growth *g)
{
    struct change *c = &g->change;
    return newcomers_renumber(&(struct planning){c, &g->intake, admin_view(c->db)->map});
}

int growth_admit(struct growth *g, int (*refresh)(struct change *c))
{
    const bool uninstalled = intake_lacks_keys(&g->intake);
    int rc = admit_collect_keys(&g->intake, &g->change);
    if (rc == 0) /* The machines may have taken a long time. */
        rc = refresh(&g->change);
    if (rc == 0 && uninstalled && (rc = renumber(g)) == 0)
        rc = intake_save(&g->intake, &g->change);
    if (rc == 0)
        rc = growth_propose(g);
    return rc == 0 ? admit_install(&g->intake, &g->change) : rc;
}

/* task_finish() updates credentials, but no command overwrites a cluster file. */
static void warn_of_outdated_file(const struct change *c)
{
    const struct cluster *own = c->login.cluster;
    bool stays = c->login.credentials != NULL && strcmp(c->login.source, c->login.credentials) == 0;
    for (int i = 0; i < own->coordinators; i++)
        stays |= cluster_share_key(cluster_node(own, own->coordinator[i]),
                                   cluster_node(c->next, own->coordinator[i]));
    if (!stays)
        fprintf(stderr,
                "warning: %s names none of the present coordinators: run 'assent map --save "
                "FILE', and use that file from now on, also for your applications\n",
                c->login.source);
}

int growth_complete(struct growth *g, json_t *more)
{
    struct change *c = &g->change;
    c->reviewed = true;
    int rc = change_refresh(c);
    if (rc == 0 && (rc = growth_propose(g)) == 0)
        rc = losses_check(c, c->state->view->map, true);
    if (rc == 0)
        rc = change_carry_out(c);
    if (rc != 0) {
        json_decref(more);
        return rc;
    }
    warn_of_outdated_file(c);
    task_finish(c, more);
    intake_forget(&g->intake);
    return 0;
}

/* The others must report what the old coordinator may have accepted, so all of them are needed. */
static int check_coordinators(const struct growth *g)
{
    const struct change *c = &g->change;
    const struct newcomer *n = next_coordinator(c->before, &g->intake);
    int others = 0;
    if (n == NULL)
        return 0;
    for (int i = 0; i < c->before->coordinators; i++) {
        const struct cluster_node *node = cluster_node(c->before, c->before->coordinator[i]);
        others += node->id != n->node.id && change_heard(c, node->name);
    }
    if (c->before->coordinators == 1)
        return task_fail(c, EX_USAGE,
                         "%s is the only coordinator, so no other one knows its decisions: add two "
                         "coordinators first, with 'assent node add --role coordinator'",
                         n->node.name);
    if (others > c->before->coordinators / 2)
        return 0;
    return task_fail(c, EX_UNAVAILABLE,
                     "replacing %s needs %d other coordinators, and only %d answer%s: %s",
                     n->node.name, c->before->coordinators / 2 + 1, others, others == 1 ? "s" : "",
                     change_coordinators_heard(c, c->before) > c->before->coordinators / 2
                         ? "start or replace the failed ones first"
                         : "start them. If a majority is permanently lost, use 'assent cluster "
                           "recover'");
}

static int review(struct growth *g)
{
    struct change *c = &g->change;
    struct intake *in = &g->intake;
    int rc = growth_propose(g);
    if (rc == 0)
        rc = check_coordinators(g);
    if (rc == 0)
        rc = change_check(c);
    if (rc == 0)
        newcomers_note(c, in);
    if (rc == 0)
        rc = losses_check(c, c->state->view->map, true);
    return rc == 0 ? task_review(c) : rc;
}

static int begin(struct growth *g, growth_plan *plan)
{
    const struct map *map = admin_view(g->change.db)->map;
    json_object_set_new(g->intake.notes, PLANNED, json_integer(map->number));
    return plan(&(struct planning){&g->change, &g->intake, map}, g);
}

static int resume(struct growth *g)
{
    if (intake_lacks_keys(&g->intake))
        return renumber(g);
    const json_int_t planned = json_integer_value(json_object_get(g->intake.notes, PLANNED));
    return newcomers_check_removed(&g->change, &g->intake, (uint32_t)planned);
}

int growth_run(struct growth *g, const struct command_call *call, growth_plan *plan)
{
    struct change *c = &g->change;
    int rc = task_open(c, call);
    if (rc == 0)
        rc = intake_load(&g->intake, c, bytes_of(c->before->id, sizeof c->before->id));
    for (int i = 0; rc == 0 && g->model != NULL && i < g->intake.newcomers; i++) {
        struct cluster_node *node = &g->intake.newcomer[i].node;
        const struct cluster_node *model = cluster_node_named(g->model, node->name);
        node->database = model != NULL ? model->database : node->database;
    }
    if (rc == 0)
        rc = g->intake.saved == NULL ? begin(g, plan) : resume(g);
    if (rc == 0)
        rc = review(g);
    if (rc == 0 && c->dry_run)
        task_finish(c, NULL);
    if (rc == 0 && !c->dry_run && g->intake.machines > 0)
        rc = growth_admit(g, change_refresh);
    if (rc == 0 && !c->dry_run)
        rc = growth_complete(g, NULL);
    growth_free(g);
    return rc;
}

void growth_free(struct growth *g)
{
    change_free(&g->change);
    intake_free(&g->intake);
    free(g->prefix);
}
