#include "participant/database/slot.h"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define INSPECT_EVERY 10 /* Surveys between two inspections, while nothing is missing. */

static void move(struct slot *s, enum slot_state to)
{
    struct pool *p = s->pool;
    if (s->state == SLOT_IDLE)
        TAILQ_REMOVE(&p->idle, s, link);
    if (to == SLOT_IDLE)
        TAILQ_INSERT_HEAD(&p->idle, s, link);
    p->in_state[s->state]--;
    p->in_state[to]++;
    s->state = to;
    s->since_us = p->now_us;
}

static void watch(struct slot *s, uint32_t events)
{
    const int change = s->events == 0 ? EPOLL_CTL_ADD : events == 0 ? EPOLL_CTL_DEL : EPOLL_CTL_MOD;
    struct epoll_event event = {.events = events, .data.u32 = s->errand.slot};
    if (events != s->events && epoll_ctl(s->pool->inner, change, s->socket, &event) != 0)
        abort(); /* The kernel is out of memory. */
    s->events = events;
}

static void send_away(struct slot *s, enum errand_kind kind, bool inspects)
{
    watch(s, 0);
    s->away = true;
    errand_start(&s->errand, kind, inspects);
}

void slot_close(struct slot *s, bool lost)
{
    struct connection *c = s->errand.connection;
    watch(s, 0);
    if (s->socket >= 0) {
        /* A healthy connection can still say goodbye, which keeps the server's log clean. */
        shutdown(s->socket, c->broken ? SHUT_RDWR : SHUT_RD);
        close(s->socket);
    }
    if (c != NULL)
        s->pool->server->close(c);
    if (!lost) /* Otherwise the slot soon opens again. */
        errand_dismiss(&s->errand);
    job_free(s->errand.opening);
    s->errand.opening = NULL;
    s->errand.connection = NULL;
    s->socket = -1;
    s->cut = s->retired = false;
    s->lost = lost;
    move(s, SLOT_CLOSED);
}

void slot_cut(struct slot *s)
{
    s->cut = true;
    if (s->socket >= 0)
        shutdown(s->socket, SHUT_RDWR);
}

static void rest(struct slot *s)
{
    const struct pool *p = s->pool;
    const bool surplus = p->in_state[SLOT_IDLE] + p->in_state[SLOT_BUSY] > p->allowed;
    if (s->errand.connection->broken || s->cut || s->retired || surplus) {
        slot_close(s, s->errand.connection->broken || s->cut);
        return;
    }
    watch(s, EPOLLIN);
    move(s, SLOT_IDLE);
}

static void take_facts(struct slot *s, struct job *job)
{
    struct scan_job *scan = job_scan(job);
    struct pool *p = s->pool;
    if (!s->errand.inspects || job->status != ASSENT_OK) {
        scan->notices.len = 0;
        writer_raw(&scan->notices, p->notices.data, p->notices.len);
        return;
    }
    p->notices.len = 0;
    writer_raw(&p->notices, scan->notices.data, scan->notices.len);
    writer_free(&p->facts.unsafe);
    p->facts = s->errand.facts;
    s->errand.facts = (struct facts){0};
    p->inspect_in = scan->problems.len == 0 ? INSPECT_EVERY : 0;
}

static void take_mark(struct pool *p, const struct job *survey)
{
    const struct scan_job *scan = job_scan(survey);
    if (scan->mark == NULL || survey->status != ASSENT_OK)
        return;
    p->behind = scan->mark->behind;
    p->mark = scan->mark->known;
}

/* An eighth of the server's connections stays free. Other participants may be growing too, so the
 * pool takes only half of the rest until the next survey. It may always have an eighth itself. */
static void take_room(struct pool *p, struct server_room *room)
{
    if (room->connections == 0)
        return;
    const int64_t spare = room->connections / 8,
                  open = p->in_state[SLOT_IDLE] + p->in_state[SLOT_BUSY];
    const int64_t unused = room->connections - spare - room->connections_taken;
    const int64_t least = MAX(spare, SQL_CONNECTIONS_SPARE + 2);
    p->allowed = (uint32_t)MIN(MAX(open + unused / 2, least), p->slots);
    room->statements = p->connections = p->allowed - SQL_CONNECTIONS_SPARE;
    if (p->granted == 0) /* A role or a pooler can have a lower limit than the server. */
        return;
    if (p->now_us >= p->refused_until_us)
        p->granted = MIN(2 * p->granted, p->slots);
    room->statements = MIN(room->statements, p->granted);
}

/* ---- opening ---- */

void slot_open(struct slot *s)
{
    move(s, SLOT_OPENING);
    s->errand.opening = job_new(JOB_SCAN, s->pool->setup.participant);
    job_scan(s->errand.opening)->mark = xcalloc(1, sizeof(struct mark_work));
    job_scan(s->errand.opening)->mark->known = s->pool->mark;
    job_scan(s->errand.opening)->mark->others = s->pool->mark_rows;
    send_away(s, ERRAND_CONNECT, false);
}

static void opening_fails(struct slot *s)
{
    struct job *opening = s->errand.opening;
    s->errand.opening = NULL;
    slot_close(s, s->lost);
    pool_opening_failed(s->pool, opening);
    job_free(opening);
}

static void connected(struct slot *s)
{
    const struct connection *c = s->errand.connection;
    if (c != NULL && (s->socket = fcntl(c->socket, F_DUPFD_CLOEXEC, 0)) < 0)
        job_fail(s->errand.opening, ASSENT_OVERLOADED,
                 "the participant has reached its limit of open files");
    s->cut = false;
    s->since_us = s->pool->now_us;
    if (s->socket < 0)
        opening_fails(s);
    else
        send_away(s, ERRAND_GREET, !s->pool->alone);
}

static void greeted(struct slot *s)
{
    if (s->errand.opening->status != ASSENT_OK) {
        opening_fails(s);
        return;
    }
    take_facts(s, s->errand.opening);
    s->pool->behind |= job_scan(s->errand.opening)->mark->behind;
    job_free(s->errand.opening);
    s->errand.opening = NULL;
    if (s->pool->in_state[SLOT_IDLE] + s->pool->in_state[SLOT_BUSY] == 0)
        s->pool->refused_until_us = s->pool->granted = 0; /* The server was away, not full. */
    s->pool->alone = true;
    s->lost = false;
    s->number = ++s->pool->opened;
    rest(s);
}

/* ---- jobs ---- */

static void give_back(struct slot *s, struct job **place)
{
    struct pool *p = s->pool;
    struct job *job = *place;
    *place = NULL;
    if (job == NULL)
        return;
    if (s->cut && job->status == ASSENT_UNREACHABLE) {
        job->status = ASSENT_OK;
        job_too_slow(job);
    }
    job->again &= !s->cut;
    if (job->kind == JOB_COMMIT && job->status == ASSENT_OK)
        p->commit_us = (7 * p->commit_us + (p->now_us - s->since_us)) / 8;
    pool_job_ends(p, job);
}

/* If the connection was cut because of one adoption, the others go back into the queue. */
static void give_back_adoptions(struct slot *s)
{
    struct adoptions *all = &s->errand.connection->adoptions;
    for (uint32_t i = 0; i < all->n; i++) {
        struct job *job = all->job[i];
        job->again = s->cut && job->status == ASSENT_UNREACHABLE && (s->overdue >> i & 1) == 0;
        if (job_records(job) && job->status == ASSENT_OK) { /* Now it can be committed. */
            job_finish(job)->records = false;
            job->again = (s->overdue >> i & 1) == 0 || job_too_slow(job);
        }
        if (job->again)
            pool_job_ends(s->pool, job);
        else
            give_back(s, &job);
    }
    s->pool->adopting -= all->n > 0;
    all->n = s->overdue = 0;
}

void slot_retire_all(struct pool *p)
{
    for (struct slot *s = p->slot; s < p->slot + p->slots; s++)
        if (s->state == SLOT_IDLE)
            slot_close(s, false);
        else
            s->retired = s->state != SLOT_CLOSED;
}

static void jobs_end(struct slot *s)
{
    struct connection *c = s->errand.connection;
    give_back(s, &c->finish);
    give_back(s, &c->job);
    give_back_adoptions(s);
    s->pool->running -= s->runs;
    s->pool->running_groups -= s->runs_group;
    s->runs = s->runs_group = false;
    if (c->demoted)
        slot_retire_all(s->pool);
    rest(s);
}

static void exchanged(struct slot *s, enum exchange progress)
{
    struct connection *c = s->errand.connection;
    if (c->finish != NULL && c->finish->answered && !c->finish->unsettled)
        give_back(s, &c->finish);
    if (progress != EXCHANGE_OVER)
        watch(s, progress == EXCHANGE_WRITES ? EPOLLIN | EPOLLOUT : EPOLLIN);
    else if ((c->finish != NULL && c->finish->unsettled) || (c->job != NULL && c->job->unsettled))
        send_away(s, ERRAND_SETTLE, false);
    else
        jobs_end(s);
}

static void assign(const struct slot *s, struct job *job)
{
    if (job == NULL)
        return;
    job->connection = s->number;
    if (job_records(job))
        job_finish(job)->recorded = s->pool->opened;
    if (job_records(job) || job->kind != JOB_COMMIT || !job->branch || !s->pool->server->records)
        job->journaled = !s->pool->facts.without_journal;
}

/* Both calls prepare the connection for the job, so neither may be skipped. */
static bool can_send(const struct pool *p, struct connection *c)
{
    const bool inspected = targets_read(&c->targets, p->server->dialect, c->job, p->now_us);
    return p->server->knows(c, c->job) && inspected;
}

void slot_begin(struct slot *s, struct job *finish, struct job *job)
{
    struct pool *p = s->pool;
    struct connection *c = s->errand.connection;
    move(s, SLOT_BUSY);
    c->finish = finish;
    c->job = job;
    assign(s, finish);
    assign(s, job);
    s->runs = job != NULL && job->kind == JOB_RUN;
    p->running += s->runs;
    if (s->runs && p->setup.run_begins != NULL)
        p->setup.run_begins(job);
    s->runs_group = s->runs && job_run(job)->group;
    p->running_groups += s->runs_group;
    if (s->runs && p->facts.without_journal)
        job->proof = (struct proof){.kind = PROOF_NONE};
    if (job != NULL && job->kind == JOB_SCAN && p->facts.without_journal)
        job_scan(job)->prune_before = (struct journal_key){""};
    if (job != NULL && !s->runs)
        send_away(s, ERRAND_SURVEY,
                  job->kind == JOB_SCAN && (p->inspect_in == 0 || --p->inspect_in == 0));
    else if (job != NULL && !can_send(p, c))
        send_away(s, ERRAND_LEARN, false);
    else
        exchanged(s, p->server->send(c));
}

void slot_adopt(struct slot *s)
{
    struct connection *c = s->errand.connection;
    move(s, SLOT_BUSY);
    for (uint32_t i = 0; i < c->adoptions.n; i++)
        assign(s, c->adoptions.job[i]);
    s->pool->adopting++;
    s->pool->adopted_us = s->pool->now_us;
    exchanged(s, s->pool->server->adopt(c));
}

void slot_socket_ready(struct slot *s)
{
    if (s->state == SLOT_IDLE) /* A server that speaks unasked says goodbye. */
        slot_close(s, false);
    else if (s->state == SLOT_BUSY && !s->away)
        exchanged(s, s->pool->server->receive(s->errand.connection));
}

static void learned(struct slot *s)
{
    struct connection *c = s->errand.connection;
    if (c->job->status == ASSENT_OK) {
        exchanged(s, s->pool->server->send(c));
        return;
    }
    if (c->finish != NULL) {
        job_fail(c->finish, ASSENT_UNREACHABLE, "it was not sent");
        c->finish->again = true;
    }
    jobs_end(s);
}

void slot_errand_done(struct slot *s)
{
    errand_join(&s->errand);
    s->away = false;
    switch (s->errand.kind) {
    case ERRAND_CONNECT:
        connected(s);
        break;
    case ERRAND_GREET:
        greeted(s);
        break;
    case ERRAND_LEARN:
        learned(s);
        break;
    case ERRAND_SURVEY:
        if (s->errand.connection->job->kind == JOB_SCAN) {
            take_facts(s, s->errand.connection->job);
            take_mark(s->pool, s->errand.connection->job);
            take_room(s->pool, &job_scan(s->errand.connection->job)->room);
        }
        jobs_end(s);
        break;
    case ERRAND_SETTLE:
        jobs_end(s);
        break;
    }
}
