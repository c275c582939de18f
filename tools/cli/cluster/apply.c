/* `assent apply`: brings a cluster file into force while the cluster works: says what changes,
 * asks, orders it, and waits until who holds what is as the file says.
 *
 * A participant that the file does not list any more leaves in two steps. While it holds something
 * the file is ordered with its entry, so that it is known and can give up what it has; then as it
 * is. Whoever runs the command again goes on from where it stands. */
#include "tools/cli/subcommands.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/cluster/plan.h"
#include "lib/cluster/write.h"
#include "lib/protocol/figures.h"
#include "tools/cli/cluster/apply_modes.h"
#include "tools/cli/cluster/apply_wait.h"
#include "tools/common/output.h"
#include "tools/common/show.h"
#include "tools/status/copies.h"
#include "tools/common/interrupt.h"
#include "tools/status/node_status.h"
#include "tools/status/waits.h"
#include "lib/system/file.h"

/* As in status.c. */
#define START_LOOKS      6 /* at new coordinators */
#define LOOK_TIMEOUT_MS  3000u
#define ORDER_TIMEOUT_MS 10000u

enum { OPTION_YES = 'y', OPTION_DRY_RUN = 256 };

struct apply_call {
    bool yes, dry_run;

    const char *file;
    struct writer text;
    struct cluster *next;
    assent *db;
    const struct cluster *before; /* the one in force at the beginning */
    struct cluster_difference *difference;
    int differences;
    struct wait *waits; /* what will hold it up */
    assent_node *said;  /* by the nodes, at the beginning */
    size_t nodes;
    /* The file is the one that this command takes for what is in force: it was changed in place,
     * and nothing was applied yet. Only the nodes know what it says anew. */
    bool blind;
    bool ordered;
};

static const struct argp_option options[] = {
    {"yes", OPTION_YES, NULL, 0, "Do not ask for confirmation", 0},
    {"dry-run", OPTION_DRY_RUN, NULL, 0, "Show the changes without applying them", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct apply_call *own = call->own;
    (void)arg;
    own->yes |= key == OPTION_YES;
    own->dry_run |= key == OPTION_DRY_RUN;
    return 0;
}

/* ---- what there is ---- */

static int read_file(struct command_call *call)
{
    struct apply_call *own = call->own;
    char why[512];
    if (!file_read(own->file, CLUSTER_FILE_BYTES_MAX, "the cluster file", &own->text, why,
                   sizeof why))
        return command_fail(EX_NOINPUT, "apply: %s", why);
    own->next =
        cluster_parse((const char *)own->text.data, own->text.len, own->file, why, sizeof why);
    if (own->next == NULL)
        return command_fail(EX_CONFIG, "apply: %s", why);
    if (own->text.len > MAP_TEXT_MAX)
        return command_fail(EX_CONFIG,
                            "apply: %s has %zu bytes, but an online change allows at most %u: "
                            "remove comments to shorten it",
                            own->file, own->text.len, MAP_TEXT_MAX);
    return 0;
}

/* Asked for their status, coordinators tell the newest map, too. */
static int ask_for_map(struct command_call *call)
{
    struct apply_call *own = call->own;
    uint64_t number;
    assent_node *nodes;
    size_t n;
    bool reached = false, told = false;
    uint32_t timeout_ms = call->timeout_ms == 0 ? LOOK_TIMEOUT_MS : call->timeout_ms;
    assent_status status = waits_ask(own->db, timeout_ms, &nodes, &n);
    if (status != ASSENT_OK)
        return command_fail_status(call, status, assent_error());
    for (size_t i = 0; i < n; i++) {
        bool answered = nodes[i].reachable && strcmp(nodes[i].role, "coordinator") == 0;
        reached |= answered;
        told |= answered && node_status_number(nodes[i].text, "map", &number);
    }
    own->waits = waits_find(admin_view(own->db), nodes, n);
    own->said = nodes;
    own->nodes = n;
    if (reached && !told)
        return command_fail(EX_CONFIG, "apply: the coordinators run a version of Assent that "
                                       "cannot change the cluster online: upgrade all nodes first");
    const char *file = command_cluster_file(call), *fault = admin_view(own->db)->fault;
    if (!told)
        return command_fail_unanswered(call, nodes, n);
    return fault == NULL ? 0 : command_fail(EX_CONFIG, "apply: %s: %s", file, fault);
}

static bool same_file(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* ---- participants that go ---- */

static bool holds(const struct map *map, node_id node)
{
    bool any = false;
    for (int i = 0; i < map->placements; i++) {
        const struct map_replica *r = map_replica(map, i, node);
        any |= r != NULL && (r->state != REPLICA_OUT || r->member);
    }
    return any;
}

/* A copy of the entry for another file, where its datacenter may have to be added. */
static void keep_node(struct cluster *c, const struct cluster *now, const struct cluster_node *node)
{
    const char *name = now->datacenter[node->datacenter];
    int dc = 0;
    while (dc < c->datacenters && strcmp(c->datacenter[dc], name) != 0)
        dc++;
    if (dc == c->datacenters)
        memcpy(c->datacenter[c->datacenters++], name, sizeof c->datacenter[0]);
    c->node[c->nodes] = *node;
    c->node[c->nodes++].datacenter = dc;
}

/* The file with the entries of those who still hold something and are not in it; false: there are
 * none. */
static bool text_with_leaving(const struct view *view, const struct cluster *next,
                              struct writer *out)
{
    struct cluster with = *next;
    size_t nodes = (size_t)(next->nodes + view->cluster->nodes);
    with.node = xcalloc(nodes, sizeof *with.node);
    memcpy(with.node, next->node, (size_t)next->nodes * sizeof *with.node);
    with.datacenter = xcalloc(2 * DATACENTERS_MAX, sizeof *with.datacenter);
    memcpy(with.datacenter, next->datacenter, (size_t)next->datacenters * sizeof *with.datacenter);
    for (int i = 0; i < view->cluster->nodes; i++) {
        const struct cluster_node *node = &view->cluster->node[i];
        if (cluster_node(next, node->id) == NULL && holds(view->map, node->id))
            keep_node(&with, view->cluster, node);
    }
    bool any = with.nodes > next->nodes;
    if (any)
        cluster_text(&with, out);
    free(with.node);
    free(with.datacenter);
    return any;
}

/* ---- asking ---- */

/* Who copies how many prefixes, by the map with which the change begins. */
static void print_copies(const struct apply_call *own, const struct cluster *next,
                         const struct map *plan)
{
    for (int i = 0; i < next->nodes; i++) {
        int copies = 0;
        for (int p = 0; p < plan->placements; p++) {
            const struct map_replica *r = map_replica(plan, p, next->node[i].id);
            copies += r != NULL && !r->going && r->state == REPLICA_OUT && r->ts == 0;
        }
        if (copies == 0)
            continue;
        uint64_t bytes =
            copies_of(next, plan, &next->node[i], own->said, own->nodes).databases_bytes;
        printf("  %s copies %d prefix%s from the others", next->node[i].name, copies,
               copies == 1 ? "" : "es");
        if (bytes > 0)
            printf(", out of %.1f MiB on disk", (double)bytes / 1048576);
        putchar('\n');
    }
}

/* 0 if it shall be done. */
static int ask(const struct command_call *call)
{
    const struct apply_call *own = call->own;
    char answer[16] = "";
    if (own->yes)
        return 0;
    if (isatty(STDIN_FILENO) == 0 || call->output == OUTPUT_JSON)
        return command_fail(EX_USAGE,
                            "apply: cannot ask for confirmation without a terminal or with -o "
                            "json: say --yes on the command line to apply the file");
    fputs("apply this? [y/N] ", stdout);
    command_output_flush();
    if (fgets(answer, sizeof answer, stdin) != NULL && (*answer == 'y' || *answer == 'Y'))
        return 0;
    return command_fail(EXIT_ABORTED, "apply: nothing was changed");
}

/* ---- doing ---- */

static int order(struct command_call *call, struct bytes text, uint32_t *described)
{
    struct apply_call *own = call->own;
    char line[512];
    uint32_t timeout_ms = call->timeout_ms == 0 ? ORDER_TIMEOUT_MS : call->timeout_ms;
    snprintf(line, sizeof line,
             "\n"
             "assent: apply: interrupted: whether %.300s became active is not known: run the same "
             "command again to find out\n",
             own->file);
    interrupt_says(EXIT_MAYBE, line);
    assent_status status = admin_order(own->db, text, *described, timeout_ms, described);
    interrupt_forget();
    own->ordered |= status == ASSENT_OK;
    /* This command has parsed the file, so the coordinator's parser is the older one. */
    if (status != ASSENT_OK && strstr(assent_error(), "Unexpected key: writes") != NULL)
        return command_fail_status(call, status,
                                   "upgrade all nodes first: a coordinator runs a version of "
                                   "Assent that does not know the setting writes");
    return status == ASSENT_OK ? 0 : command_fail_status(call, status, assent_error());
}

static int wait_for(const struct command_call *call, uint32_t described,
                    const struct cluster *leaves)
{
    const struct apply_call *own = call->own;
    const struct apply_wait wait = {call,   own->db,     described,
                                    leaves, own->before, own->differences == 0};
    interrupt_says(EXIT_INTERRUPTED,
                   "\n"
                   "assent: apply: interrupted: the cluster goes on by itself; the same command "
                   "shows its progress and completes any remaining steps\n");
    int rc = apply_wait(&wait);
    interrupt_forget();
    return rc;
}

/* The next file to order, parsed: with those who have to leave first, or the one that was given. */
static struct cluster *next_step(struct apply_call *own, struct writer *text, char *why,
                                 size_t why_size)
{
    char fault[512];
    text->len = 0;
    if (!text_with_leaving(admin_view(own->db), own->next, text))
        writer_raw(text, own->text.data, own->text.len);
    struct cluster *step =
        cluster_parse((const char *)text->data, text->len, "", fault, sizeof fault);
    if (step == NULL) /* ":LINE: " would be of a text that nobody sees */
        snprintf(why, why_size,
                 "a removed node remains a member until it has left the cluster, and until then it "
                 "conflicts with the new configuration: %s",
                 fault + 1 + strcspn(fault + 1, " ") + 1);
    return step;
}

static bool same_cluster(const struct cluster *a, const struct cluster *b)
{
    struct cluster_difference *difference = cluster_compare(a, b);
    bool same = difference[0].text[0] == '\0';
    free(difference);
    return same;
}

/* Each turn brings a file into force, if it is not, and waits for what follows from it. */
static int carry_out(struct command_call *call)
{
    struct apply_call *own = call->own;
    struct writer text = {0};
    bool last = false;
    int rc = 0;
    command_output_flush(); /* in a log, what changes comes before the progress */
    while (rc == 0 && !last) {
        char why[DETAIL_BYTES_MAX];
        const struct view *view = admin_view(own->db);
        struct cluster *step = next_step(own, &text, why, sizeof why);
        uint32_t described = view->map->described;
        if (step == NULL)
            rc = command_fail(EX_CONFIG, "apply: %s: %s", own->file, why);
        last = step != NULL && step->nodes == own->next->nodes;
        if (rc == 0 && ((own->blind && !own->ordered) || !same_cluster(view->cluster, step)))
            rc = order(call, writer_view(&text), &described);
        if (rc == 0)
            rc = wait_for(call, described, last ? NULL : own->next);
        cluster_free(step);
    }
    writer_free(&text);
    return rc;
}

/* ---- telling ---- */

static void print_difference(const struct apply_call *own)
{
    printf("%s:\n", own->file);
    for (int i = 0; i < own->differences; i++)
        printf("%s %s\n", own->difference[i].warns ? "!" : " ", own->difference[i].text);
}

/* Whether the file has a node no more that the one before had. */
static bool is_gone(const struct apply_call *own, const struct cluster_node *node)
{
    return cluster_node(own->next, node->id) == NULL;
}

static void print_json(const struct apply_call *own)
{
    json_t *changes = json_array(), *off = json_array();
    for (int i = 0; i < own->differences; i++)
        json_array_append_new(changes, json_pack("{s:s, s:b}", "text", own->difference[i].text,
                                                 "warns", own->difference[i].warns));
    for (int i = 0; i < own->before->nodes; i++)
        if (own->ordered && is_gone(own, &own->before->node[i]))
            json_array_append_new(off, json_string(own->before->node[i].name));
    command_json_print(json_pack("{s:o, s:b, s:i, s:o}", "changes", changes, "applied",
                                 own->ordered, "map", (int)admin_view(own->db)->map->number,
                                 "may_be_switched_off", off));
}

static void print_end(const struct command_call *call)
{
    const struct apply_call *own = call->own;
    const char *file = command_cluster_file(call);
    printf("done: the cluster is as %s says\n", own->file);
    for (int i = 0; own->ordered && i < own->before->nodes; i++)
        if (is_gone(own, &own->before->node[i]))
            printf("%s may be switched off\n", own->before->node[i].name);
    if (!same_file(own->file, file) && !same_cluster(admin_opened(own->db).cluster, own->next))
        printf("start nodes and applications with %s from now on: %s is out of date\n", own->file,
               file);
}

/* ---- the subcommand ---- */

static bool has_key(const struct cluster_client *client, const uint8_t *key)
{
    bool has = false;
    for (int i = 0; client != NULL && i < client->keys; i++)
        has |= memcmp(client->key[i], key, NOISE_KEY_BYTES) == 0;
    return has;
}

/* Whether anybody holds the key of another admin cannot be seen here: that this one is held can.
 * Who is no admin now is refused by the coordinators. */
static int check_stays_admin(const struct apply_call *own)
{
    const struct admin_opened opened = admin_opened(own->db);
    const char *name = opened.client;
    const struct cluster_client *was = cluster_client_named(own->before, name);
    const struct cluster_client *is = cluster_client_named(own->next, name);
    if ((!own->blind && (was == NULL || !was->admin)) ||
        (has_key(is, opened.public_key) && is->admin))
        return 0;
    return command_fail(EX_USAGE,
                        "apply: %s: with this file, the key of this command would be no admin's "
                        "key, which could lock every administrator out. To change the key of "
                        "client %s, first apply a file with both keys, then apply this file using "
                        "the new key. Or apply it as another admin (--client)",
                        own->file, name);
}

/* To how many nodes the client is connected with this key. */
static int connected_to(const struct apply_call *own, const char *client, const char *key)
{
    char name[64];
    uint64_t connections;
    int nodes = 0;
    snprintf(name, sizeof name, "client.%s.%s", client, key);
    for (size_t i = 0; i < own->nodes; i++)
        nodes +=
            node_status_number(admin_node_status(own->said, own->nodes, i), name, &connections);
    return nodes;
}

/* A warning more for each key that goes while programs are connected with it. */
static void warn_of_connected(struct apply_call *own, const struct cluster_client *was)
{
    const struct cluster_client *is = cluster_client_named(own->next, was->name);
    for (int i = 0; i < was->keys; i++) {
        char key[2 * FIGURES_KEY_BYTES + 1];
        bytes_hex(bytes_of(was->key[i], FIGURES_KEY_BYTES), key);
        int nodes = has_key(is, was->key[i]) ? 0 : connected_to(own, was->name, key);
        if (nodes == 0)
            continue;
        own->difference =
            xrealloc(own->difference, ((size_t)own->differences + 1) * sizeof *own->difference);
        struct cluster_difference *d = &own->difference[own->differences++];
        d->warns = true;
        snprintf(
            d->text, sizeof d->text,
            "client %s is connected with key %s... to %d node%s, and will be cut off: %s first",
            was->name, key, nodes, nodes == 1 ? "" : "s",
            is == NULL ? "stop its programs" : "start its programs with another key");
    }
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

/* What would change, and that it can be done. */
static int look(const struct command_call *call)
{
    struct apply_call *own = call->own;
    const struct view *view = admin_view(own->db);
    struct writer text = {0};
    char why[DETAIL_BYTES_MAX] = "";
    if (lacks_a_replica(view))
        return command_fail(EX_USAGE,
                            "apply: %s lacks a participant that still holds keys, so it is not the "
                            "file with which the nodes were started: restore that file, and make "
                            "your changes in a copy",
                            command_cluster_file(call));
    own->before = view->cluster;
    own->blind = view->map->described == 0 && same_file(own->file, command_cluster_file(call));
    own->difference = cluster_compare(view->cluster, own->next);
    while (own->difference[own->differences].text[0] != '\0')
        own->differences++;
    for (int i = 0; i < own->before->clients; i++)
        warn_of_connected(own, &own->before->client[i]);
    struct cluster *step = next_step(own, &text, why, sizeof why);
    struct map *plan =
        step == NULL ? NULL : cluster_plan(view->cluster, view->map, step, why, sizeof why);
    int rc = plan == NULL ? command_fail(EX_USAGE, "apply: %s: %s", own->file, why)
                          : check_stays_admin(own);
    bool told = rc == 0 && call->output != OUTPUT_JSON;
    if (told && own->differences > 0) {
        print_difference(own);
        print_copies(own, step, plan);
        apply_modes_print(view, step, plan);
        for (const struct wait *w = own->waits; w->text[0] != '\0'; w++)
            printf("! %s\n", w->text);
    } else if (told && own->blind) {
        printf("%s is the file given as --cluster, and no other file has been applied yet, so its "
               "changes cannot be listed\n",
               own->file);
    } else if (told) {
        printf("nothing to change: the cluster file in force says the same as %s\n", own->file);
    }
    /* Else the coordinators say so, and what else is in the way. */
    if (rc == 0 && own->dry_run && view->cluster->lease_ms == 0 &&
        (own->differences > 0 || own->blind))
        rc = command_fail(
            EX_CONFIG,
            "apply: this cluster cannot change online because leases are off: write 'lease: "
            "1200ms' under 'times' in its cluster file, and restart all nodes with that file");
    map_free(plan);
    cluster_free(step);
    writer_free(&text);
    return rc;
}

static bool adds_coordinators(const struct apply_call *own)
{
    bool adds = false;
    for (int i = 0; i < own->next->coordinators; i++)
        adds |= cluster_node(own->before, own->next->coordinator[i]) == NULL;
    return adds;
}

static bool answers(const assent_node *nodes, size_t n, const char *name)
{
    bool reachable = false;
    for (size_t i = 0; i < n; i++)
        reachable |= nodes[i].reachable && strcmp(nodes[i].name, name) == 0;
    return reachable;
}

/* Names of the file's coordinators that do not answer, be they new or not; how many. */
static int silent_coordinators(const struct apply_call *own, assent *db, char *names, size_t size)
{
    assent_node *nodes = NULL;
    size_t n = 0, len = 0;
    int silent = 0;
    *names = '\0';
    if (assent_nodes(db, LOOK_TIMEOUT_MS, &nodes, &n) != ASSENT_OK)
        n = 0;
    for (int i = 0; i < own->next->coordinators; i++) {
        const char *name = cluster_node(own->next, own->next->coordinator[i])->name;
        if (answers(nodes, n, name) || answers(own->said, own->nodes, name))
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
static int ask_coordinators(const struct command_call *call)
{
    const struct apply_call *own = call->own;
    const struct timespec turn = {0, 500000000};
    const int all = own->next->coordinators;
    char names[256];
    int silent = all;
    assent_options opened;
    assent *db;
    if (!adds_coordinators(own))
        return 0;
    int rc = command_options(call, &opened);
    opened.cluster_file = own->file;
    if (rc != 0 || admin_open_as_written(&db, &opened) != ASSENT_OK)
        return rc == 0 ? command_fail(EX_CONFIG, "apply: %s: %s", own->file, assent_error()) : rc;
    for (int i = 0; i < START_LOOKS && silent > (all - 1) / 2; i++) { /* they may have just begun */
        if (i > 0)
            nanosleep(&turn, NULL);
        silent = silent_coordinators(own, db, names, sizeof names);
    }
    assent_close(db);
    return silent <= (all - 1) / 2
               ? 0
               : command_fail(EX_UNAVAILABLE,
                              "apply: %s: no answer. After this change, every commit needs %d of "
                              "%d coordinators: start the new ones first, using %s, or correct "
                              "their addresses in that file",
                              names, all / 2 + 1, all, own->file);
}

static int run(struct command_call *call)
{
    struct apply_call *own = call->own;
    own->file = call->word[0];
    int rc = read_file(call);
    if (rc == 0)
        rc = command_open(call, &own->db);
    if (rc == 0)
        rc = ask_for_map(call);
    if (rc == 0)
        rc = look(call);
    if (rc == 0 && !own->dry_run)
        rc = ask_coordinators(call);
    if (rc == 0 && (own->differences > 0 || own->blind) && !own->dry_run)
        rc = ask(call);
    if (rc == 0 && !own->dry_run)
        rc = carry_out(call);
    if (rc == 0 && call->output == OUTPUT_JSON)
        print_json(own);
    else if (rc == 0 && !own->dry_run)
        print_end(call);
    free(own->difference);
    free(own->waits);
    assent_nodes_free(own->said);
    if (own->db != NULL)
        assent_close(own->db);
    cluster_free(own->next);
    writer_free(&own->text);
    return rc;
}

const struct command command_apply = {
    .name = "apply",
    .words = "FILE",
    .words_min = 1,
    .words_max = 1,
    .summary = "Apply a changed cluster file to a running cluster",
    .detail = "The command lists the changes in FILE and asks for confirmation. It then waits "
              "until every participant has copied the keys that FILE assigns to it, and removed "
              "participants have released theirs. It also waits for a change of 'writes' or of a "
              "prefix's primary. If you interrupt the command, the cluster "
              "continues the change; run it again with the same FILE to resume waiting. If the "
              "change is not allowed, the command explains what to do and exits with status 64.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct apply_call),
    .run = run,
};
