/* The pool's descriptors and timers. policy.c makes the decisions, and connection.c does the
 * jobs. */
#include "participant/database/pool.h"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "lib/system/clock.h"
#include "participant/database/connection.h"

#define EVENTS 128

struct pool {
    struct setup setup;
    struct policy *policy;
    int outer, inner; /* These are epoll instances. The inner one has all sockets. */
    int bell[2], chores, pause, wake;
    bool pausing; /* The inner instance is ignored until the pause ends. */
    uint32_t connections;
    struct pool_connection connection[];
};

/* These follow the indexes of the connections in the data of an epoll event. */
enum { FROM_BELL = SERVER_CONNECTIONS_MAX, FROM_CHORES, FROM_WAKE, FROM_PAUSE, FROM_INNER };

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

/* ---- jobs ---- */

void pool_submit(struct pool *p, struct job *job)
{
    policy_submit(p->policy, job);
}

struct job *pool_done(struct pool *p)
{
    return policy_done(p->policy);
}

void pool_cut(struct pool *p, struct job *job)
{
    for (uint32_t i = 0; i < p->connections; i++)
        connection_cut_job(&p->connection[i], job);
    policy_cancel(p->policy, job);
}

static void dispatch(struct pool *p, uint64_t now_us)
{
    for (struct assignment jobs; policy_assign(p->policy, &jobs);)
        connection_begin(&p->connection[jobs.index], &jobs, now_us);
    for (uint32_t index; policy_wants_connection(p->policy, &index);)
        connection_open(&p->connection[index]);
}

void pool_flush(struct pool *p)
{
    if (p->pausing)
        return;
    if (policy_load(p->policy).waiting > 0) {
        const uint64_t now_us = clock_now_us();
        policy_begin_turn(p->policy, now_us);
        dispatch(p, now_us);
    }
    if (policy_load(p->policy).undelivered > 0)
        eventfd_write(p->wake, 1);
}

bool pool_has_statements(const struct pool *p)
{
    return policy_load(p->policy).statements > 0;
}

const struct connection *pool_next_running(const struct pool *p, uint64_t since_us, uint32_t *index)
{
    while (*index < p->connections && !policy_runs_since(p->policy, *index, since_us))
        ++*index;
    return *index < p->connections ? p->connection[(*index)++].worker.connection : NULL;
}

/* ---- events ---- */

static void retire_all(struct pool *p)
{
    for (uint32_t i = 0; i < p->connections; i++)
        connection_retire(&p->connection[i]);
}

/* Runs once a second. It also reads every busy connection, because a TLS library may hold data that
 * the socket no longer shows. */
static void do_chores(struct pool *p)
{
    for (uint32_t i = 0; i < p->connections; i++) {
        const enum chore chore = policy_chore(p->policy, i);
        if (chore == CHORE_OPEN)
            connection_open(&p->connection[i]);
        else if (chore == CHORE_CUT)
            connection_cut(&p->connection[i]);
        else if (chore == CHORE_CLOSE)
            connection_retire(&p->connection[i]);
        else if (policy_state(p->policy, i) == STATE_BUSY)
            connection_socket_ready(&p->connection[i]);
    }
}

/* A connection that is lost during a job opens again at once. */
static void on_event(struct pool *p, uint32_t index, void (*event)(struct pool_connection *pc))
{
    const bool was_busy = policy_state(p->policy, index) == STATE_BUSY;
    event(&p->connection[index]);
    if (p->connection[index].demoted)
        retire_all(p);
    if (was_busy && policy_chore(p->policy, index) == CHORE_OPEN)
        connection_open(&p->connection[index]);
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
        else if (from < p->connections)
            on_event(p, from, connection_socket_ready);
    }
    for (uint32_t index; rang && read(p->bell[0], &index, sizeof index) == sizeof index;)
        on_event(p, index, connection_worker_done);
    if (chores)
        do_chores(p);
    return n;
}

static void set_pause(struct pool *p, uint64_t pause_us)
{
    const bool pausing = pause_us > 0;
    const struct itimerspec pause = {.it_value.tv_nsec = (long)pause_us * 1000};
    if (pausing != p->pausing)
        control(p->outer, EPOLL_CTL_MOD, p->inner, pausing ? 0 : EPOLLIN, FROM_INNER);
    if (pausing || p->pausing)
        timerfd_settime(p->pause, 0, &pause, NULL);
    p->pausing = pausing;
}

bool pool_poll(struct pool *p)
{
    const uint64_t now_us = clock_now_us();
    policy_begin_turn(p->policy, now_us);
    const int events = take_events(p);
    const uint64_t pause_us = policy_deliver(p->policy);
    dispatch(p, now_us);
    set_pause(p, events > 0 ? pause_us : 0);
    return policy_load(p->policy).done > 0;
}

const char *pool_url(const struct pool *p)
{
    return p->setup.url;
}

void pool_move(struct pool *p, const char *url)
{
    p->setup.url = url;
    policy_moved(p->policy);
    retire_all(p);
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
    const uint32_t n = connections + SQL_CONNECTIONS_SPARE;
    struct pool *p = xcalloc(1, sizeof *p + n * sizeof p->connection[0]);
    p->setup = *setup;
    p->policy = policy_new(server->dialect, connections);
    p->connections = n;
    open_descriptors(p);
    for (uint32_t i = 0; i < n; i++)
        p->connection[i] = (struct pool_connection){
            .policy = p->policy,
            .epoll = p->inner,
            .socket = -1,
            .worker = {.server = server, .setup = &p->setup, .index = i, .bell = p->bell[1]}};
    return p;
}

void pool_free(struct pool *p)
{
    if (p == NULL)
        return;
    for (uint32_t i = 0; i < p->connections; i++)
        if (policy_state(p->policy, i) != STATE_IDLE)
            connection_cut(&p->connection[i]);
    for (uint32_t i = 0; i < p->connections; i++)
        connection_free(&p->connection[i]);
    const int own[POOL_DESCRIPTORS] = {p->outer, p->inner,   p->chores, p->pause,
                                       p->wake,  p->bell[0], p->bell[1]};
    for (int i = 0; i < POOL_DESCRIPTORS; i++)
        close(own[i]);
    policy_free(p->policy);
    free(p);
}
