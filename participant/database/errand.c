#include "participant/database/errand.h"

#include "lib/system/file.h"
#include "lib/system/thread.h"
#include "participant/database/identity.h"
#include "participant/database/mark.h"

static void inspect(struct errand *e, struct job *job)
{
    e->facts.unsafe.len = 0;
    e->server->inspect(e->connection, job, &e->facts);
    if (job->status == ASSENT_OK && !e->setup->checking)
        identity_remember(e->server, e->connection, !e->facts.without_journal, job);
}

static void greet(struct errand *e, struct job *job)
{
    struct identity found = {"", ""};
    const bool checking = e->setup->checking;
    e->server->identify(e->connection, job, &found);
    if (job->status == ASSENT_OK)
        identity_verify(e->setup, &found, job);
    if (job->status == ASSENT_OK && !checking)
        e->server->end_sessions(e->connection, e->slot, e->inspects, job);
    if (job->status == ASSENT_OK)
        e->server->take_slot(e->connection, e->slot + (checking ? SERVER_SLOTS_MAX : 0), job);
    e->inspects &= mark_check(e->server, e->connection, job);
    if (e->inspects)
        inspect(e, job);
}

static void survey(struct errand *e, struct job *job)
{
    if (job_scan(job)->sessions.node != 0) {
        const struct sql_name peer =
            sql_name_of(e->setup->cluster, job_scan(job)->sessions.node, NULL);
        e->server->visit_sessions(e->connection, &peer, job);
    }
    const bool current = mark_check(e->server, e->connection, job);
    e->inspects &= current;
    if (e->inspects)
        inspect(e, job);
    if (current && job->status == ASSENT_OK)
        e->server->survey(e->connection, job);
}

static void ring(const struct errand *e)
{
    if (!file_write_all(e->bell, bytes_of(&e->slot, sizeof e->slot)))
        abort(); /* The pipe has room for every slot. */
}

static void perform(struct errand *e)
{
    struct connection *c = e->connection;
    switch (e->kind) {
    case ERRAND_CONNECT:
        e->connection = e->server->connect(e->setup, e->opening);
        break;
    case ERRAND_GREET:
        greet(e, e->opening);
        break;
    case ERRAND_LEARN:
        targets_inspect(e->server, c);
        if (c->job->status == ASSENT_OK)
            e->server->learn(c, c->job);
        break;
    case ERRAND_SETTLE:
        /* The RUN comes first, because it may have left a transaction open. */
        if (c->job != NULL && c->job->unsettled)
            e->server->settle(c, c->job);
        if (c->finish != NULL && c->finish->unsettled)
            e->server->settle(c, c->finish);
        break;
    case ERRAND_SURVEY:
        if (c->job->kind == JOB_SAMPLE)
            e->server->lock_waits(c, c->job);
        else
            survey(e, c->job);
        break;
    }
}

static void await(sem_t *signal)
{
    while (sem_wait(signal) != 0)
        continue;
}

static void *errand_main(void *arg)
{
    struct errand *e = arg;
    for (await(&e->begun); e->busy; await(&e->begun)) {
        perform(e);
        sem_post(&e->ended);
        ring(e);
    }
    return NULL;
}

void errand_start(struct errand *e, enum errand_kind kind, bool inspects)
{
    static const char no_thread[] = "the participant has reached its limit of threads";
    struct connection *c = e->connection;
    e->kind = kind;
    e->inspects = inspects;
    errand_reap(e);
    if (!e->started) {
        sem_init(&e->begun, 0, 0);
        sem_init(&e->ended, 0, 0);
        e->started = thread_start(&e->thread, errand_main, e) == 0;
    }
    e->busy = e->started;
    if (e->started) {
        sem_post(&e->begun);
        return;
    }
    struct job *const jobs[] = {e->opening, c == NULL ? NULL : c->finish,
                                c == NULL ? NULL : c->job};
    for (size_t i = 0; i < sizeof jobs / sizeof(struct job *); i++)
        if (jobs[i] != NULL)
            job_fail(jobs[i], ASSENT_OVERLOADED, no_thread);
    if (c != NULL)
        c->broken = true;
    ring(e);
}

void errand_join(struct errand *e)
{
    if (!e->busy) /* A dismissed thread may still be reading this flag. */
        return;
    await(&e->ended);
    e->busy = false;
}

void errand_dismiss(struct errand *e)
{
    if (e->started && !e->dismissed)
        sem_post(&e->begun);
    e->dismissed = e->started;
}

void errand_reap(struct errand *e)
{
    if (!e->dismissed)
        return;
    pthread_join(e->thread, NULL);
    sem_destroy(&e->begun);
    sem_destroy(&e->ended);
    e->started = e->dismissed = false;
}
