/* `assent status`: every node of the cluster file, what it says of itself or why it is not
 * reachable. */
#include "tools/cli/cluster/status_away.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/subcommands.h"
#include "tools/cli/cluster/receipts.h"
#include "tools/cli/cluster/status_databases.h"
#include "tools/status/status_doubt.h"
#include "tools/cli/cluster/status_followers.h"
#include "tools/cli/cluster/status_kept.h"
#include "tools/cli/cluster/status_majority.h"
#include "tools/status/status_masters.h"
#include "tools/common/show.h"
#include "tools/common/unanswered.h"
#include "tools/status/blocks/availability.h"
#include "tools/status/change_state.h"
#include "tools/status/databases.h"
#include "tools/status/failovers.h"
#include "tools/status/findings.h"
#include "tools/status/impairment_text.h"
#include "tools/status/own_file.h"
#include "tools/status/rollbacks.h"
#include "tools/status/waits.h"

/* Long enough for handshakes across the world; `status` is asked when something is wrong. */
#define STATUS_TIMEOUT_MS 3000u

enum { OPTION_ALL = 256 };

/* The number as text, or "-" for a node that has none of the kind. */
static const char *cell(bool known, uint64_t n, char out[24])
{
    if (known)
        snprintf(out, 24, "%" PRIu64, n);
    else
        snprintf(out, 24, "-");
    return out;
}

static void print_table(const struct cluster_state *state, bool is_summary)
{
    size_t name_width = 4, dc_width = 10;
    EACH_NODE (node, state) {
        size_t name = strlen(node->name), dc = strlen(node->datacenter);
        name_width = name > name_width ? name : name_width;
        dc_width = dc > dc_width ? dc : dc_width;
    }
    printf("%-*s  %-*s  %-11s  %11s  %8s  %8s  %7s  %10s  version\n", (int)name_width, "node",
           (int)dc_width, "datacenter", "role", "incarnation", "rtt", "in doubt", "leading",
           "recovering");
    for (size_t i = 0; i < state->nodes; i++) {
        const struct node_state *node = &state->node[i];
        char doubt[24], leading[24], recovering[24], incarnation[24], rtt[COMMAND_TIME_TEXT];
        if (is_summary && cluster_has_database(&state->view->cluster->node[i]))
            continue;
        printf("%-*s  %-*s  %-11s  ", (int)name_width, node->name, (int)dc_width, node->datacenter,
               role_name(node->role));
        if (!node->reachable) {
            printf("not reachable: %s\n", node->why);
            continue;
        }
        snprintf(incarnation, sizeof incarnation, "%u", state->answer[i].incarnation);
        printf("%11s  %8s  %8s  %7s  %10s  %s\n", incarnation,
               state->answer[i].rtt_us == 0 ? "-" : command_us_text(state->answer[i].rtt_us, rtt),
               cell(node->has.in_doubt, node->in_doubt, doubt),
               cell(node->has.leading, node->leading, leading),
               cell(node->has.recovering, node->recovering, recovering),
               node->version == NULL ? "-" : node->version);
    }
}

/* Several nodes usually refuse the same program. */
static json_t *outdated_json(const struct cluster_state *state)
{
    json_t *seen = json_object(), *names = json_array();
    EACH_NODE (node, state)
        EACH_ROW (row, &node->outdated)
            if (json_object_get(seen, row->text) == NULL &&
                json_object_set_new(seen, row->text, json_true()) == 0)
                json_array_append_new(names, json_string(row->text));
    json_decref(seen);
    return names;
}

static void print_json(const struct cluster_state *state)
{
    json_t *array = json_array();
    for (size_t i = 0; i < state->nodes; i++) {
        const struct node_state *node = &state->node[i];
        json_t *json =
            json_pack("{s:s, s:s, s:s, s:b}", "name", node->name, "role", role_name(node->role),
                      "datacenter", node->datacenter, "reachable", node->reachable);
        if (node->reachable) {
            json_object_set_new(json, "incarnation", json_integer(state->answer[i].incarnation));
            json_object_set_new(json, "rtt_us", json_integer(state->answer[i].rtt_us));
            json_object_set_new(json, "counters", node_answer_json(&state->answer[i]));
            if (node->version != NULL)
                json_object_set_new(json, "version", json_string(node->version));
        } else {
            json_object_set_new(json, "why", json_string(node->why));
        }
        json_array_append_new(array, json);
    }
    struct wait *waits = waits_find(state);
    struct impairments impairments = impairments_find(state);
    struct failover_review *reviews = failover_reviews_find(state);
    command_json_print(json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "nodes", array, "away",
        status_away_json(state), "followers", status_followers_json(state), "kept",
        status_kept_json(state), "waits", waits_json(waits), "impairments",
        impairments_json(state->view, &impairments), "majority", status_majority_json(state),
        "failovers", failover_reviews_json(reviews), "change", change_state_json(state),
        "databases", databases_json(state), "refused_blocks",
        availability_json(state, RECEIPTS_PREFIX), "outdated", outdated_json(state)));
    free(reviews);
    impairments_free(&impairments);
    free(waits);
}

/* Transactions go on with it, but what people do by that clock does not fit. */
static void print_clocks(const struct cluster_state *state)
{
    EACH_NODE (node, state) {
        const bool ahead = node->has.clock_ahead_ms;
        const uint64_t ms = ahead ? node->clock_ahead_ms : node->clock_behind_ms;
        if (ahead || node->has.clock_behind_ms)
            printf(
                "WARNING: the clock of %s is %.1f s %s most coordinators' clocks: synchronize it\n",
                node->name, (double)ms / 1000, ahead ? "ahead of" : "behind");
    }
    EACH_NODE (node, state) {
        if (node->timestamps_ahead_ms > 0) {
            printf("WARNING: " FINDINGS_TIMESTAMPS_AHEAD "\n",
                   (double)node->timestamps_ahead_ms / 1000);
            break;
        }
    }
}

static void print_impairments(const struct cluster_state *state)
{
    struct impairments all = impairments_find(state);
    for (size_t i = 0; i < all.n; i++) {
        char *text = impairment_text(state->view, &all.item[i]);
        printf("WARNING: %s\n", text);
        free(text);
    }
    impairments_free(&all);
}

static void print_failovers(const struct cluster_state *state)
{
    struct failover_review *reviews = failover_reviews_find(state);
    for (const struct failover_review *r = reviews; r->text[0] != '\0'; r++)
        command_print_line(stdout, "WARNING: %s", r->text);
    free(reviews);
}

static void print_rollbacks(const struct cluster_state *state)
{
    EACH_NODE (node, state) {
        struct node_rollback r = node_rollback_of(state, node->name);
        if (r.text != NULL)
            command_print_line(stdout, "WARNING: %s", r.text);
        node_rollback_free(&r);
    }
}

static void print_outdated(const struct cluster_state *state)
{
    json_t *names = outdated_json(state);
    for (size_t i = 0; i < json_array_size(names); i++)
        command_print_line(stdout, "WARNING: %s " OUTDATED_ADVICE,
                           json_string_value(json_array_get(names, i)));
    json_decref(names);
}

static void show(const struct command_call *call, const struct cluster_state *state)
{
    if (call->output == OUTPUT_JSON) {
        print_json(state);
        return;
    }
    const bool wants_all = *(const bool *)call->own;
    const bool is_summary = !wants_all && status_databases_are_many(state);
    print_table(state, is_summary);
    (is_summary ? status_databases_print_summary : status_databases_print_table)(state);
    char misfit[OWN_FILE_TEXT];
    if (own_file_misfits(command_cluster_file(call), state, misfit))
        command_print_line(stdout, "WARNING: %s", misfit);
    print_rollbacks(state);
    print_impairments(state);
    status_away_print(state);
    status_majority_print(state);
    status_followers_print(state);
    status_kept_print(state);
    status_masters_print(state);
    status_databases_print(state, wants_all);
    struct change_state change = change_state_of(state);
    if (change.summary[0] != '\0' && !change.blocked)
        puts(change.summary);
    change_state_free(&change);
    struct wait *waits = waits_find(state);
    for (const struct wait *w = waits; w->text[0] != '\0'; w++)
        printf("WARNING: %s\n", w->text);
    free(waits);
    status_doubt_print(state);
    print_failovers(state);
    print_clocks(state);
    print_outdated(state);
}

static const struct argp_option options[] = {
    {"all", OPTION_ALL, NULL, 0, "List every database and participant, even of more than ten", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    (void)arg;
    *(bool *)call->own = key == OPTION_ALL;
    return 0;
}

static int run(struct command_call *call)
{
    assent *db;
    size_t reachable = 0;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    uint32_t timeout_ms = call->timeout_ms == 0 ? STATUS_TIMEOUT_MS : call->timeout_ms;
    struct cluster_state *state = cluster_state_ask(db, timeout_ms);
    show(call, state);
    EACH_NODE (node, state)
        reachable += node->reachable;
    const size_t fault = unanswered_find_callers_fault(state->answer, state->answers);
    if (reachable == 0 && fault < state->answers)
        rc = command_fail(
            EX_UNAVAILABLE, "status: no node of %s is reachable. %s", command_cluster_file(call),
            unanswered_advice(unanswered_cause(state->answer, state->answers, fault)));
    else if (reachable == 0)
        rc =
            command_fail(EX_UNAVAILABLE,
                         "status: no node of %s is reachable: start the nodes, or check their logs",
                         command_cluster_file(call));
    cluster_state_free(state);
    assent_close(db);
    return rc;
}

const struct command command_status = {
    .name = "status",
    .words = "",
    .summary = "Show the state of every node and database",
    .detail = "For each node, the table shows whether it is reachable, how many transactions it "
              "has in doubt, is leading or is recovering, and which version it runs. "
              "For each database, it shows the participant that owns it, how many of the cluster's "
              "transactions are prepared there, and how long ago the oldest began. "
              "For each prefix with 'writes: majority', "
              "the command shows the primary, the standbys and, if known, the fastest primary. "
              "Use -o json to see all of the nodes' "
              "metrics. The exit status is 69 if no node is reachable.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(bool),
    .run = run,
};
