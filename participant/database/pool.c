/* Only so many statements run at a time, and all other jobs go first. A slot that has lost its
 * connection opens a new one at once, because that is what ends the old session, with the statement
 * that it may still run. */
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "lib/protocol/sql/sql_text.h"
#include "lib/system/clock.h"
#include "participant/database/slot.h"

/* A connection that is not used for so long is closed: the server has few, and after a failover
 * each one to a silent host would cost a transaction its time. */
#define IDLE_US    10000000u
#define REFUSED_US 5000000u
#define GREET_US   20000000u
#define EVENTS     128
/* A database's candidates keep so many open. Opening one takes up to 15 round trips, during which
 * a new owner's work would wait behind its surveys. */
#define WARM_CONNECTIONS 4u
/* A connection costs the server far more than a rollback does. */
#define CLEANUPS_PER_OPENING 8u

#define ADOPT_PATIENCE_US 20000u
/* More groups at a time would only slow each other down, until all of them run out of time. */
#define GROUPS_MAX 16u

#define GATHER_FROM         4u /* The number of busy connections. */
#define GATHER_PAUSES       8
#define GATHER_PAUSE_US_MIN 50u
#define GATHER_PAUSE_US_MAX 1000u

/* These follow the numbers of the slots in the data of an epoll event. */
enum { FROM_BELL = SERVER_SLOTS_MAX, FROM_CHORES, FROM_WAKE, FROM_PAUSE, FROM_INNER };

static void control(int epoll, int change, int fd, uint32_t events, uint32_t from)
{
    struct epoll_event event = {.events = events, .data.u32 = from};
    if (epoll_ctl(epoll, change, fd, &event) != 0)
        abort(); /* The daemon has made sure that there are enough descriptors. */
}

/* Returns whether a timer has expired, or an eventfd was written. */
static bool has_fired(int fd)
{
    uint64_t count;
    return read(fd, &count, sizeof count) > 0;
}

/* ---- queues ---- */

static struct jobs *queue_of(struct pool *p, const struct job *job)
{
    if (job_records(job))
        return &p->adoptions;
    if (job->kind == JOB_COMMIT || job->kind == JOB_ROLLBACK)
        return job_finish(job)->cleans_up ? &p->cleanups : &p->finishes;
    if (job->kind == JOB_RUN)
        return &p->statements;
    return job->kind == JOB_LOOKUP ? &p->adoptions : &p->surveys;
}

static uint32_t *count_of(struct pool *p, const struct job *job)
{
    if (queue_of(p, job) == &p->adoptions)
        return &p->waiting_adoptions;
    if (queue_of(p, job) == &p->cleanups)
        return &p->waiting_cleanups;
    return job->kind == JOB_RUN ? &p->waiting_statements : &p->waiting_others;
}

/* Takes a job out of its queue, and returns it. NULL is fine. */
static struct job *take(struct pool *p, struct job *job)
{
    if (job != NULL) {
        TAILQ_REMOVE(queue_of(p, job), job, link);
        --*count_of(p, job);
    }
    return job;
}

void pool_submit(struct pool *p, struct job *job)
{
    if (job->kind == JOB_COMMIT)
        job_finish(job)->records = job->branch && p->server->records && !p->facts.without_journal;
    if (job->kind == JOB_SCAN && job_scan(job)->mark != NULL) {
        p->mark = job_scan(job)->mark->known;
        p->mark_rows = job_scan(job)->mark->others;
    }
    TAILQ_INSERT_TAIL(queue_of(p, job), job, link);
    ++*count_of(p, job);
}

void pool_job_ends(struct pool *p, struct job *job)
{
    if (job->again) {
        job_rewind(job);
        TAILQ_INSERT_HEAD(queue_of(p, job), job, link);
        ++*count_of(p, job);
    } else {
        TAILQ_INSERT_TAIL(&p->gathered, job, link);
        p->gathered_jobs++;
    }
}

struct job *pool_done(struct pool *p)
{
    struct job *job = TAILQ_FIRST(&p->done);
    if (job != NULL)
        TAILQ_REMOVE(&p->done, job, link);
    return job;
}

static void fail_waiting(struct pool *p, bool with_surveys, const struct job *failed)
{
    struct jobs *const queues[] = {&p->surveys, &p->adoptions, &p->finishes, &p->cleanups,
                                   &p->statements};
    for (size_t i = with_surveys ? 0 : 1; i < sizeof queues / sizeof(struct jobs *); i++)
        for (struct job *job; (job = take(p, TAILQ_FIRST(queues[i]))) != NULL;) {
            job_fail_like(job, 0, failed);
            pool_job_ends(p, job);
        }
}

/* If the server takes no more connections, jobs wait for one of those that there are. */
void pool_opening_failed(struct pool *p, const struct job *opening)
{
    p->refused_until_us = p->now_us + REFUSED_US;
    p->granted = p->in_state[SLOT_IDLE] + p->in_state[SLOT_BUSY] + p->in_state[SLOT_OPENING];
    if (p->in_state[SLOT_CLOSED] == p->slots)
        fail_waiting(p, true, opening);
}

void pool_cut(struct pool *p, struct job *job)
{
    struct job *waiting;
    for (struct slot *s = p->slot; s < p->slot + p->slots; s++) {
        const struct connection *c = s->state == SLOT_BUSY ? s->errand.connection : NULL;
        for (uint32_t i = 0; c != NULL && i < c->adoptions.n; i++)
            s->overdue |= (uint32_t)(c->adoptions.job[i] == job) << i;
        if (c != NULL && (c->job == job || c->finish == job || s->overdue != 0))
            slot_cut(s);
    }
    TAILQ_FOREACH (waiting, queue_of(p, job), link)
        if (waiting == job)
            break;
    if (take(p, waiting) == NULL)
        return;
    job_fail(job, ASSENT_TIMED_OUT, "%s",
             p->in_state[SLOT_BUSY] == 0
                 ? "the database did not accept a connection in time"
                 : "all connections to the database were busy: see 'connections' in the cluster "
                   "file");
    pool_job_ends(p, job);
}

/* ---- which slot does what ---- */

static bool tables_are_safe(const struct pool *p, struct job *job)
{
    struct run_job *sql = job_run(job);
    if (sql->group && p->facts.refuses_groups)
        return job_uncombinable(job, 1);
    for (struct reader r = reader_of(writer_view(&p->facts.unsafe)); r.rest.len > 0 && !r.bad;) {
        struct bytes table = reader_bytes(&r, KEY_BYTES_MAX);
        for (uint32_t i = 0; i < sql->statements; i++)
            if (sql_text_names(p->server->dialect, sql->statement[i].text, table))
                job_fail_at(job, i + 1, ASSENT_SQL_FAILED,
                            "table %.*s has an engine without transactions: make it InnoDB",
                            (int)table.len, (const char *)table.data);
    }
    return job->status == ASSENT_OK;
}

/* Returns how many of the waiting statements can begin. */
static uint32_t room_for_statements(const struct pool *p)
{
    const struct job *first = TAILQ_FIRST(&p->statements);
    const uint32_t room =
        MIN(p->waiting_statements, p->connections - MIN(p->running, p->connections));
    return first != NULL && job_run(first)->group ? MIN(room, GROUPS_MAX - p->running_groups)
                                                  : room;
}

static struct job *next_statements(struct pool *p)
{
    for (struct job *job;
         room_for_statements(p) > 0 && (job = take(p, TAILQ_FIRST(&p->statements))) != NULL;) {
        if (tables_are_safe(p, job))
            return job;
        pool_job_ends(p, job);
    }
    return NULL;
}

/* While one query for adoptions is running, further ones gather for the next. If that query is
 * slow, they begin on another connection as soon as an event or the chores wake the pool. */
static bool adoptions_may_begin(const struct pool *p)
{
    return !TAILQ_EMPTY(&p->adoptions) &&
           (p->adopting == 0 || p->now_us - p->adopted_us >= ADOPT_PATIENCE_US);
}

/* A branch that has no others to share its record with is committed in the same message. */
static void hand_out_adoptions(struct pool *p, struct slot *s)
{
    struct adoptions *all = &s->errand.connection->adoptions;
    if (p->waiting_adoptions == 1 && job_records(TAILQ_FIRST(&p->adoptions))) {
        slot_begin(s, take(p, TAILQ_FIRST(&p->adoptions)), NULL);
        return;
    }
    while (all->n < ADOPTIONS_MAX && !TAILQ_EMPTY(&p->adoptions))
        all->job[all->n++] = take(p, TAILQ_FIRST(&p->adoptions));
    slot_adopt(s);
}

static uint32_t warm_connections(const struct pool *p)
{
    return p->mark_rows.n > 0 ? WARM_CONNECTIONS : 0;
}

/* Surveys use the warm connections in turn, which keeps them open and tested. */
static struct slot *next_idle(const struct pool *p)
{
    struct slot *s = TAILQ_FIRST(&p->idle);
    const uint32_t turn = MIN(warm_connections(p), p->in_state[SLOT_IDLE]);
    for (uint32_t i = 1; s != NULL && i < turn && !TAILQ_EMPTY(&p->surveys); i++)
        s = TAILQ_NEXT(s, link);
    return s;
}

/* A new owner has many names to roll back, and few connections. As long as more can be opened,
 * three stay free for surveys and new transactions. */
static struct job *next_finish(struct pool *p)
{
    if (!TAILQ_EMPTY(&p->finishes))
        return take(p, TAILQ_FIRST(&p->finishes));
    const bool grows =
        p->in_state[SLOT_OPENING] > 0 ||
        (p->slots - p->in_state[SLOT_CLOSED] < p->allowed && p->now_us >= p->refused_until_us);
    const bool spares = grows && p->in_state[SLOT_IDLE] <= 3 && p->in_state[SLOT_BUSY] > 0;
    return spares ? NULL : take(p, TAILQ_FIRST(&p->cleanups));
}

/* The next statements travel behind a decision, in the same message. They do not follow that of a
 * branch, which may need a further question before it counts. */
static void hand_out(struct pool *p)
{
    for (struct slot *s; (s = next_idle(p)) != NULL;) {
        struct job *job = take(p, TAILQ_FIRST(&p->surveys));
        if (job == NULL && adoptions_may_begin(p)) {
            hand_out_adoptions(p, s);
            continue;
        }
        struct job *finish = job == NULL ? next_finish(p) : NULL;
        /* A newer connection may follow a crash of the server, which can have lost the record. */
        if (finish != NULL && job_finish(finish)->recorded != 0 &&
            job_finish(finish)->recorded < s->number) {
            job_finish(finish)->recorded = 0;
            pool_submit(p, finish);
            continue;
        }
        if (job == NULL && (finish == NULL || !finish->branch))
            job = next_statements(p);
        if (job == NULL && finish == NULL)
            return;
        slot_begin(s, finish, job);
    }
}

/* Only one slot opens until it has ended the sessions of the last start. */
static void open_more(struct pool *p)
{
    uint32_t wanted = p->waiting_others + howmany(p->waiting_cleanups, CLEANUPS_PER_OPENING) +
                      adoptions_may_begin(p) + room_for_statements(p);
    const uint32_t open = p->in_state[SLOT_IDLE] + p->in_state[SLOT_BUSY];
    if (open > 0 && open < warm_connections(p))
        wanted = MAX(wanted, warm_connections(p) - open);
    wanted = MIN(wanted, p->allowed - MIN(open, p->allowed));
    if (!p->alone || p->now_us < p->refused_until_us)
        wanted = p->in_state[SLOT_CLOSED] == p->slots ? MIN(wanted, 1) : 0;
    for (struct slot *s = p->slot; p->in_state[SLOT_OPENING] < wanted && s < p->slot + p->slots;
         s++)
        if (s->state == SLOT_CLOSED)
            slot_open(s);
}

static void dispatch(struct pool *p)
{
    if (p->behind)
        fail_waiting(p, false, &(struct job){.status = ASSENT_UNREACHABLE, .detail = JOB_FENCED});
    hand_out(p);
    open_more(p);
}

void pool_flush(struct pool *p)
{
    if (p->pausing)
        return;
    if (p->waiting_statements + p->waiting_adoptions + p->waiting_cleanups + p->waiting_others >
        0) {
        p->now_us = clock_now_us();
        dispatch(p);
    }
    if (p->gathered_jobs > 0)
        eventfd_write(p->wake, 1);
}

/* Runs once a second. It also reads every busy connection, because a TLS library may hold data that
 * the socket no longer shows. */
static void do_chores(struct pool *p)
{
    for (struct slot *s = p->slot; s < p->slot + p->slots; s++) {
        const uint64_t age_us = p->now_us - s->since_us;
        if (s->state == SLOT_CLOSED && s->lost)
            slot_open(s);
        else if (s->state == SLOT_OPENING && age_us >= GREET_US)
            slot_cut(s);
        else if (s->state == SLOT_IDLE && age_us >= IDLE_US)
            slot_close(s, false);
        else if (s->state == SLOT_BUSY)
            slot_socket_ready(s);
    }
}

/* ---- events ---- */

static void on_slot(struct slot *s, void (*event)(struct slot *s))
{
    const bool was_busy = s->state == SLOT_BUSY;
    event(s);
    if (was_busy && s->state == SLOT_CLOSED && s->lost)
        slot_open(s);
}

/* Returns how many there were. */
static int take_events(struct pool *p)
{
    struct epoll_event events[EVENTS];
    const int n = epoll_wait(p->inner, events, EVENTS, 0);
    bool rang = false, chores = false;
    for (int i = 0; i < n; i++) {
        const uint32_t from = events[i].data.u32;
        rang |= from == FROM_BELL;
        chores |= from == FROM_CHORES && has_fired(p->chores);
        if (from == FROM_WAKE)
            has_fired(p->wake);
        else if (from < p->slots)
            on_slot(&p->slot[from], slot_socket_ready);
    }
    for (uint32_t slot; rang && read(p->bell[0], &slot, sizeof slot) == sizeof slot;)
        on_slot(&p->slot[slot], slot_errand_done);
    if (chores)
        do_chores(p);
    return n;
}

static void set_pausing(struct pool *p, bool pausing)
{
    const uint64_t pause_us = MIN(MAX(p->commit_us / 4, GATHER_PAUSE_US_MIN), GATHER_PAUSE_US_MAX);
    if (pausing != p->pausing)
        control(p->outer, EPOLL_CTL_MOD, p->inner, pausing ? 0 : EPOLLIN, FROM_INNER);
    if (pausing || p->pausing)
        timerfd_settime(
            p->pause, 0,
            &(struct itimerspec){.it_value.tv_nsec = pausing ? (long)pause_us * 1000 : 0}, NULL);
    p->pausing = pausing;
}

/* Each delivery of jobs costs a sync here, one at the coordinators, and messages, whether it has
 * one job or thirty. While many connections are busy, the pool therefore looks at them only after
 * short pauses, and holds back finished jobs as long as more keep finishing: the others may be
 * waiting for their locks. The pauses follow the time of a commit, which waits for no lock, so they
 * are short where the server keeps up. */
bool pool_poll(struct pool *p)
{
    const uint32_t before = p->gathered_jobs;
    p->now_us = clock_now_us();
    const int events = take_events(p);
    const bool crowded = p->in_state[SLOT_BUSY] >= GATHER_FROM;
    if (!crowded || p->gathered_jobs == before || ++p->pauses >= GATHER_PAUSES) {
        TAILQ_CONCAT(&p->done, &p->gathered, link);
        p->gathered_jobs = 0;
        p->pauses = 0;
    }
    dispatch(p);
    set_pausing(p, crowded && events > 0);
    return !TAILQ_EMPTY(&p->done);
}

const char *pool_url(const struct pool *p)
{
    return p->setup.url;
}

void pool_move(struct pool *p, const char *url)
{
    p->setup.url = url;
    p->inspect_in = 0;
    p->refused_until_us = 0;
    slot_retire_all(p);
}

int pool_fd(const struct pool *p)
{
    return p->outer;
}

/* ---- start and end ---- */

static void open_descriptors(struct pool *p)
{
    p->outer = epoll_create1(EPOLL_CLOEXEC);
    p->inner = epoll_create1(EPOLL_CLOEXEC);
    p->chores = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    p->pause = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    p->wake = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (pipe2(p->bell, O_NONBLOCK | O_CLOEXEC) != 0)
        abort();
    control(p->outer, EPOLL_CTL_ADD, p->inner, EPOLLIN, FROM_INNER);
    control(p->outer, EPOLL_CTL_ADD, p->pause, EPOLLIN, FROM_PAUSE);
    control(p->inner, EPOLL_CTL_ADD, p->bell[0], EPOLLIN, FROM_BELL);
    control(p->inner, EPOLL_CTL_ADD, p->chores, EPOLLIN, FROM_CHORES);
    control(p->inner, EPOLL_CTL_ADD, p->wake, EPOLLIN, FROM_WAKE);
    timerfd_settime(p->chores, 0, &(struct itimerspec){{1, 0}, {1, 0}}, NULL);
}

struct pool *pool_new(const struct server *server, const struct setup *setup, uint32_t connections)
{
    const uint32_t slots = connections + SQL_CONNECTIONS_SPARE;
    struct pool *p = xcalloc(1, sizeof *p + slots * sizeof p->slot[0]);
    p->server = server;
    p->setup = *setup;
    p->connections = connections;
    p->in_state[SLOT_CLOSED] = p->allowed = p->slots = slots;
    TAILQ_INIT(&p->statements);
    TAILQ_INIT(&p->finishes);
    TAILQ_INIT(&p->cleanups);
    TAILQ_INIT(&p->adoptions);
    TAILQ_INIT(&p->surveys);
    TAILQ_INIT(&p->gathered);
    TAILQ_INIT(&p->done);
    TAILQ_INIT(&p->idle);
    open_descriptors(p);
    for (uint32_t i = 0; i < slots; i++)
        p->slot[i] = (struct slot){
            .pool = p,
            .socket = -1,
            .errand = {.server = server, .setup = &p->setup, .slot = i, .bell = p->bell[1]}};
    return p;
}

void pool_free(struct pool *p)
{
    if (p == NULL)
        return;
    for (struct slot *s = p->slot; s < p->slot + p->slots; s++)
        if (s->state != SLOT_IDLE)
            slot_cut(s);
    for (struct slot *s = p->slot; s < p->slot + p->slots; s++) {
        errand_join(&s->errand);
        /* A library call that is in progress has to notice the end of its socket. */
        if (s->state == SLOT_BUSY && !s->away)
            while (p->server->receive(s->errand.connection) != EXCHANGE_OVER)
                continue;
        slot_close(s, false);
        errand_reap(&s->errand);
        writer_free(&s->errand.facts.unsafe);
    }
    const int own[POOL_DESCRIPTORS] = {p->outer, p->inner,   p->chores, p->pause,
                                       p->wake,  p->bell[0], p->bell[1]};
    for (int i = 0; i < POOL_DESCRIPTORS; i++)
        close(own[i]);
    writer_free(&p->facts.unsafe);
    writer_free(&p->notices);
    free(p);
}
