/* Faults of nodes: killed, stopped, at a step, without room on the disk, with a wrong clock.
 * Several may concern a node at once; it runs again when the last that keeps it down has ended. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "chaos/nemesis/nemesis_run.h"
#include "lib/system/clock.h"

#define STORM_MS_MIN     20 /* a start takes about 50 ms: some are killed in it, some after it */
#define STORM_MS_MAX     400
#define STEP_LOOK_MS     20
#define JUMP_MS_MIN      200
#define JUMP_MS_MAX      1500
#define CLOCK_MS_MAX     8000 /* more than clocks may be ahead of each other by default */
#define REVIVALS_MAX     3
#define FILE_BYTES_LEAST 4096u
#define STUTTER_STOP_MS  900
#define STUTTER_RUN_MS   100
#define SLOW_DISK_MS     500

static uint64_t in_ms(uint64_t ms)
{
    return chaos_now_us() + ms * 1000;
}

bool nemesis_hits(const struct nemesis *n, const struct active *a, int node)
{
    const struct cluster *c = n->site->cluster;
    if (!site_runs(n->site, node))
        return false;
    if (a->p.node != PLAN_NOWHERE)
        return a->p.node == node;
    if (a->p.kind == FAULT_NO_QUORUM) {
        for (int i = 0; i <= c->coordinators / 2 && node < c->nodes; i++)
            if (c->node[node].id == c->coordinator[((int)a->p.strength + i) % c->coordinators])
                return true;
        return false;
    }
    if (a->p.datacenter == PLAN_NOWHERE)
        return node < SITE_NODES_MAX;
    return a->p.datacenter == site_datacenter(n->site, node) &&
           (a->p.kind != FAULT_LOST || node < MEMBER_SERVER(0));
}

void node_hold(struct nemesis *n, int node)
{
    n->down[node]++;
    process_kill(&n->site->process[node]);
}

void node_release(struct nemesis *n, int node)
{
    if (--n->down[node] == 0 && site_may_start(n->site, node))
        process_start(&n->site->process[node]);
}

/* ---- watching ---- */

static void say_end(const struct process *p, bool again)
{
    fprintf(stderr, "\nassent-chaos: %s exited unexpectedly with %s%s; see %s%s\n", p->name,
            process_end_text(p), again ? " and will be restarted" : " again and will stay down",
            p->program != NULL ? p->program->log : p->data_dir, p->program != NULL ? "" : "/log");
}

void nodes_watch(struct nemesis *n)
{
    for (int i = 0; i < MEMBERS_MAX; i++) {
        struct process *p = &n->site->process[i];
        if (!site_runs(n->site, i) || n->down[i] > 0 || n->may_die[i] > 0 ||
            !site_has(n->site, i) || process_alive(p))
            continue;
        if (i >= MEMBER_APP(0) && i < MEMBER_SERVER(0)) {
            n->down[i]++;
            n->site->exited_app = i;
            continue;
        }
        bool again = n->revivals[i]++ < REVIVALS_MAX;
        n->site->ended_badly = true;
        say_end(p, again);
        if (again)
            process_start(p);
        else
            n->down[i]++;
    }
}

void nodes_heal(struct nemesis *n)
{
    for (int i = 0; i < MEMBERS_MAX; i++)
        if (site_runs(n->site, i) && site_may_start(n->site, i) && n->site->exited_app == 0 &&
            !process_alive(&n->site->process[i]))
            process_start(&n->site->process[i]);
}

/* ---- killed ---- */

static void kill_begin(struct nemesis *n, struct active *a)
{
    for (int i = 0; i < MEMBERS_MAX; i++)
        if (nemesis_hits(n, a, i))
            node_hold(n, i);
    nemesis_say(n, a, ": down for %.1f s", (double)a->p.for_ms / 1000);
}

static void kill_end(struct nemesis *n, struct active *a)
{
    for (int i = 0; i < MEMBERS_MAX; i++)
        if (nemesis_hits(n, a, i))
            node_release(n, i);
}

static void storm_begin(struct nemesis *n, struct active *a)
{
    kill_begin(n, a);
    nemesis_say(n, a, ", killed during each start");
    a->next_us = in_ms(STORM_MS_MIN);
}

/* In turn started, unless another fault keeps it down, and killed. */
static void storm_tick(struct nemesis *n, struct active *a)
{
    for (int i = 0; i < MEMBERS_MAX; i++) {
        struct process *p = &n->site->process[i];
        if (!nemesis_hits(n, a, i))
            continue;
        if (process_alive(p))
            process_kill(p);
        else if (n->down[i] == 1 && site_may_start(n->site, i))
            process_start(p);
    }
    a->next_us = in_ms(STORM_MS_MIN + prng_below(&a->prng, STORM_MS_MAX - STORM_MS_MIN));
}

static void storm_end(struct nemesis *n, struct active *a)
{
    for (int i = 0; i < MEMBERS_MAX; i++)
        if (nemesis_hits(n, a, i))
            process_kill(&n->site->process[i]);
    kill_end(n, a);
}

static void lost_begin(struct nemesis *n, struct active *a)
{
    for (int i = 0; i < MEMBERS_MAX; i++)
        if (nemesis_hits(n, a, i))
            node_hold(n, i);
    n->site->lost |= UINT32_C(1) << a->p.datacenter;
    a->end_us = FAULT_NEVER;
}

/* ---- at a step ---- */

static void step_begin(struct nemesis *n, struct active *a)
{
    struct process *p = &n->site->process[a->p.node];
    nemesis_say(n, a, " at %s", a->p.step);
    n->may_die[a->p.node]++;
    a->next_us = in_ms(STEP_LOOK_MS);
    if (n->down[a->p.node] > 0) /* by another fault: its release starts it without the step */
        return;
    process_kill(p);
    memcpy(p->crash_at, a->p.step, sizeof p->crash_at);
    process_start(p);
    p->crash_at[0] = '\0';
    a->victim = a->p.node;
}

static void step_tick(struct nemesis *n, struct active *a)
{
    a->over = a->victim == PLAN_NOWHERE || n->down[a->p.node] > 0 ||
              !process_alive(&n->site->process[a->p.node]);
    a->next_us = in_ms(STEP_LOOK_MS);
}

static void step_end(struct nemesis *n, struct active *a)
{
    struct process *p = &n->site->process[a->p.node];
    n->may_die[a->p.node]--;
    if (a->victim == PLAN_NOWHERE || n->down[a->p.node] > 0) {
        nemesis_say(n, a, ": already down");
        return;
    }
    bool reached = !process_alive(p);
    nemesis_say(n, a, reached ? ": reached" : ": not reached, killed");
    process_kill(p);
    if (site_may_start(n->site, a->p.node))
        process_start(p);
}

/* ---- stopped ---- */

static void suspend(struct nemesis *n, const struct active *a)
{
    for (int i = 0; i < MEMBERS_MAX; i++) {
        struct process *p = &n->site->process[i];
        if (!nemesis_hits(n, a, i))
            continue;
        n->paused[i]++;
        process_signal(p, SIGSTOP);
    }
}

static void pause_begin(struct nemesis *n, struct active *a)
{
    suspend(n, a);
    nemesis_say(n, a, " for %.1f s", (double)a->p.for_ms / 1000);
}

static void pause_end(struct nemesis *n, struct active *a)
{
    for (int i = 0; i < MEMBERS_MAX; i++) {
        struct process *p = &n->site->process[i];
        if (nemesis_hits(n, a, i) && --n->paused[i] == 0)
            process_signal(p, SIGCONT);
    }
}

static void stutter_begin(struct nemesis *n, struct active *a)
{
    suspend(n, a);
    a->next_us = in_ms(STUTTER_STOP_MS);
}

static void stutter_tick(struct nemesis *n, struct active *a)
{
    a->resting = !a->resting;
    if (a->resting)
        pause_end(n, a);
    else
        suspend(n, a);
    a->next_us = in_ms(a->resting ? STUTTER_RUN_MS : STUTTER_STOP_MS);
}

static void stutter_end(struct nemesis *n, struct active *a)
{
    if (!a->resting)
        pause_end(n, a);
}

/* ---- with a slow or hung disk ---- */

static uint32_t disk_delay_ms(const struct active *a)
{
    if (a->over)
        return 0;
    return a->p.kind == FAULT_DISK_HANG   ? SLOW_DISK_HANGS
           : a->p.kind == FAULT_SLOW_DISK ? SLOW_DISK_MS
                                          : 0;
}

/* Gives each disk the longest delay among the active faults that hit its node. */
static void set_disk_delays(struct nemesis *n)
{
    for (int node = 0; node < n->site->nodes; node++) {
        uint32_t delay_ms = 0;
        for (int i = 0; i < n->actives; i++)
            if (nemesis_hits(n, n->active[i], node) && disk_delay_ms(n->active[i]) > delay_ms)
                delay_ms = disk_delay_ms(n->active[i]);
        n->site->disk[node]->delay_ms = delay_ms;
    }
}

static void disk_begin(struct nemesis *n, struct active *a)
{
    (void)a;
    set_disk_delays(n);
}

static void disk_end(struct nemesis *n, struct active *a)
{
    a->over = true;
    set_disk_delays(n);
}

/* ---- without room ---- */

/* Files may be written up to some place within the write-ahead log: what comes there next, as it
 * grows or begins anew, fails. */
static rlim_t room_of(const struct process *p, uint32_t strength)
{
    char path[4200];
    struct stat st;
    snprintf(path, sizeof path, "%s/node.db-wal", p->data_dir);
    if (stat(path, &st) != 0 || st.st_size < (off_t)FILE_BYTES_LEAST)
        return FILE_BYTES_LEAST;
    return FILE_BYTES_LEAST + (rlim_t)st.st_size * strength / PLAN_STRENGTHS;
}

static void full_begin(struct nemesis *n, struct active *a)
{
    for (int i = 0; i < n->site->nodes; i++) {
        struct process *p = &n->site->process[i];
        if (!nemesis_hits(n, a, i))
            continue;
        n->may_die[i]++;
        struct rlimit limit = {room_of(p, a->p.strength), RLIM_INFINITY};
        if (!process_alive(p))
            nemesis_say(n, a, ": %s is already down", p->name);
        else if (prlimit(p->pid, RLIMIT_FSIZE, &limit, NULL) != 0)
            nemesis_say(n, a, ": %s: %s", p->name, strerror(errno));
        else
            nemesis_say(n, a, ": files limited to %llu bytes", (unsigned long long)limit.rlim_cur);
    }
}

/* A node that cannot go on without room stops; its operator makes room and starts it again. */
static void full_end(struct nemesis *n, struct active *a)
{
    for (int i = 0; i < n->site->nodes; i++) {
        struct process *p = &n->site->process[i];
        struct rlimit none = {RLIM_INFINITY, RLIM_INFINITY};
        if (!nemesis_hits(n, a, i))
            continue;
        n->may_die[i]--;
        if (process_alive(p)) {
            prlimit(p->pid, RLIMIT_FSIZE, &none, NULL);
        } else if (n->down[i] == 0 && site_may_start(n->site, i)) {
            nemesis_say(n, a, "; %s stopped (%s %d) and was restarted", p->name,
                        WIFEXITED(p->status) ? "status" : "signal",
                        WIFEXITED(p->status) ? WEXITSTATUS(p->status) : WTERMSIG(p->status));
            process_start(p);
        }
    }
}

/* ---- restored from a snapshot ---- */

/* A run must not pass without the fault that it was meant to test. */
static void snapshot_failed(struct nemesis *n, struct active *a, const char *action)
{
    fprintf(stderr, "\nassent-chaos: cannot %s the snapshot of %s\n", action,
            n->site->process[a->p.node].data_dir);
    nemesis_say(n, a, ": cannot %s the snapshot", action);
    n->site->ended_badly = true;
    a->over = true;
}

static void snapshot_begin(struct nemesis *n, struct active *a)
{
    struct process *p = &n->site->process[a->p.node];
    char copy[4200];
    siginfo_t info;
    snprintf(copy, sizeof copy, "%s.snapshot", p->data_dir);
    suspend(n, a);
    /* The kernel reports the stop when the last thread has stopped. */
    while (p->pid != 0 && waitid(P_PID, (id_t)p->pid, &info, WSTOPPED | WEXITED | WNOWAIT) < 0 &&
           errno == EINTR)
        ;
    if (process_run((char *[]){(char[]){"/bin/cp"}, (char[]){"-aT"}, (char[]){"--"}, p->data_dir,
                               copy, NULL}) != 0)
        snapshot_failed(n, a, "take");
    pause_end(n, a);
}

/* Only the file with the node's output keeps its newer contents. */
static void snapshot_end(struct nemesis *n, struct active *a)
{
    struct process *p = &n->site->process[a->p.node];
    char copy[4200], log[4200], copied_log[4300];
    if (a->over)
        return;
    snprintf(copy, sizeof copy, "%s.snapshot", p->data_dir);
    snprintf(log, sizeof log, "%s/log", p->data_dir);
    snprintf(copied_log, sizeof copied_log, "%s/log", copy);
    char *remove_data[] = {(char[]){"/bin/rm"}, (char[]){"-rf"}, (char[]){"--"}, p->data_dir, NULL};
    node_hold(n, a->p.node);
    n->site->restored_ms[a->p.node] = clock_wall_ms();
    if (rename(log, copied_log) == 0 && process_run(remove_data) == 0 &&
        rename(copy, p->data_dir) == 0)
        nemesis_say(n, a, ": restored");
    else
        snapshot_failed(n, a, "restore");
    node_release(n, a->p.node);
}

/* ---- with a wrong clock ---- */

static void set_clocks(struct nemesis *n, const struct active *a, int64_t ahead_ms)
{
    for (int i = 0; i < n->site->nodes; i++)
        if (nemesis_hits(n, a, i))
            site_set_clock(n->site, i, ahead_ms * 1000);
}

static int64_t wrong_by_ms(uint64_t random)
{
    return (int64_t)(random % (2 * CLOCK_MS_MAX + 1)) - CLOCK_MS_MAX;
}

static void offset_begin(struct nemesis *n, struct active *a)
{
    int64_t ahead_ms = wrong_by_ms(prng_u64(&a->prng));
    set_clocks(n, a, ahead_ms);
    nemesis_say(n, a, ": %lld ms %s", (long long)(ahead_ms < 0 ? -ahead_ms : ahead_ms),
                ahead_ms < 0 ? "behind" : "ahead");
}

static void jumps_tick(struct nemesis *n, struct active *a)
{
    set_clocks(n, a, wrong_by_ms(prng_u64(&a->prng)));
    a->next_us = in_ms(JUMP_MS_MIN + prng_below(&a->prng, JUMP_MS_MAX - JUMP_MS_MIN));
}

static void jumps_begin(struct nemesis *n, struct active *a)
{
    jumps_tick(n, a);
    nemesis_say(n, a, ": by up to %d ms, repeatedly", CLOCK_MS_MAX);
}

static void clock_end(struct nemesis *n, struct active *a)
{
    set_clocks(n, a, 0);
}

const struct deed node_deeds[FAULT_KINDS] = {
    [FAULT_KILL] = {kill_begin, NULL, kill_end},
    [FAULT_NO_QUORUM] = {kill_begin, NULL, kill_end},
    [FAULT_ALL_KILLED] = {kill_begin, NULL, kill_end},
    [FAULT_STORM] = {storm_begin, storm_tick, storm_end},
    [FAULT_PAUSE] = {pause_begin, NULL, pause_end},
    [FAULT_STEP] = {step_begin, step_tick, step_end},
    [FAULT_LONG_DOWN] = {kill_begin, NULL, kill_end},
    [FAULT_DISK_FULL] = {full_begin, NULL, full_end},
    [FAULT_CLOCK_OFFSET] = {offset_begin, NULL, clock_end},
    [FAULT_CLOCK_JUMPS] = {jumps_begin, jumps_tick, clock_end},
    [FAULT_STUTTER] = {stutter_begin, stutter_tick, stutter_end},
    [FAULT_SLOW_DISK] = {disk_begin, NULL, disk_end},
    [FAULT_DISK_HANG] = {disk_begin, NULL, disk_end},
    [FAULT_SNAPSHOT_RESTORE] = {snapshot_begin, NULL, snapshot_end},
    [FAULT_LOST] = {lost_begin, NULL, NULL},
};
