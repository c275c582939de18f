/* An operator's planned work: a handover, a drain, a rolling restart, the replacement of a disk, or
 * a command of the scenario. Each is a sequence of steps, most of which run the CLI as the manual
 * says. It lasts until its last step is done. A step that fails ends it, and fails the run. */
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "chaos/application/deployment.h"
#include "chaos/nemesis/nemesis_run.h"

#define POLL_US 20000

/* A step is called until it returns true. `is_first` is set in its first call. */
typedef bool step(struct nemesis *n, struct active *a, bool is_first);

struct operation {
    step *const *first, *const *next; /* A list ends with NULL. */
    bool is_in_step, has_failed;
    bool holds_member, holds_cluster, has_drained;
    int member;
    uint64_t deadline_us; /* of the step */
    struct program program, second_program;
    struct process process, second_process;
};

static bool fail(struct nemesis *n, struct active *a, const char *what)
{
    a->operation->has_failed = true;
    nemesis_say(n, a, ": failed");
    if (n->site->unfinished[0] == '\0')
        snprintf(n->site->unfinished, sizeof n->site->unfinished, "%s: %s; see operations.log",
                 fault_text(a->p.kind), what);
    return false;
}

static const char *name_of(const struct nemesis *n, const struct active *a)
{
    return n->site->process[a->operation->member].name;
}

/* The command gets the member's name as $NODE. */
static void start_command(struct nemesis *n, struct active *a, const char *command,
                          struct program *program, struct process *p)
{
    process_kill(p);
    program_free(program);
    deployment_command(n->site->deployment, command, 0, false, "operations.log", program);
    if (a->operation->member != PLAN_NOWHERE && a->p.kind != FAULT_COMMAND)
        words_add(&program->variables, "NODE=%s", name_of(n, a));
    words_add(&program->variables, "XDG_STATE_HOME=%s/state", n->site->deployment->dir);
    p->program = program;
    if (!process_start(p))
        fail(n, a, "a command could not start");
}

static bool has_succeeded(struct nemesis *n, struct active *a, struct process *p)
{
    if (process_alive(p))
        return false;
    return p->status == 0 || fail(n, a, p->program->argv.word[2]);
}

/* Runs the CLI beside this program, with the scenario's settle time as its timeout. */
__attribute__((format(printf, 4, 5))) static bool cli(struct nemesis *n, struct active *a,
                                                      bool is_first, const char *format, ...)
{
    struct operation *o = a->operation;
    if (is_first) {
        char words[512];
        va_list args;
        va_start(args, format);
        vsnprintf(words, sizeof words, format, args);
        va_end(args);
        char *command =
            format_text("assent %s --timeout %ums", words, n->site->scenario->settle_ms);
        start_command(n, a, command, &o->program, &o->process);
        free(command);
    }
    return has_succeeded(n, a, &o->process);
}

/* ---- steps ---- */

/* The cluster accepts one change at a time. */
static bool take_cluster(struct nemesis *n, struct active *a, bool is_first)
{
    (void)is_first;
    a->operation->deadline_us = FAULT_NEVER;
    if (n->is_changing)
        return false;
    return n->is_changing = a->operation->holds_cluster = true;
}

static bool wait_out(struct nemesis *n, struct active *a, bool is_first)
{
    (void)n, (void)is_first;
    a->operation->deadline_us = FAULT_NEVER;
    return chaos_now_us() >= a->begin_us + (uint64_t)a->p.for_ms * 1000;
}

/* The CLI never allows the stop of a node that has no substitute. */
static bool await_permission(struct nemesis *n, struct active *a, bool is_first)
{
    const struct scenario *s = n->site->scenario;
    const int member = a->operation->member, database = participant_database(s, name_of(n, a));
    const bool has_substitute =
        member < SITE_NODES_MAX && n->site->lost == 0 &&
        (database >= 0 ? s->server[database].standbys > 0
                       : n->site->process[member].role == ROLE_COORDINATOR && s->coordinators > 1);
    return !has_substitute || cli(n, a, is_first, "wait --can-stop %s", name_of(n, a));
}

static bool stop_member(struct nemesis *n, struct active *a, bool is_first)
{
    struct operation *o = a->operation;
    struct process *p = &n->site->process[o->member];
    if (is_first) {
        n->down[o->member]++;
        o->holds_member = true;
        process_signal(p, SIGTERM);
    }
    if (process_alive(p))
        return false;
    const bool is_killed = WIFSIGNALED(p->status) && WTERMSIG(p->status) == SIGKILL;
    return p->status == 0 || is_killed || fail(n, a, "a process did not stop cleanly");
}

static bool start_member(struct nemesis *n, struct active *a, bool is_first)
{
    (void)is_first;
    a->operation->holds_member = false;
    node_release(n, a->operation->member);
    return true;
}

static bool await_member(struct nemesis *n, struct active *a, bool is_first)
{
    const int member = a->operation->member;
    if (!site_has(n->site, member))
        return true;
    if (member >= SITE_NODES_MAX)
        return deployment_gateway_is_ready(n->site->deployment, member - MEMBER_GATEWAY(0));
    return cli(n, a, is_first, "wait --ready %s", name_of(n, a));
}

static bool find_member(const struct nemesis *n, int *member)
{
    while (++*member < MEMBER_APP(0))
        if (site_runs(n->site, *member) && site_has(n->site, *member))
            return true;
    return false;
}

static bool repeat_for_next(struct nemesis *n, struct active *a, bool is_first)
{
    struct operation *o = a->operation;
    (void)is_first;
    if (find_member(n, &o->member)) {
        o->next = o->first;
        o->is_in_step = false;
        return false;
    }
    o->member = PLAN_NOWHERE;
    return true;
}

static const char *database_of(const struct nemesis *n, const struct active *a)
{
    return n->site->scenario->server[a->p.node - MEMBER_OWNER(0)].name;
}

static bool drain(struct nemesis *n, struct active *a, bool is_first)
{
    a->operation->has_drained = true;
    return cli(n, a, is_first, "database drain %s --yes", database_of(n, a));
}

static bool resume(struct nemesis *n, struct active *a, bool is_first)
{
    const bool is_done = cli(n, a, is_first, "database resume %s --yes", database_of(n, a));
    a->operation->has_drained = !is_done;
    return is_done;
}

static bool note_time(struct nemesis *n, struct active *a, bool is_first)
{
    (void)is_first;
    const uint64_t took_us = chaos_now_us() - a->begin_us;
    nemesis_say(n, a, ": took %.1f s", (double)took_us / 1e6);
    pthread_mutex_lock(&n->mutex);
    n->log[a->entry].took_us = took_us;
    pthread_mutex_unlock(&n->mutex);
    return true;
}

static bool destroy_disk(struct nemesis *n, struct active *a, bool is_first)
{
    struct operation *o = a->operation;
    if (is_first) {
        node_hold(n, o->member);
        o->holds_member = true;
        n->site->presence[o->member] = NODE_LOST;
        start_command(n, a, "rm -r \"$CHAOS_DIR/cluster/$NODE\"", &o->program, &o->process);
    }
    return has_succeeded(n, a, &o->process);
}

static bool begin_replacement(struct nemesis *n, struct active *a, bool is_first)
{
    struct operation *o = a->operation;
    const struct cluster_node *node = &n->site->cluster->node[o->member];
    const uint32_t timeout_ms = n->site->scenario->settle_ms;
    if (is_first) {
        char *replace = format_text("assent node replace $NODE=%s:%u --yes --timeout %ums "
                                    "--token-dir \"$CHAOS_DIR/join\"",
                                    node->host, node->port, timeout_ms);
        char *join =
            format_text("cd \"$CHAOS_DIR\" && until [ -s join/$NODE.token ]; do sleep 0.1; done && "
                        "assent join --no-start %s:%u \"$(cat join/$NODE.token)\" join/data && "
                        "mv join/data/$NODE cluster/ && rm -rf join/data join/$NODE.token",
                        node->host, node->port);
        start_command(n, a, replace, &o->second_program, &o->second_process);
        start_command(n, a, join, &o->program, &o->process);
        free(replace);
        free(join);
    }
    has_succeeded(n, a, &o->second_process);
    if (!has_succeeded(n, a, &o->process))
        return false;
    n->site->presence[o->member] = NODE_HERE;
    n->site->process[o->member].cluster_file[0] = '\0';
    return deployment_store_password(n->site->deployment, o->member) ||
           fail(n, a, "the password could not be stored");
}

static bool await_replacement(struct nemesis *n, struct active *a, bool is_first)
{
    (void)is_first;
    return has_succeeded(n, a, &a->operation->second_process);
}

static bool run_command(struct nemesis *n, struct active *a, bool is_first)
{
    struct operation *o = a->operation;
    if (is_first)
        start_command(n, a, n->site->scenario->fault[a->p.script].run, &o->program, &o->process);
    return has_succeeded(n, a, &o->process);
}

static step *const *const steps[FAULT_KINDS] = {
    [FAULT_HANDOVER] = (step *const[]){await_permission, stop_member, note_time, wait_out,
                                       start_member, await_member, NULL},
    [FAULT_DRAIN] = (step *const[]){take_cluster, drain, note_time, wait_out, resume, NULL},
    [FAULT_ROLLING_RESTART] =
        (step *const[]){await_permission, stop_member, start_member, await_member, repeat_for_next,
                        note_time, wait_out, NULL},
    [FAULT_LOSE_DISK] = (step *const[]){destroy_disk, wait_out, take_cluster, begin_replacement,
                                        start_member, await_replacement, NULL},
    [FAULT_COMMAND] = (step *const[]){run_command, note_time, wait_out, NULL},
};

/* ---- running the steps ---- */

static void operation_tick(struct nemesis *n, struct active *a)
{
    struct operation *o = a->operation;
    while (*o->next != NULL && !o->has_failed) {
        const bool is_first = !o->is_in_step;
        if (is_first) /* The CLI's own timeout comes first, because it names the obstacle. */
            o->deadline_us = chaos_now_us() + 2 * (uint64_t)n->site->scenario->settle_ms * 1000;
        o->is_in_step = true;
        if (!(*o->next)(n, a, is_first))
            break;
        o->is_in_step = false;
        o->next++;
    }
    if (!o->has_failed && chaos_now_us() > o->deadline_us)
        fail(n, a, "a step took twice the scenario's settle time");
    a->over = *o->next == NULL || o->has_failed;
    a->next_us = chaos_now_us() + POLL_US;
}

static void operation_begin(struct nemesis *n, struct active *a)
{
    struct operation *o = a->operation = xcalloc(1, sizeof *o);
    o->first = o->next = steps[a->p.kind];
    o->member = a->p.node < MEMBERS_MAX ? a->p.node : PLAN_NOWHERE;
    if (a->p.kind == FAULT_ROLLING_RESTART)
        find_member(n, &o->member);
    a->end_us = FAULT_NEVER;
    operation_tick(n, a);
}

/* After a failure or an interrupt, it puts back what it can. */
static void operation_end(struct nemesis *n, struct active *a)
{
    struct operation *o = a->operation;
    process_kill(&o->second_process);
    if (o->has_drained) {
        cli(n, a, true, "database resume %s --yes", database_of(n, a));
        process_wait(&o->process, n->site->scenario->settle_ms);
    }
    process_kill(&o->process);
    if (o->holds_member) {
        process_kill(&n->site->process[o->member]);
        node_release(n, o->member);
    }
    n->is_changing &= !o->holds_cluster;
    program_free(&o->program);
    program_free(&o->second_program);
    free(o);
}

#define OPERATION {operation_begin, operation_tick, operation_end}

const struct deed operation_deeds[FAULT_KINDS] = {
    [FAULT_HANDOVER] = OPERATION,  [FAULT_DRAIN] = OPERATION,   [FAULT_ROLLING_RESTART] = OPERATION,
    [FAULT_LOSE_DISK] = OPERATION, [FAULT_COMMAND] = OPERATION,
};
