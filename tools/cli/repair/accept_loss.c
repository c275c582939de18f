/* `assent accept-loss`: a node continues with a disk that was restored to an earlier state. */
#include <stdlib.h>
#include <uv.h>

#include "lib/cluster/loss.h"
#include "lib/system/clock.h"
#include "tools/cli/repair/doubt.h"
#include "tools/cli/repair/rescue.h"
#include "tools/cli/subcommands.h"
#include "tools/common/show.h"
#include "tools/status/rollbacks.h"
#include "tools/status/waits.h"

#define TURN_MS   200u
#define RECORD_MS 20000u
#define WAIT_US   60000000u

enum { OPTION_CONFIRM = 0x100 };

struct accept_call {
    const char *confirm;
    struct admin_login login;
    assent *db;
    struct node_rollback found;
    struct node_set coordinators; /* All that are rolled back. */
    bool answers;
};

static const struct argp_option options[] = {
    {"confirm", OPTION_CONFIRM, "NODE", 0, "Confirm with the node's name, instead of at the prompt",
     0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    if (key == OPTION_CONFIRM)
        ((struct accept_call *)call->own)->confirm = arg;
    return 0;
}

static int look(const struct command_call *call)
{
    struct accept_call *own = call->own;
    struct cluster_state *state = cluster_state_ask(own->db, doubt_timeout_ms(call));
    node_rollback_free(&own->found);
    own->found = node_rollback_of(state, call->word[0]);
    own->answers = cluster_state_named(state, call->word[0])->reachable;
    EACH_NODE (node, state)
        if (node->role == ROLE_COORDINATOR)
            node_set_put(&own->coordinators, node->id, node->rolled_back != 0);
    cluster_state_free(state);
    if (own->found.node == NULL)
        return command_fail(
            EX_USAGE, "accept-loss: the cluster has no node '%s': 'assent status' lists the nodes",
            call->word[0]);
    if (!own->answers)
        return command_fail(EX_UNAVAILABLE,
                            "accept-loss: %s does not answer: start it, and run the command again",
                            call->word[0]);
    return 0;
}

/* The gateways must know of the loss before they can read the older receipts. */
static int record_loss(const struct accept_call *own)
{
    const struct view *view = admin_view(own->db);
    const uint64_t from_ms = own->found.rollback.from_ms, skew_ms = view->cluster->clock_ahead_ms;
    struct writer lines = {0};
    if (own->found.prefixes == 0)
        return 0;
    loss_write_possible(&lines, own->found.prefix, own->found.prefixes,
                        from_ms > skew_ms && !own->found.lacks_older ? from_ms - skew_ms : 0);
    const assent_status status =
        admin_order(own->db, writer_view(&lines), view->map->described, RECORD_MS, NULL);
    writer_free(&lines);
    if (status == ASSENT_OK)
        return 0;
    return command_fail(status == ASSENT_DENIED ? command_exit_of(status) : EX_UNAVAILABLE,
                        "accept-loss: nothing was changed, because the coordinators have not "
                        "recorded the loss: %s",
                        assent_error());
}

static int accept_at_node(const struct command_call *call)
{
    const struct accept_call *own = call->own;
    if (own->found.node->role == ROLE_COORDINATOR)
        return rescue_restored(call, &own->login, &own->coordinators);
    const int rc = record_loss(own);
    return rc != 0 ? rc : doubt_accept_loss(call, own->db, own->found.node->id, 0);
}

static bool waits(const struct node_rollback *r)
{
    return r->needs_operator || (r->unconfirmed && r->rollback.stage == ROLLBACK_OVER);
}

static void print_plan(const struct node_rollback *r)
{
    if (r->facts == 0)
        printf("%s will serve its data directory without a check by its peers.\n", r->node->name);
    else
        command_print_line(stdout, "%.*s%s", r->facts, r->text,
                           r->node->role == ROLE_COORDINATOR
                               ? "The outcomes of earlier transactions may be unknown afterwards."
                               : "Transactions from that time may remain half applied.");
}

static json_t *result_json(const struct node_rollback *r, bool accepted)
{
    json_t *json = json_pack("{s:s, s:b}", "node", r->node->name, "accepted", accepted);
    if (accepted && r->facts > 0) {
        json_object_set_new(json, "from_ms",
                            json_integer(r->lacks_older ? 0 : (json_int_t)r->rollback.from_ms));
        json_object_set_new(json, "to_ms", json_integer((json_int_t)r->rollback.to_ms));
    }
    return json;
}

static int accept_and_wait(const struct command_call *call)
{
    const struct accept_call *own = call->own;
    if (call->output != OUTPUT_JSON)
        print_plan(&own->found);
    if (!cluster_is_admin(admin_view(own->db)->cluster, admin_opened(own->db).client))
        return command_fail_status(call, ASSENT_DENIED,
                                   "only a client with 'admin: true' may do this");
    int rc = doubt_confirm(call, "the node's name", call->word[0], own->confirm);
    if (rc == 0)
        rc = accept_at_node(call);
    const uint64_t end_us = clock_now_us() + WAIT_US;
    while (rc == 0 && (rc = look(call)) == 0 && waits(&own->found)) {
        if (clock_now_us() > end_us)
            return command_fail(
                EX_UNAVAILABLE,
                "accept-loss: the loss is accepted, but %s does not serve yet: see 'assent status'",
                call->word[0]);
        uv_sleep(TURN_MS);
    }
    return rc;
}

static int run(struct command_call *call)
{
    struct accept_call *own = call->own;
    int rc = command_login(call, &own->login);
    if (rc == 0)
        rc = command_open(call, &own->db);
    if (rc == 0)
        rc = look(call);
    const bool needed = rc == 0 && waits(&own->found);
    const struct node_rollback before = own->found; /* Its arrays do not last. */
    if (needed)
        rc = accept_and_wait(call);
    if (rc == 0 && call->output == OUTPUT_JSON)
        command_json_print(result_json(&before, needed));
    else if (rc == 0 && needed)
        printf("done: %s continues without the missing records\n", call->word[0]);
    else if (rc == 0)
        command_print_line(stdout, "nothing to accept: %s",
                           own->found.text != NULL ? own->found.text : "the node reports no loss");
    node_rollback_free(&own->found);
    assent_close(own->db);
    admin_login_free(&own->login);
    return rc;
}

const struct command command_accept_loss = {
    .name = "accept-loss",
    .words = "NODE",
    .words_min = 1,
    .words_max = 1,
    .summary = "Let a node continue with a disk that was restored from a snapshot",
    .detail = "A node refuses to serve if its data directory is older than its peers remember. If "
              "no other node has the missing records, this command shows what is missing and lets "
              "the node continue without it. Transactions from that time may remain half applied. "
              "The command changes nothing if the node can recover by itself. It requires an "
              "admin client.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct accept_call),
    .run = run,
};
