/* The two servers. A statement takes its time, one row has a lock, and the slots are limited. */
#include <sys/param.h>

#include "lib/protocol/admission/bottleneck.h"
#include "tests/sim/overload/peak.h"

#define POLL_US 2000u

static void survey(struct peak *peak, int server, struct job *job)
{
    job_scan(job)->sessions.found = true;
    job_scan(job)->room.slots = job_scan(job)->room.wanted ? peak->limits.slots : 0;
    for (uint32_t i = 0; i < job_scan(job)->witnesses; i++)
        witness_found(&job_scan(job)->witness[i], job_scan(job)->witness[i].proof.text);
    for (uint32_t i = 0; i < peak->limits.foreign; i++)
        job_found(job, bytes_of_text("foreign"), true);
    for (const struct attempt *a = peak->attempts; a != NULL; a = a->hh.next)
        if (a->part[server].state == PREPARED)
            job_found(job, bytes_of_text(a->part[server].name.text), true);
}

static void unlock(struct peak *peak, const struct remote *part)
{
    if (peak->locker == part)
        peak->locker = NULL;
}

/* Returns whether a statement still needs its share of the processor. */
static bool computes(struct peak *peak, struct remote *part, const struct job *job,
                     uint64_t work_us)
{
    if (part->worked_us >= work_us)
        return false;
    peak->sharers += part->worked_us == 0;
    part->worked_us += POLL_US / MAX(peak->sharers, 1) + 1;
    const bool continues = job->status == ASSENT_OK && part->worked_us < work_us;
    peak->sharers -= !continues;
    return continues;
}

/* Returns false while the statement is running. An unseen lock is taken as with NOWAIT. */
static bool run(struct world *w, struct attempt *a, int server, struct job *job)
{
    struct peak *peak = w->peak;
    const struct limits *limits = &peak->limits;
    struct remote *part = &a->part[server];
    const bool heavy = !a->request->stream->light;
    const bool locks = server == 0 && heavy &&
                       (limits->contention == ON_ROW || limits->contention == ON_UNSEEN_LOCK);
    const uint64_t work_us =
        !heavy ? 0 : UINT64_C(1000) * (server == 0 ? limits->ledger_ms : limits->shop_ms);
    part->submitted_us = part->submitted_us != 0 ? part->submitted_us : w->now_us;
    if (limits->contention == ON_PROCESSOR) {
        part->began_us = part->submitted_us;
        if (computes(peak, part, job, work_us))
            return false;
    }
    if (job->status != ASSENT_OK) {
        unlock(peak, part);
        job->status = ASSENT_OK;
        return !job_too_slow(job);
    }
    if (locks && peak->locker != NULL && peak->locker != part)
        return (limits->contention == ON_UNSEEN_LOCK ||
                w->now_us - part->submitted_us >= STANDSTILL_US) &&
               !job_fail(job, ASSENT_CONFLICT, "the row is locked");
    peak->locker = locks ? part : peak->locker;
    part->began_us = part->began_us != 0 ? part->began_us : w->now_us;
    if (w->now_us < part->began_us + work_us ||
        (server == 0 && heavy && w->now_us < peak->stalled_until_us))
        return false;
    require(w, ++peak->prepared[server] + limits->foreign < limits->slots || w->standbys,
            "a server has no slot left");
    part->name = job->name;
    part->state = PREPARED;
    job->prepared = true;
    job_statement_done(job, 1);
    return true;
}

static void finish(struct world *w, struct attempt *a, int server, struct job *job)
{
    struct remote *part = &a->part[server];
    if (part->state == PREPARED) {
        part->state = job->kind == JOB_COMMIT ? COMMITTED : ROLLED_BACK;
        a->request->commits[server] += part->state == COMMITTED;
        w->peak->prepared[server]--;
        unlock(w->peak, part);
    }
    job_finish(job)->fate = part->state == COMMITTED ? FATE_COMMITTED : FATE_ROLLED_BACK;
}

static void work(struct world *w, const struct action *a)
{
    static const uint8_t cluster[SQL_CLUSTER_BYTES];
    const int server = a->node->id == SHOP;
    struct job *job = a->job;
    struct txid id;
    node_id named;
    if (job->kind == JOB_SCAN) {
        survey(w->peak, server, job);
    } else if (!sql_name_read(cluster, bytes_of_text(job->name.text), &named, &id)) {
        abort();
    } else if (job->kind != JOB_RUN) {
        finish(w, peak_attempt(w->peak, &id), server, job);
    } else if (!run(w, peak_attempt(w->peak, &id), server, job)) {
        sim_after(w, POLL_US, *a);
        return;
    }
    a->node->done = job;
    node_step(a->node, (struct event){.kind = EVENT_TICK});
}

void peak_submit(void *node, struct job *job)
{
    struct node *n = node;
    job->journaled = true;
    job->connection = 1;
    sim_after(n->w, sim_latency_us(n->w),
              (struct action){.run = work, .node = n, .incarnation = n->incarnation, .job = job});
}
