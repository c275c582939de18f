/* `assent status`: every node of the cluster file, what it says of itself or why it is not
 * reachable. */
#include "tools/cli/cluster/status_away.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "clients/c/admin.h"
#include "lib/base/version.h"
#include "tools/cli/subcommands.h"
#include "tools/cli/cluster/status_databases.h"
#include "tools/cli/cluster/status_doubt.h"
#include "tools/cli/cluster/status_followers.h"
#include "tools/cli/cluster/status_kept.h"
#include "tools/cli/cluster/status_majority.h"
#include "tools/cli/cluster/status_masters.h"
#include "tools/common/show.h"
#include "tools/common/unanswered.h"
#include "tools/status/failovers.h"
#include "tools/status/findings.h"
#include "tools/status/impairment_text.h"
#include "tools/status/node_status.h"
#include "tools/status/own_file.h"
#include "tools/status/rollbacks.h"
#include "tools/status/waits.h"

/* Long enough for handshakes across the world; `status` is asked when something is wrong. */
#define STATUS_TIMEOUT_MS 3000u

/* The number as text, or "-" for a node that has none of the kind. */
static const char *cell(const assent_node *node, const char *name, char out[24])
{
    uint64_t n;
    if (node->reachable && node_status_number(node->text, name, &n))
        snprintf(out, 24, "%" PRIu64, n);
    else
        snprintf(out, 24, "-");
    return out;
}

static void print_table(const assent_node *nodes, size_t n)
{
    size_t name_width = 4, dc_width = 10;
    for (size_t i = 0; i < n; i++) {
        size_t name = strlen(nodes[i].name), dc = strlen(nodes[i].datacenter);
        name_width = name > name_width ? name : name_width;
        dc_width = dc > dc_width ? dc : dc_width;
    }
    printf("%-*s  %-*s  %-11s  %11s  %8s  %8s  %7s  %10s  version\n", (int)name_width, "node",
           (int)dc_width, "datacenter", "role", "incarnation", "rtt", "in doubt", "leading",
           "recovering");
    for (size_t i = 0; i < n; i++) {
        const assent_node *node = &nodes[i];
        char doubt[24], leading[24], recovering[24], incarnation[24], rtt[COMMAND_TIME_TEXT];
        printf("%-*s  %-*s  %-11s  ", (int)name_width, node->name, (int)dc_width, node->datacenter,
               node->role);
        if (!node->reachable) {
            printf("not reachable: %s\n", node->why);
            continue;
        }
        snprintf(incarnation, sizeof incarnation, "%u", node->incarnation);
        char version[VERSION_TEXT] = "-";
        node_status_word(admin_node_status(nodes, n, i), "version", version, sizeof version);
        printf("%11s  %8s  %8s  %7s  %10s  %s\n", incarnation,
               node->rtt_us == 0 ? "-" : command_us_text(node->rtt_us, rtt),
               cell(node, "in_doubt", doubt), cell(node, "leading", leading),
               cell(node, "recovering", recovering), version);
    }
}

/* The lines of a node's text: numbers as numbers, the rest as text. */
static json_t *json_counters(const char *text)
{
    json_t *json = json_object();
    struct node_status_line line;
    while (node_status_next(&text, "", &line)) {
        struct bytes rest = line.value;
        int64_t n;
        bool number = node_status_take_signed(&rest, &n) && rest.len == 0;
        json_object_setn_new(json, (const char *)line.name.data, line.name.len,
                             number ? json_integer(n)
                                    : json_stringn((const char *)line.value.data, line.value.len));
    }
    return json;
}

static void print_json(const struct view *view, const assent_node *nodes, size_t n)
{
    json_t *array = json_array();
    for (size_t i = 0; i < n; i++) {
        const assent_node *node = &nodes[i];
        json_t *json = json_pack("{s:s, s:s, s:s, s:b}", "name", node->name, "role", node->role,
                                 "datacenter", node->datacenter, "reachable", node->reachable);
        if (node->reachable) {
            json_object_set_new(json, "incarnation", json_integer(node->incarnation));
            json_object_set_new(json, "rtt_us", json_integer(node->rtt_us));
            json_object_set_new(json, "counters", json_counters(node->text));
            char version[VERSION_TEXT];
            if (node_status_word(admin_node_status(nodes, n, i), "version", version,
                                 sizeof version))
                json_object_set_new(json, "version", json_string(version));
        } else {
            json_object_set_new(json, "why", json_string(node->why));
        }
        json_array_append_new(array, json);
    }
    struct wait *waits = waits_find(view, nodes, n);
    struct impairments impairments = impairments_of_nodes(view, nodes, n);
    struct failover_review *reviews = failover_reviews_find(view, nodes, n);
    command_json_print(json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "nodes", array, "away",
        status_away_json(view, nodes, n), "followers", status_followers_json(view, nodes, n),
        "kept", status_kept_json(nodes, n), "waits", waits_json(waits), "impairments",
        impairments_json(view, &impairments), "majority", status_majority_json(view, nodes, n),
        "failovers", failover_reviews_json(reviews)));
    free(reviews);
    impairments_free(&impairments);
    free(waits);
}

/* Transactions go on with it, but what people do by that clock does not fit. */
static void print_clocks(const assent_node *nodes, size_t n)
{
    uint64_t ms;
    for (size_t i = 0; i < n; i++) {
        bool ahead = node_status_number(nodes[i].text, "clock_ahead_ms", &ms);
        if (ahead || node_status_number(nodes[i].text, "clock_behind_ms", &ms))
            printf(
                "WARNING: the clock of %s is %.1f s %s most coordinators' clocks: synchronize it\n",
                nodes[i].name, (double)ms / 1000, ahead ? "ahead of" : "behind");
    }
    for (size_t i = 0; i < n; i++) {
        if (node_status_number(nodes[i].text, "timestamps_ahead_ms", &ms) && ms > 0) {
            printf("WARNING: " FINDINGS_TIMESTAMPS_AHEAD "\n", (double)ms / 1000);
            break;
        }
    }
}

static void print_impairments(const struct view *view, const assent_node *nodes, size_t n)
{
    struct impairments all = impairments_of_nodes(view, nodes, n);
    for (size_t i = 0; i < all.n; i++) {
        char *text = impairment_text(view, &all.item[i]);
        printf("WARNING: %s\n", text);
        free(text);
    }
    impairments_free(&all);
}

static void print_failovers(const struct view *view, const assent_node *nodes, size_t n)
{
    struct failover_review *reviews = failover_reviews_find(view, nodes, n);
    for (const struct failover_review *r = reviews; r->text[0] != '\0'; r++)
        command_print_line(stdout, "WARNING: %s", r->text);
    free(reviews);
}

static void print_rollbacks(const struct view *view, const assent_node *nodes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct node_rollback r = node_rollback_of(view, nodes, n, nodes[i].name);
        if (r.text != NULL)
            command_print_line(stdout, "WARNING: %s", r.text);
        node_rollback_free(&r);
    }
}

static void show(const struct command_call *call, const struct view *view, const assent_node *nodes,
                 size_t n)
{
    if (call->output == OUTPUT_JSON) {
        print_json(view, nodes, n);
        return;
    }
    print_table(nodes, n);
    char misfit[OWN_FILE_TEXT];
    if (own_file_misfits(command_cluster_file(call), view, nodes, n, misfit))
        command_print_line(stdout, "WARNING: %s", misfit);
    print_rollbacks(view, nodes, n);
    print_impairments(view, nodes, n);
    status_away_print(view, nodes, n);
    status_majority_print(view, nodes, n);
    status_followers_print(view, nodes, n);
    status_kept_print(nodes, n);
    status_masters_print(view, nodes, n);
    status_databases_print(nodes, n);
    struct wait *waits = waits_find(view, nodes, n);
    for (const struct wait *w = waits; w->text[0] != '\0'; w++)
        printf("WARNING: %s\n", w->text);
    free(waits);
    status_doubt_print(nodes, n);
    print_failovers(view, nodes, n);
    print_clocks(nodes, n);
}

static int run(struct command_call *call)
{
    assent *db;
    assent_node *nodes;
    size_t n, reachable = 0;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    uint32_t timeout_ms = call->timeout_ms == 0 ? STATUS_TIMEOUT_MS : call->timeout_ms;
    assent_status status = waits_ask(db, timeout_ms, &nodes, &n);
    if (status != ASSENT_OK) {
        rc = command_fail_status(call, status, assent_error());
    } else {
        show(call, admin_view(db), nodes, n);
        for (size_t i = 0; i < n; i++)
            reachable += nodes[i].reachable;
        const size_t fault = unanswered_find_callers_fault(nodes, n);
        if (reachable == 0 && fault < n)
            rc = command_fail(EX_UNAVAILABLE, "status: no node of %s is reachable. %s",
                              command_cluster_file(call),
                              unanswered_advice(unanswered_cause(nodes, n, fault)));
        else if (reachable == 0)
            rc = command_fail(
                EX_UNAVAILABLE,
                "status: no node of %s is reachable: start the nodes, or check their logs",
                command_cluster_file(call));
        assent_nodes_free(nodes);
    }
    assent_close(db);
    return rc;
}

const struct command command_status = {
    .name = "status",
    .words = "",
    .summary = "Show the state of every node",
    .detail =
        "For each node, the table shows whether it is reachable, how many transactions it "
        "has in doubt, is leading or is recovering, and which version it runs. "
        "For each prefix with 'writes: majority', "
        "the command shows the primary, the standbys and the primary that would commit fastest. "
        "Use -o json to see all of the nodes' "
        "metrics. The exit status is 69 if no node is reachable.",
    .connects = true,
    .run = run,
};
