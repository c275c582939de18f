/* Decides when the servers carry out each job. A statement takes its locks, and then its time. */
#include <sys/param.h>

#include "lib/protocol/admission/bottleneck.h"
#include "tests/sim/overload/peak.h"

#define POLL_US 2000u

struct task {
    LIST_ENTRY(task) link;
    struct sim_timer timer;
    struct process *process;
    struct job *job;
    bool heavy;
    uint64_t submitted_us, locked_us, worked_us;
};

static LIST_HEAD(, task) tasks;

/* Returns whether a statement still needs its share of the processor. */
static bool computes(struct task *t, uint64_t work_us)
{
    if (peak.limits.contention != ON_PROCESSOR || t->worked_us >= work_us)
        return false;
    peak.sharers += t->worked_us == 0;
    t->worked_us += POLL_US / MAX(peak.sharers, 1) + 1;
    const bool continues = t->job->status == ASSENT_OK && t->worked_us < work_us;
    peak.sharers -= !continues;
    return continues;
}

/* An unseen lock is that of a trigger, which takes it as with NOWAIT. */
static void lock(struct task *t, bool contended)
{
    const bool unseen = contended && peak.limits.contention == ON_UNSEEN_LOCK;
    struct sql_statement hidden = {.text = bytes_of_text("UPDATE total SET n = 0 WHERE id = 0")};
    const struct job trigger = {.name = t->job->name,
                                .as.run = {.statement = &hidden, .statements = 1}};
    if (server_lock(t->process->server, t->process->id, unseen ? &trigger : t->job))
        t->locked_us = rig.sim.now_us;
    else if (unseen || rig.sim.now_us - t->submitted_us >= STANDSTILL_US)
        job_fail(t->job, ASSENT_CONFLICT, "the row is locked");
}

static bool is_running(struct task *t)
{
    const bool contended = t->heavy && t->process->side == LEDGER;
    const uint64_t work_us =
        !t->heavy ? 0 : UINT64_C(1000) * (contended ? peak.limits.ledger_ms : peak.limits.shop_ms);
    if (t->locked_us == 0)
        lock(t, contended);
    return computes(t, work_us) || (t->job->status == ASSENT_OK &&
                                    (t->locked_us == 0 || rig.sim.now_us < t->locked_us + work_us ||
                                     (contended && rig.sim.now_us < peak.stalled_until_us)));
}

static void task_free(struct task *t)
{
    sim_clear(&rig.sim, &t->timer);
    LIST_REMOVE(t, link);
    free(t);
}

static void work(void *arg)
{
    struct task *t = arg;
    struct process *p = t->process;
    if ((t->job->kind == JOB_RUN && is_running(t)) ||
        (t->job->status == ASSENT_OK && !server_execute(p->server, p->id, t->job))) {
        sim_at(&rig.sim, &t->timer, rig.sim.now_us + POLL_US);
        return;
    }
    server_cancel(p->server, t->job);
    require(p->server->prepared < p->server->slots || bed.layout.seat[1] != 0,
            "a server has no slot left");
    testbed_return(p, t->job);
    task_free(t);
}

static void submit(struct job *job)
{
    struct process *p = backend_arg();
    struct task *t = xmalloc(sizeof *t);
    *t = (struct task){.timer = {.fire = work, .arg = t},
                       .process = p,
                       .job = job,
                       .submitted_us = rig.sim.now_us};
    if (job->kind == JOB_RUN) {
        struct request *r = peak_attempt(backend_txid_of(&job->name))->arg;
        t->heavy = !r->stream->light;
        server_txn(p->server, job->name.text)->arg = r;
    }
    job->connection = 1;
    LIST_INSERT_HEAD(&tasks, t, link);
    sim_at(&rig.sim, &t->timer, rig.sim.now_us + peak_latency_us());
}

static void cut(struct job *job)
{
    job_too_slow(job);
    job->prepared = job->kind == JOB_RUN;
}

static void warn(const char *event, const char *sentence)
{
    sim_say(&rig.sim, "%s: %s", event, sentence);
}

/* The server ends the statements of a dead participant, but not its prepared transactions. */
static void ends(struct process *p)
{
    struct task *t, *next;
    server_end_sessions(p->server, p->id);
    LIST_FOREACH_SAFE (t, &tasks, link, next)
        if (t->process == p)
            task_free(t);
}

const struct testbed_hooks peak_hooks = {.backend = {.submit = submit, .cut = cut, .warn = warn},
                                         .ends = ends};
