/* Stores the target of a change, and follows the steps that the coordinators take toward it. */
#include "tools/cli/cluster/change.h"

#include "lib/cluster/write.h"
#include "lib/protocol/failover.h"
#include "tools/cli/cluster/apply_wait.h"
#include "tools/cli/cluster/step.h"
#include "tools/cli/tasks/task.h"
#include "tools/common/interrupt.h"
#include "tools/common/output.h"

#define ORDER_TIMEOUT_MS 10000u
#define BLOCKED_TURNS    12

static assent_status order(struct change *c, const struct blob *text)
{
    const struct command_call *call = c->call;
    char line[512];
    snprintf(line, sizeof line,
             "\n"
             "assent: %s: interrupted: whether %.300s became active is not known: run the same "
             "command again to find out\n",
             call->command->name, c->file == NULL ? "the change" : c->file);
    interrupt_says(EXIT_MAYBE, line);
    const assent_status status =
        admin_order(c->db, blob_bytes(text), c->described,
                    call->timeout_ms == 0 ? ORDER_TIMEOUT_MS : call->timeout_ms, NULL);
    interrupt_forget();
    return status;
}

static int explain(const struct change *c, assent_status status)
{
    if (status == ASSENT_MAP_CHANGED && c->file == NULL)
        return task_fail(
            c, command_exit_of(status),
            "the cluster could not make this change now: run the same command again (%s)",
            assent_error());
    return command_fail_status(c->call, status, assent_error());
}

/* The coordinators may have taken steps while the operator read the plan. Those are no conflict,
 * except for a cancellation, which describes the step at which it was planned. */
static int submit(struct change *c)
{
    const struct observed observed = change_observed(c->state);
    target_add_consent(&c->target, &c->wanted);
    if (!c->cancels)
        origin_attach(c->state->view, &c->target);
    for (const struct view *view = c->state->view;;) {
        const struct plan_step step = planner_next(view, &c->target, &observed);
        if (step.text == NULL)
            return task_fail(c, EX_CONFIG, "%s", step.why);
        const assent_status status = order(c, step.text);
        blob_unref(step.text);
        view = admin_view(c->db);
        if (status == ASSENT_OK)
            return 0;
        if (status != ASSENT_MAP_CHANGED || view->map->described == c->described || c->cancels ||
            !(target_leads_to(view->map, c->wanted.text) ||
              target_leads_to(view->map, c->target.text)))
            return explain(c, status);
        c->described = view->map->described;
    }
}

int change_follow(struct change *c, const struct view *view, const struct change_state *state)
{
    const struct cluster *wanted = state->target.file != NULL ? state->target.file : view->cluster;
    if (view->map->described != c->described) {
        c->described = view->map->described;
        const struct cluster *from =
            (c->differences == 0 || c->replaces) && !c->cancels && c->origin.file != NULL
                ? c->origin.file
                : change_base(c);
        if (!c->only_clients && !target_keeps(from, c->next, wanted))
            return task_fail(
                c, EXIT_ABORTED,
                "map %u brought another cluster file, applied by %s, which cancels or "
                "overrides this change: run 'assent map' to see the active configuration",
                c->described, view->map->by.text);
        if (c->files++ > 0) {
            task_step("COMPLETED");
            task_step("ACTIVATED");
        }
    }
    if (c->accepts_loss && state->target.may_empty.len == 0) {
        c->accepts_loss = false;
        task_step("EMPTIED");
    }
    c->blocked_turns = state->blocked ? c->blocked_turns + 1 : 0;
    if (c->only_waits && c->blocked_turns == BLOCKED_TURNS)
        return task_fail(c, EXIT_ABORTED, "%s", state->summary);
    return 0;
}

int change_carry_out(struct change *c)
{
    char line[256];
    const bool stores = !c->only_waits && change_is_new(c);
    command_output_flush(); /* In a log, what changes comes before the progress. */
    /* Parts may have begun since the review, and can until the participant has been removed. */
    int rc = c->checks_unfinished ? change_check_unfinished(c, UNFINISHED_BEFORE_REMOVAL) : 0;
    if (rc == 0 && stores && (rc = submit(c)) == 0 && c->checks_unfinished)
        rc = change_check_unfinished(c, UNFINISHED_AFTER_REMOVAL);
    if (rc != 0)
        return rc;
    c->ordered |= stores || (c->pending && !c->only_clients);
    c->files = !stores;
    task_step("ACTIVATED");
    if (c->no_wait)
        return 0;
    snprintf(line, sizeof line,
             "\n"
             "assent: %s: interrupted: the cluster goes on by itself; run 'assent change wait' or "
             "the same command again to see its progress\n",
             c->call->command->name);
    interrupt_says(EXIT_INTERRUPTED, line);
    rc = apply_wait(c);
    interrupt_forget();
    if (rc == 0)
        task_step("COMPLETED");
    return rc;
}
