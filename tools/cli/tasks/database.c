/* `assent database drain` and `assent database resume` (docs/guides/database-maintenance.md). */
#include "tools/cli/subcommands.h"

#include <uv.h>

#include "lib/protocol/sql/candidate.h"
#include "lib/system/clock.h"
#include "tools/cli/tasks/task.h"
#include "tools/common/show.h"

#define WAIT_MS   300000u
#define ANSWER_MS 3000u
#define TURN_MS   100u

enum { OPTION_URL = 256 };

struct database_call {
    struct change change;
    const char *url;
};

static const struct argp_option drain_options[] = {CHANGE_WAIT_OPTION, CHANGE_OPTIONS, {0}};
static const struct argp_option resume_options[] = {
    {"url", OPTION_URL, "URL", 0, "Continue at this URL, also in the standbys that had the old one",
     0},
    CHANGE_WAIT_OPTION,
    CHANGE_OPTIONS,
    {0}};

static int option(struct command_call *call, int key, char *arg)
{
    struct database_call *own = call->own;
    if (!change_option(&own->change, key))
        own->url = arg;
    return 0;
}

static bool drains(const struct change *c)
{
    return c->call->command == &command_database_drain;
}

static int edit(struct change *c, struct cluster *draft, void *arg)
{
    const struct database_call *own = arg;
    const struct cluster_node *node = cluster_node_named(draft, c->call->word[0]);
    if (node == NULL || !cluster_has_database(node) || cluster_is_standby(node))
        return task_fail(
            c, EX_USAGE,
            "the cluster has no database '%.80s': run 'assent status' to see the names",
            c->call->word[0]);
    draft->node[node - draft->node].database.drained = drains(c);
    if (own->url != NULL)
        draft_set_url(draft, node, own->url);
    return 0;
}

static const char resumed[] = "another command has resumed";

/* Returns what the command is waiting for, or NULL. */
static const char *obstacle(const struct change *c, const struct cluster_state *state,
                            const struct node_state *owner)
{
    if (!owner->answered)
        return "its participant does not answer";
    if (owner->file_of_map != state->view->map->described)
        return "its participant does not have the active cluster file";
    if (owner->database_up == 0)
        return "its participant cannot use the database";
    if (drains(c) && owner->database_draining == 0)
        return resumed;
    if (drains(c))
        return owner->database_drained != 0 ? NULL : "transactions may still be prepared there";
    return owner->database_draining == 0 ? NULL : "its participant still refuses transactions";
}

static int give_up(const struct change *c, const struct node_state *owner, const char *why)
{
    if (why == resumed)
        return task_fail(c, EXIT_ABORTED, "%s %s, so it is not drained", why, c->call->word[0]);
    EACH_ROW (row, &owner->database_warning)
        command_print_line(stderr, "WARNING: %s: %s", owner->name, row->text);
    return task_fail(c, EXIT_ABORTED,
                     "the cluster has stored the setting for %s, but %s: correct that or wait, and "
                     "run the command again",
                     c->call->word[0], why);
}

static int await_owner(const struct change *c)
{
    const uint32_t wait_ms = c->call->timeout_ms == 0 ? WAIT_MS : c->call->timeout_ms;
    const uint64_t end_us = clock_now_us() + wait_ms * UINT64_C(1000);
    for (const char *said = NULL;; uv_sleep(TURN_MS)) {
        struct cluster_state *state = cluster_state_ask(c->db, ANSWER_MS);
        const node_id first = cluster_state_named(state, c->call->word[0])->id;
        const struct node_state *owner =
            cluster_state_node(state, map_owner(state->view->map, first));
        const char *why = obstacle(c, state, owner);
        const int rc = why == resumed || (why != NULL && clock_now_us() >= end_us)
                           ? give_up(c, owner, why)
                           : 0;
        if (why == NULL && drains(c) && owner->database_prepared > 0)
            fprintf(stderr,
                    "warning: the server has prepared transactions of other databases or programs "
                    "(%u)\n",
                    (unsigned)owner->database_prepared);
        cluster_state_free(state);
        if (why == NULL || rc != 0)
            return rc;
        if (why != said)
            fprintf(stderr, "waiting for %s: %s\n", c->call->word[0], why);
        said = why;
    }
}

static int run(struct command_call *call)
{
    struct database_call *own = call->own;
    return task_run_until(&own->change, call, edit, own, await_owner);
}

const struct command command_database_drain = {
    .name = "database drain",
    .words = "DATABASE",
    .words_min = 1,
    .words_max = 1,
    .summary = "Refuse a database's transactions, and wait until none is prepared",
    .detail = "New transactions abort with UNREACHABLE, which is retryable, until you run 'assent "
              "database resume'. That also holds after restarts and takeovers. If a transaction is "
              "still prepared after the --timeout (default: 5m), the exit status is 1.",
    .connects = true,
    .options = drain_options,
    .option = option,
    .own_size = sizeof(struct database_call),
    .run = run,
};

const struct command command_database_resume = {
    .name = "database resume",
    .words = "DATABASE",
    .words_min = 1,
    .words_max = 1,
    .summary = "Let a drained database take transactions again",
    .detail = "The command waits until the participant can use the database. If it cannot after "
              "the --timeout (default: 5m), the exit status is 1.",
    .connects = true,
    .options = resume_options,
    .option = option,
    .own_size = sizeof(struct database_call),
    .run = run,
};
