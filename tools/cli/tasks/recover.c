/* `assent cluster recover`: quorum-loss recovery as one task. It admits the new machines, forces
 * the in-doubt transactions, installs the new coordinators as `assent rescue` does, and then
 * replaces the participants that were lost with them (docs/internals/quorum-loss.md). */
#include "tools/cli/subcommands.h"

#include "lib/protocol/doubt.h"
#include "tools/cli/repair/doubt.h"
#include "tools/cli/repair/force.h"
#include "tools/cli/repair/rescue.h"
#include "tools/cli/tasks/growth.h"
#include "tools/common/output.h"

#define FORCED "forced" /* The member of intake.notes that lists the forced transactions. */

struct recover_call {
    struct growth growth; /* It comes first, and so does its change. */
    struct map *newest;   /* The newest map of any node. */
};

static const struct argp_option options[] = {CHANGE_LOSS_OPTION, INTAKE_OPTIONS, {0}};

static int option(struct command_call *call, int key, char *arg)
{
    struct growth *g = call->own;
    int rc;
    intake_option(&g->intake, &g->change, key, arg, false, &rc);
    return rc;
}

/* ---- the state of the cluster ---- */

static int find_newest_map(struct recover_call *own)
{
    struct change *c = &own->growth.change;
    struct node_answers all;
    const struct nodes_question question = {
        .type = MSG_DOUBT_ASK, .body = doubt_ask_encode(&(struct doubt_ask){.topic = DOUBT_MAP})};
    const assent_status status = admin_ask(c->db, &question, doubt_timeout_ms(c->call), &all);
    int rc = status == ASSENT_OK ? 0 : command_fail_status(c->call, status, assent_error());
    for (size_t i = 0; rc == 0 && i < all.n; i++) {
        struct doubt_head head;
        struct map *map = doubt_map_decode(blob_bytes(all.answer[i].body), &head);
        if (map != NULL && (own->newest == NULL || map->number > own->newest->number)) {
            map_free(own->newest);
            own->newest = map;
        } else {
            map_free(map);
        }
    }
    if (rc == 0 && own->newest == NULL)
        rc = task_fail(c, EX_UNAVAILABLE, "no node answers (%s: %s): start the surviving nodes",
                       all.node[0].name, all.node[0].why);
    admin_answers_free(&all);
    blob_unref(question.body);
    return rc;
}

/* Like change_refresh(), but it needs no coordinator. c->login.text becomes the active file. */
static int refresh(struct change *c)
{
    struct recover_call *own = (struct recover_call *)c;
    int rc = 0;
    for (bool newer = true; rc == 0 && newer;) {
        assent_close(c->db);
        rc = command_open_as(c->call, &c->login, blob_bytes(c->login.text), true, &c->db);
        if (rc == 0)
            rc = find_newest_map(own);
        newer = rc == 0 && own->newest->text != NULL &&
                !bytes_equal(blob_bytes(own->newest->text), blob_bytes(c->login.text));
        if (newer) {
            blob_unref(c->login.text);
            c->login.text = blob_ref(own->newest->text);
        }
    }
    if (rc != 0)
        return rc;
    c->before = admin_opened(c->db).cluster;
    if (own->newest->placements != c->before->placements)
        return task_fail(c, EX_CONFIG,
                         "%s is not the file with which the nodes were started: use the "
                         "cluster.yaml in the data directory of a surviving node",
                         c->login.source);
    cluster_state_free(c->state);
    c->state = cluster_state_ask(c->db, doubt_timeout_ms(c->call));
    return 0;
}

/* Returns whether the rescue map has been handed to some node. */
static bool is_rescued(const struct growth *g)
{
    const struct intake *in = &g->intake;
    for (const struct newcomer *n = in->newcomer; n < in->newcomer + in->newcomers; n++)
        if (n->node.role == ROLE_COORDINATOR && !intake_is_member(g->change.before, n))
            return false;
    return true;
}

/* ---- the plan ---- */

static int plan(struct recover_call *own)
{
    struct change *c = &own->growth.change;
    const struct planning p = {c, &own->growth.intake, own->newest};
    int rc = 0;
    for (int i = 0; rc == 0 && i < c->call->words; i++) {
        struct target t;
        if ((rc = target_parse(c, c->call->word[i], false, &t)) != 0)
            break;
        rc = cluster_has_place(c->before, t.name)
                 ? newcomers_replace(&p, &t, true)
                 : task_fail(c, EX_USAGE,
                             "the cluster has no datacenter or node %s: run 'assent status' to see "
                             "the names",
                             t.name);
    }
    return rc;
}

static bool is_replaced(const struct intake *in, node_id id)
{
    bool replaced = false;
    for (int i = 0; i < in->newcomers; i++)
        replaced |= in->newcomer[i].replaces == id;
    return replaced;
}

static int check_quorum_is_lost(const struct growth *g)
{
    const struct change *c = &g->change;
    const char *unnamed = NULL;
    for (int i = 0; i < c->before->coordinators; i++) {
        const struct cluster_node *node = cluster_node(c->before, c->before->coordinator[i]);
        if (!change_heard(c, node->name) && !is_replaced(&g->intake, node->id))
            unnamed = node->name;
    }
    if (change_coordinators_heard(c, c->before) > c->before->coordinators / 2)
        return is_rescued(g) ? 0
                             : task_fail(c, EXIT_ABORTED,
                                         "a majority of the coordinators answers, so there is "
                                         "nothing to recover: use 'assent datacenter replace' or "
                                         "'assent node replace'");
    return unnamed == NULL
               ? 0
               : task_fail(c, EX_USAGE,
                           "coordinator %s does not answer either: start it, or name it too",
                           unnamed);
}

/* If the votes that are known do not decide, no client can have been told that it committed,
 * unless the lost nodes alone knew of the last vote. */
static enum outcome_kind outcome_for(const struct evidence *e)
{
    return evidence_advice(e) == OUTCOME_COMMITTED ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
}

static int note_in_doubt(struct change *c)
{
    struct doubts d;
    uint32_t commits = 0, guesses = 0;
    const int rc = doubt_ask(c->call, c->db, (struct doubts_query){.topic = DOUBT_IN_DOUBT}, &d);
    for (uint32_t i = 0; rc == 0 && i < d.n; i++) {
        commits += outcome_for(&d.txn[i]) == OUTCOME_COMMITTED;
        guesses += evidence_advice(&d.txn[i]) == OUTCOME_NONE;
    }
    if (rc == 0 && d.n > 0)
        change_note(c, true, "forces %s%u in-doubt transaction%s: %u to commit and %u to abort",
                    d.more ? "more than " : "", d.n, d.n == 1 ? "" : "s", commits, d.n - commits);
    if (guesses > 0)
        change_note(c, true,
                    "%u of the aborted ones may have been reported as committed. To decide them "
                    "yourself, use 'assent indoubt' and 'assent force' first",
                    guesses);
    admin_doubts_free(&d);
    return rc;
}

static int review(struct recover_call *own)
{
    struct growth *g = &own->growth;
    struct change *c = &g->change;
    int rc = is_rescued(g) && g->intake.saved != NULL ? 0 : check_quorum_is_lost(g);
    if (rc == 0)
        rc = growth_propose(g);
    if (rc != 0)
        return rc;
    change_compare(c);
    newcomers_note(c, &g->intake);
    if (!is_rescued(g)) {
        change_note(c, true,
                    "the lost coordinators must stay off: if they are only cut off, the cluster "
                    "splits in two");
        if (target_is_unfinished(blob_bytes(own->newest->text)))
            change_note(c, true, "ends the change in progress: repeat its command afterward");
        rc = note_in_doubt(c);
    }
    if (rc == 0)
        rc = losses_check(c, own->newest, false);
    /* No list of parts is complete without a quorum, so a refusal would stop every recovery. */
    c->abandons_calls = true;
    if (rc == 0)
        rc = change_check_unfinished(c, UNFINISHED_REVIEW);
    return rc == 0 ? task_review(c) : rc;
}

/* ---- the recovery ---- */

/* The keys of a transaction cannot be looked up once it has ended, so they are recorded first. */
static int record(struct growth *g, const struct doubts *d)
{
    json_t *all = json_object_get(g->intake.notes, FORCED);
    for (const struct evidence *e = d->txn; e < d->txn + d->n; e++) {
        char txid[TXID_TEXT_BYTES];
        json_t *json = doubt_json(d, e, true);
        json_object_set_new(json, "forced", json_string(doubt_outcome_word(outcome_for(e))));
        json_object_set_new(all, txid_text(&e->head.txid, txid), json);
        if (g->change.call->output != OUTPUT_JSON)
            doubt_print_state(d, e);
    }
    command_output_flush();
    return intake_save(&g->intake, &g->change);
}

static int force_all(struct growth *g)
{
    const struct change *c = &g->change;
    int rc = 0;
    for (bool any = true; rc == 0 && any;) {
        struct doubts d;
        rc = doubt_ask(c->call, c->db, (struct doubts_query){.topic = DOUBT_IN_DOUBT}, &d);
        any = rc == 0 && d.n > 0;
        if (any)
            rc = record(g, &d);
        for (uint32_t i = 0; rc == 0 && i < d.n; i++) {
            rc = force_transaction(c->call, c->db, &d, &d.txn[i], outcome_for(&d.txn[i]));
            task_step("FORCED");
        }
        admin_doubts_free(&d);
    }
    return rc;
}

static int rescue(struct recover_call *own)
{
    struct growth *g = &own->growth;
    struct change *c = &g->change;
    if (is_rescued(g) && (own->newest->described == 0 || own->newest->described % MAP_ERA != 0))
        return 0; /* There was no rescue, or a later file has been applied. */
    int rc = is_rescued(g) ? change_propose(c, blob_bytes(c->login.text), NULL)
                           : growth_propose_coordinators(g);
    if (rc == 0 && !is_rescued(g))
        rc = force_all(g);
    if (rc == 0)
        rc = rescue_perform(c->call, &c->login, writer_view(&c->text));
    if (rc == 0 && !is_rescued(g)) {
        c->ordered = true;
        fputs("the new coordinators have taken over\n", stderr);
        task_step("RESCUED");
    }
    return rc;
}

static json_t *forced_json(const struct growth *g)
{
    const char *txid;
    json_t *list = json_array(), *transaction;
    json_object_foreach (json_object_get(g->intake.notes, FORCED), txid, transaction)
        json_array_append(list, transaction);
    return json_pack("{s:o}", FORCED, list);
}

static int recover(struct recover_call *own)
{
    struct growth *g = &own->growth;
    struct change *c = &g->change;
    int rc = g->intake.machines > 0 ? growth_admit(g, refresh) : 0;
    if (rc == 0)
        rc = refresh(c);
    if (rc == 0 && !is_rescued(g)) /* Coordinators may have returned or failed meanwhile. */
        rc = check_quorum_is_lost(g);
    if (rc == 0)
        rc = rescue(own);
    if (rc == 0) { /* From here on, the handle follows the cluster's maps. */
        const struct bytes text = is_rescued(g) ? blob_bytes(c->login.text) : writer_view(&c->text);
        assent_close(c->db);
        rc = command_open_as(c->call, &c->login, text, false, &c->db);
    }
    return rc == 0 ? growth_complete(g, forced_json(g)) : rc;
}

static int run(struct command_call *call)
{
    struct recover_call *own = call->own;
    struct growth *g = &own->growth;
    struct change *c = &g->change;
    c->call = call;
    int rc = command_login(call, &c->login);
    if (rc == 0)
        rc = refresh(c);
    if (rc == 0)
        rc = task_check_admin(c);
    if (rc == 0)
        rc = intake_load(&g->intake, c, bytes_of(c->before->id, sizeof c->before->id));
    if (rc == 0 && json_object_get(g->intake.notes, FORCED) == NULL)
        json_object_set_new(g->intake.notes, FORCED, json_object());
    if (rc == 0 && g->intake.saved == NULL)
        rc = plan(own);
    if (rc == 0)
        rc = review(own);
    if (rc == 0 && c->dry_run)
        task_finish(c, NULL);
    else if (rc == 0)
        rc = recover(own);
    map_free(own->newest);
    growth_free(g);
    return rc;
}

const struct command command_cluster_recover = {
    .name = "cluster recover",
    .words = "NAME[=ADDRESS]...",
    .words_min = 1,
    .words_max = -1,
    .summary = "Replace a lost majority of the coordinators, and their datacenters",
    .detail = "Each NAME is a lost datacenter or node, and ADDRESS is that of its new "
              "machine (default: the old address). The command gets the active configuration from "
              "the surviving nodes, and prints an 'assent join' command for each machine. It then "
              "forces the outcome of every in-doubt transaction, switches to the new coordinators, "
              "and replaces the lost participants. It warns of the unconfirmed calls of a lost "
              "service participant, and abandons them. "
              "Use it only if the lost coordinators will never "
              "run again. If you interrupt the command, run it again to continue.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct recover_call),
    .run = run,
};
