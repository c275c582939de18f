#include "tools/cli/cluster/change.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/cluster/write.h"
#include "lib/protocol/figures.h"
#include "tools/cli/cluster/apply_modes.h"
#include "tools/cli/tasks/losses.h"
#include "tools/common/output.h"
#include "tools/common/show.h"
#include "tools/status/copies.h"
#include "tools/status/waits.h"

/* As in status.c. */
#define START_LOOKS     6 /* at new coordinators */
#define LOOK_TIMEOUT_MS 3000u
#define LATER_LOOKS     15

bool change_option(struct change *c, int key)
{
    c->abandons_calls |= key == CHANGE_OPTION_CALLS;
    c->yes |= key == CHANGE_OPTION_YES;
    c->dry_run |= key == CHANGE_OPTION_DRY_RUN;
    c->no_wait |= key == CHANGE_OPTION_NO_WAIT;
    c->accepts_loss |= key == CHANGE_OPTION_LOSS;
    return key == CHANGE_OPTION_YES || (key >= CHANGE_OPTION_DRY_RUN && key <= CHANGE_OPTION_LOSS);
}

int change_take_option(struct command_call *call, int key, char *arg)
{
    (void)arg;
    change_option(call->own, key);
    return 0;
}

static int refuse(const struct change *c, int status, const char *why)
{
    return command_fail(status, "%s: %s%s%s", c->call->command->name,
                        c->file == NULL ? "" : c->file, c->file == NULL ? "" : ": ", why);
}

/* ---- what there is ---- */

int change_propose(struct change *c, struct bytes text, const char *file)
{
    char why[512];
    const char *name = c->call->command->name;
    cluster_free(c->next);
    c->file = file;
    c->text.len = 0;
    writer_raw(&c->text, text.data, text.len);
    c->next =
        cluster_parse((const char *)text.data, text.len, file == NULL ? "" : file, why, sizeof why);
    if (c->next == NULL && file == NULL)
        return refuse(c, EX_USAGE, cluster_error_without_line(why));
    if (c->next == NULL)
        return command_fail(EX_CONFIG, "%s: %s", name, why);
    if (text.len > MAP_TEXT_MAX)
        return command_fail(
            EX_CONFIG, "%s: %s has %zu bytes, but an online change allows at most %u: %s", name,
            file == NULL ? "the new cluster file" : file, text.len, MAP_TEXT_MAX,
            file == NULL ? "write a shorter file, and use 'assent apply'"
                         : "remove comments to shorten it");
    return target_set(&c->target, text, why) ? 0 : refuse(c, EX_CONFIG, why);
}

const struct cluster *change_base(const struct change *c)
{
    return c->wanted.file != NULL ? c->wanted.file : c->before;
}

/* A task that is under way outlasts a pause of the coordinators. */
static void ask_nodes(struct change *c)
{
    const uint32_t timeout_ms = c->call->timeout_ms == 0 ? LOOK_TIMEOUT_MS : c->call->timeout_ms;
    const int looks = c->state == NULL ? 1 : LATER_LOOKS;
    for (int look = 1;; look++) {
        cluster_state_free(c->state);
        c->state = cluster_state_ask(c->db, timeout_ms);
        if (look == looks || cluster_state_coordinators(c->state) > 0)
            return;
        if (look == 1)
            fputs("waiting: no coordinator answers\n", stderr);
        sleep(1);
    }
}

/* Asked for their status, coordinators tell the newest map, too. */
int change_refresh(struct change *c)
{
    const struct command_call *call = c->call;
    bool told = false;
    ask_nodes(c);
    EACH_NODE (node, c->state)
        told |= node->has.map;
    const struct view *view = c->state->view;
    free(c->waits);
    c->waits = waits_find(c->state);
    c->before = view->cluster;
    c->described = view->map->described;
    target_free(&c->wanted);
    c->pending = target_read_wanted(view, &c->wanted);
    struct writer back = {0};
    origin_write_cancellation(view, &back);
    target_set(&c->origin, writer_view(&back), (char[DETAIL_BYTES_MAX]){0});
    writer_free(&back);
    if (!told)
        return command_fail_unanswered(call, c->state->answer, c->state->answers);
    return view->fault == NULL ? 0
                               : command_fail(EX_CONFIG, "%s: %s: %s", call->command->name,
                                              c->login.source, view->fault);
}

int change_open(struct change *c, const struct command_call *call)
{
    c->call = call;
    int rc = command_login(call, &c->login);
    if (rc == 0)
        rc = command_open_as(call, &c->login, blob_bytes(c->login.text), false, &c->db);
    return rc == 0 ? change_refresh(c) : rc;
}

static bool answers(const assent_node *nodes, size_t n, const char *name)
{
    bool reachable = false;
    for (size_t i = 0; i < n; i++)
        reachable |= nodes[i].reachable && strcmp(nodes[i].name, name) == 0;
    return reachable;
}

bool change_heard(const struct change *c, const char *node)
{
    return c->state != NULL && cluster_state_named(c->state, node)->reachable;
}

int change_coordinators_heard(const struct change *c, const struct cluster *cluster)
{
    int heard = 0;
    for (int i = 0; i < cluster->coordinators; i++)
        heard += change_heard(c, cluster_node(cluster, cluster->coordinator[i])->name);
    return heard;
}

void change_free(struct change *c)
{
    free(c->difference);
    free(c->waits);
    unfinished_free(&c->unfinished);
    cluster_state_free(c->state);
    assent_close(c->db);
    admin_login_free(&c->login);
    cluster_free(c->next);
    writer_free(&c->text);
    target_free(&c->wanted);
    target_free(&c->target);
    target_free(&c->origin);
}

/* ---- asking ---- */

/* Who copies how many prefixes, by the map with which the change begins. */
static void print_copies(const struct change *c, const struct cluster *next, const struct map *plan)
{
    for (int i = 0; i < next->nodes; i++) {
        int copies = 0;
        for (int p = 0; p < plan->placements; p++) {
            const struct map_replica *r = map_replica(plan, p, next->node[i].id);
            copies += r != NULL && !r->going && r->state == REPLICA_OUT && r->ts == 0;
        }
        if (copies == 0)
            continue;
        uint64_t bytes = copies_of(plan, &next->node[i], c->state).databases_bytes;
        printf("  %s copies %d prefix%s from the others", next->node[i].name, copies,
               copies == 1 ? "" : "es");
        if (bytes > 0)
            printf(", out of %.1f MiB on disk", (double)bytes / 1048576);
        putchar('\n');
    }
}

int change_confirm(const struct change *c)
{
    const char *name = c->call->command->name;
    char answer[16] = "";
    if (c->yes)
        return 0;
    if (isatty(STDIN_FILENO) == 0 || c->call->output == OUTPUT_JSON)
        return command_fail(EX_USAGE,
                            "%s: cannot ask for confirmation without a terminal or with -o json: "
                            "say --yes on the command line to apply the %s",
                            name, c->file == NULL ? "change" : "file");
    fputs("apply this? [y/N] ", stdout);
    command_output_flush();
    if (fgets(answer, sizeof answer, stdin) != NULL && (*answer == 'y' || *answer == 'Y'))
        return 0;
    return command_fail(EXIT_ABORTED, "%s: nothing was changed", name);
}

/* ---- telling ---- */

static void print_step(const struct view *from, const struct view *to, void *arg)
{
    print_copies(arg, to->cluster, to->map);
    apply_modes_print(from, to->cluster, to->map);
}

void change_show(struct change *c)
{
    char why[DETAIL_BYTES_MAX];
    if (c->call->output == OUTPUT_JSON)
        return;
    printf("%s:\n", c->file != NULL ? c->file : c->next->name);
    for (int i = 0; i < c->differences; i++)
        printf("%s %s\n", c->difference[i].warns ? "!" : " ", c->difference[i].text);
    if (c->waits == NULL) /* The cluster has no quorum, or does not exist yet. */
        return;
    const struct observed observed = change_observed(c->state);
    const int steps = c->only_clients ? 1
                                      : planner_rehearse(c->state->view, &c->target, &observed,
                                                         print_step, c, why);
    if (steps > 1)
        printf("  the cluster takes %d steps, and continues if this command ends\n", steps);
    for (const struct wait *w = c->waits; w->text[0] != '\0'; w++)
        printf("! %s\n", w->text);
}

/* A successor with the same name must keep running. */
static bool was_removed(const struct change *c, const struct cluster_node *node)
{
    return c->ordered && !c->no_wait && !c->only_clients &&
           cluster_node_named(c->next, node->name) == NULL;
}

json_t *change_json(const struct change *c)
{
    json_t *changes = json_array(), *off = json_array();
    for (int i = 0; i < c->differences; i++)
        json_array_append_new(changes, json_pack("{s:s, s:b}", "text", c->difference[i].text,
                                                 "warns", c->difference[i].warns));
    for (int i = 0; c->before != NULL && i < c->before->nodes; i++)
        if (was_removed(c, &c->before->node[i]))
            json_array_append_new(off, json_string(c->before->node[i].name));
    return json_pack("{s:o, s:b, s:i, s:o}", "changes", changes, "applied", c->ordered, "map",
                     c->db == NULL ? 0 : (int)admin_view(c->db)->map->number, "may_be_switched_off",
                     off);
}

void change_print_removed(const struct change *c)
{
    for (int i = 0; c->before != NULL && i < c->before->nodes; i++)
        if (was_removed(c, &c->before->node[i]))
            printf("%s may be switched off\n", c->before->node[i].name);
}

/* ---- checking ---- */

/* Whether anybody holds the key of another admin cannot be seen here: that this one is held can.
 * Who is no admin now is refused by the coordinators. */
static int check_stays_admin(const struct change *c)
{
    const char *name = c->login.client;
    const struct cluster_client *was = cluster_client_named(c->before, name);
    const struct cluster_client *is = cluster_client_named(c->next, name);
    char why[512];
    if ((!c->blind && (was == NULL || !was->admin)) ||
        (cluster_client_has_key(is, c->login.keys.public) && is->admin))
        return 0;
    snprintf(why, sizeof why,
             "with this %s, the key of this command would be no admin's key, which could lock "
             "every administrator out. To change the key of client %s, run 'assent client rotate "
             "%s', or first apply a file with both keys. Or make the change as another admin",
             c->file == NULL ? "change" : "file", name, name);
    return refuse(c, EX_USAGE, why);
}

void change_note(struct change *c, bool warns, const char *format, ...)
{
    va_list args;
    c->difference = xrealloc(c->difference, ((size_t)c->differences + 1) * sizeof *c->difference);
    struct cluster_difference *d = &c->difference[c->differences++];
    d->warns = warns;
    va_start(args, format);
    vsnprintf(d->text, sizeof d->text, format, args);
    va_end(args);
}

int change_connected(const struct change *c, const char *client, const uint8_t *key)
{
    char name[64], hex[2 * FIGURES_KEY_BYTES + 1];
    int nodes = 0;
    bytes_hex(bytes_of(key, FIGURES_KEY_BYTES), hex);
    snprintf(name, sizeof name, "%s.%s", client, hex);
    EACH_NODE (node, c->state)
        nodes += node_row_named(&node->client, name) != NULL;
    return nodes;
}

/* A warning more for each key that goes while programs are connected with it. */
static void warn_of_connected(struct change *c, const struct cluster_client *was)
{
    const struct cluster_client *is = cluster_client_named(c->next, was->name);
    for (int i = 0; i < was->keys; i++) {
        char key[2 * FIGURES_KEY_BYTES + 1];
        bytes_hex(bytes_of(was->key[i], FIGURES_KEY_BYTES), key);
        int nodes = cluster_client_has_key(is, was->key[i])
                        ? 0
                        : change_connected(c, was->name, was->key[i]);
        if (nodes > 0)
            change_note(
                c, true,
                "client %s is connected with key %s... to %d node%s, and will be cut off: %s first",
                was->name, key, nodes, nodes == 1 ? "" : "s",
                is == NULL ? "stop its programs" : "start its programs with another key");
    }
}

static void warn_of_divergent_writes(struct change *c)
{
    EACH_NODE (node, c->state)
        if (node->divergent_writes > 0 && cluster_node(change_base(c), node->id) != NULL &&
            cluster_node(c->next, node->id) == NULL)
            change_note(c, true,
                        "%s holds divergent writes, which you cannot list after its removal: "
                        "first review them with 'assent failover leftovers'",
                        node->name);
}

/* Until a file has been applied, the client's own file stands for the active one. */
static bool lacks_a_replica(const struct view *view)
{
    for (int p = 0; view->map->described == 0 && p < view->map->placements; p++)
        for (int i = 0; i < view->map->placement[p].replicas; i++)
            if (cluster_node(view->cluster, view->map->placement[p].replica[i].node) == NULL)
                return true;
    return false;
}

void change_compare(struct change *c)
{
    free(c->difference);
    c->difference = cluster_compare(c->replaces ? c->before : change_base(c), c->next);
    c->differences = 0;
    while (c->difference[c->differences].text[0] != '\0')
        c->differences++;
    for (int i = 0; i < c->before->clients; i++)
        warn_of_connected(c, &c->before->client[i]);
    if (c->wanted.file != NULL && !c->pending)
        change_note(c, false, "ends an interrupted change of a prefix");
    if (c->pending && c->replaces && !target_keeps(c->before, c->wanted.file, c->next)) {
        struct cluster_difference *lost = cluster_compare(c->next, c->wanted.file);
        for (const struct cluster_difference *d = lost; d->text[0] != '\0'; d++)
            change_note(c, true, "abandons this part of the change in progress: %s", d->text);
        free(lost);
    }
}

/* Credentials work only once the nodes have an applied file to send. */
bool change_is_new(const struct change *c)
{
    return (c->described == 0 && (c->blind || c->file == NULL)) || c->always ||
           (c->wanted.file != NULL && !c->pending) || !cluster_is_same(change_base(c), c->next) ||
           (c->pending && !target_has_consent(&c->wanted, &c->target));
}

static void note_suspensions(const struct view *from, const struct view *to, void *arg)
{
    struct change *c = arg;
    for (int i = 0; i < from->cluster->placements; i++) {
        const struct placement *was = &from->cluster->placement[i];
        const struct placement *is = cluster_place(to->cluster, was->prefix);
        if (!target_allows(&c->target.may_suspend, was->prefix) ||
            target_allows(&c->wanted.may_suspend, was->prefix))
            continue;
        if (was->majority && !is->majority)
            change_note(c, true,
                        "%s is written at all replicas during the change, and pauses briefly twice",
                        cluster_word_prefix(was->prefix).text);
        if (was->followers > 0 && is->followers == 0)
            change_note(c, true,
                        "%s loses its followers during the change; they then copy it again",
                        cluster_word_prefix(was->prefix).text);
    }
}

/* A split or a join that would begin by waiting for a failed node is refused. */
static int check_steps(struct change *c)
{
    char why[DETAIL_BYTES_MAX];
    struct observed observed = change_observed(c->state);
    if (planner_rehearse(c->state->view, &c->target, &observed, note_suspensions, c, why) == 0)
        return change_is_new(c) ? refuse(c, EX_USAGE, why) : 0;
    EACH_NODE (node, c->state)
        node_set_put(&observed.failed, node->id, !node->reachable);
    const struct plan_step step = planner_next(c->state->view, &c->target, &observed);
    blob_unref(step.text);
    if (c->pending || step.reason != STEP_FAILED_NODE ||
        !draft_lists(cluster_place(c->next, c->before->placement[step.placement].prefix),
                     step.node))
        return 0;
    return task_fail(c, EX_UNAVAILABLE,
                     "this change needs all participants of %s, but %s does not answer: start or "
                     "replace it, and run the command again",
                     cluster_word_prefix(c->before->placement[step.placement].prefix).text,
                     view_node_name(c->state->view, step.node));
}

static int refuse_unfinished(const struct change *c, enum unfinished_stage stage)
{
    return stage == UNFINISHED_AFTER_REMOVAL
               ? refuse(c, EXIT_ABORTED,
                        "the participant was removed, but these parts began at that moment: finish "
                        "them yourself")
               : refuse(c, EX_USAGE,
                        "no participant would be left to finish these parts: start their "
                        "participants and wait until they are confirmed, or give --abandon-calls "
                        "and finish them yourself");
}

/* A removal that the stored target already has was agreed to earlier. An aborted branch can still
 * commit in another transaction until the removal, so the statements come after it. */
int change_check_unfinished(struct change *c, enum unfinished_stage stage)
{
    const struct unfinished_check check = {change_base(c), c->next, stage,
                                           c->described == 0 && c->replaces};
    const bool is_removed = stage == UNFINISHED_AFTER_REMOVAL;
    struct writer file = {0};
    assent *db = c->db;
    bool needs_consent = false;
    int rc = 0;
    c->checks_unfinished = true;
    if (unfinished_is_possible(&check, c->state)) {
        cluster_text(c->before, &file);
        if (is_removed)
            rc = command_open_as(c->call, &c->login, writer_view(&file), true, &db);
        needs_consent = rc == 0 && unfinished_find(&c->unfinished, db, &check);
        if (rc == 0 && is_removed)
            assent_close(db);
        writer_free(&file);
    }
    if (is_removed || (c->dry_run && c->abandons_calls))
        unfinished_print_statements(&c->unfinished);
    return needs_consent && !c->abandons_calls ? refuse_unfinished(c, stage) : rc;
}

int change_check(struct change *c)
{
    const struct view *view = c->state->view;
    const char *name = c->call->command->name;
    if (lacks_a_replica(view))
        return command_fail(EX_USAGE,
                            "%s: %s lacks a participant that still holds keys, so it is not the "
                            "file with which the nodes were started: restore that file, and make "
                            "your changes in a copy",
                            name, c->login.source);
    change_compare(c);
    warn_of_divergent_writes(c);
    int rc = c->accepts_loss ? losses_check(c, view->map, true) : 0;
    if (rc == 0 && !c->only_clients)
        rc = check_steps(c);
    if (rc == 0)
        rc = check_stays_admin(c);
    if (rc == 0)
        rc = change_check_unfinished(c, UNFINISHED_REVIEW);
    return rc;
}

static bool adds_coordinators(const struct change *c)
{
    bool adds = false;
    for (int i = 0; i < c->next->coordinators; i++)
        adds |= cluster_node(c->before, c->next->coordinator[i]) == NULL;
    return adds;
}

/* Names of the file's coordinators that do not answer, be they new or not; how many. */
static int silent_coordinators(const struct change *c, assent *db, char *names, size_t size)
{
    assent_node *nodes = NULL;
    size_t n = 0, len = 0;
    int silent = 0;
    *names = '\0';
    if (assent_nodes(db, LOOK_TIMEOUT_MS, &nodes, &n) != ASSENT_OK)
        n = 0;
    for (int i = 0; i < c->next->coordinators; i++) {
        const char *name = cluster_node(c->next, c->next->coordinator[i])->name;
        if (answers(nodes, n, name) || change_heard(c, name))
            continue;
        silent++;
        if (len < size - 48)
            len += (size_t)snprintf(names + len, size - len, "%s%s", len == 0 ? "" : ", ", name);
    }
    assent_nodes_free(nodes);
    return silent;
}

/* From the change on F+1 of the new coordinators decide, about the way back, too: they must be
 * there before. Asked with the new file, as the cluster does not know all of them. */
int change_check_coordinators(const struct change *c)
{
    const struct timespec turn = {0, 500000000};
    const int all = c->next->coordinators;
    char names[256];
    int silent = all;
    assent *db;
    if (!adds_coordinators(c))
        return 0;
    int rc = command_open_as(c->call, &c->login, writer_view(&c->text), true, &db);
    if (rc != 0)
        return rc;
    for (int i = 0; i < START_LOOKS && silent > (all - 1) / 2; i++) { /* they may have just begun */
        if (i > 0)
            nanosleep(&turn, NULL);
        silent = silent_coordinators(c, db, names, sizeof names);
    }
    assent_close(db);
    return silent <= (all - 1) / 2
               ? 0
               : command_fail(EX_UNAVAILABLE,
                              "apply: %s: no answer. After this change, every commit needs %d of "
                              "%d coordinators: start the new ones first, using %s, or correct "
                              "their addresses in that file",
                              names, all / 2 + 1, all, c->file);
}
