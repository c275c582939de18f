/* A thread that sleeps for longer than most calls take, and then asks all nodes over connections
 * of its own: so it needs nothing of the call that it speaks about. */
#include "tools/common/waiting.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/system/clock.h"
#include "lib/system/thread.h"
#include "tools/common/unanswered.h"

/* Handshakes across the world take a second or two; the end of the call waits for one turn. */
#define TURNS   30
#define TURN_MS 100u

struct command_waiting {
    const struct command_call *call;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    int patience_s;
    bool ended;
};

static void say(const struct command_waiting *w, const assent_node *nodes, size_t n)
{
    const assent_node *silent = NULL;
    size_t reachable = 0;
    for (size_t i = n; i > 0; i--) {
        reachable += nodes[i - 1].reachable;
        silent = nodes[i - 1].reachable ? silent : &nodes[i - 1];
    }
    if (silent == NULL || (reachable > 0 && isatty(STDERR_FILENO) != 1))
        return;
    const size_t fault = unanswered_find_callers_fault(nodes, n);
    if (reachable == 0 && fault < n)
        fprintf(stderr, "assent: %s: cannot connect to any node of %s (%s: %s): still trying. %s\n",
                w->call->command->name, command_cluster_file(w->call), nodes[fault].name,
                nodes[fault].why, unanswered_advice(unanswered_cause(nodes, n, fault)));
    else if (reachable == 0)
        fprintf(stderr,
                "assent: %s: no node of %s answers (%s: %s): still trying; 'assent up' starts a "
                "local cluster\n",
                w->call->command->name, command_cluster_file(w->call), silent->name, silent->why);
    else
        fprintf(stderr, "assent: %s: %zu of %zu nodes do not answer (%s: %s): still trying\n",
                w->call->command->name, n - reachable, n, silent->name, silent->why);
}

static bool has_ended(struct command_waiting *w)
{
    pthread_mutex_lock(&w->mutex);
    bool ended = w->ended;
    pthread_mutex_unlock(&w->mutex);
    return ended;
}

static void ask(struct command_waiting *w, assent *db)
{
    for (int turn = 1; turn <= TURNS && !has_ended(w); turn++) {
        assent_node *nodes;
        size_t n;
        uint64_t until_us = clock_now_us() + TURN_MS * 1000;
        if (assent_nodes(db, TURN_MS, &nodes, &n) != ASSENT_OK)
            return;
        /* it ends early when it has heard of every node that it is there, or why not */
        bool known = turn == TURNS || clock_now_us() < until_us;
        if (known && !has_ended(w))
            say(w, nodes, n);
        assent_nodes_free(nodes);
        if (known)
            return;
    }
}

static void *thread_main(void *arg)
{
    struct command_waiting *w = arg;
    struct timespec until;
    assent_options options;
    assent *db;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += w->patience_s;
    pthread_mutex_lock(&w->mutex);
    while (!w->ended && pthread_cond_timedwait(&w->changed, &w->mutex, &until) == 0)
        ;
    pthread_mutex_unlock(&w->mutex);
    if (has_ended(w) || command_options(w->call, &options) != 0 ||
        assent_open(&db, &options) != ASSENT_OK)
        return NULL;
    ask(w, db);
    assent_close(db);
    return NULL;
}

struct command_waiting *command_waiting_begin(const struct command_call *call, int patience_s)
{
    struct command_waiting *w = xcalloc(1, sizeof *w);
    pthread_condattr_t clock;
    w->call = call;
    w->patience_s = patience_s;
    pthread_mutex_init(&w->mutex, NULL);
    pthread_condattr_init(&clock);
    pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    pthread_cond_init(&w->changed, &clock);
    pthread_condattr_destroy(&clock);
    if (thread_start(&w->thread, thread_main, w) == 0)
        return w;
    pthread_cond_destroy(&w->changed);
    pthread_mutex_destroy(&w->mutex);
    free(w);
    return NULL;
}

void command_waiting_end(struct command_waiting *w)
{
    if (w == NULL)
        return;
    pthread_mutex_lock(&w->mutex);
    w->ended = true;
    pthread_cond_signal(&w->changed);
    pthread_mutex_unlock(&w->mutex);
    pthread_join(w->thread, NULL);
    pthread_cond_destroy(&w->changed);
    pthread_mutex_destroy(&w->mutex);
    free(w);
}
