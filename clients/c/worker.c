/* The calling thread puts a waiter, which lives on its stack, into the handle's queue and sleeps on
 * it; the handle's thread starts the call in its engine and wakes the caller when the call has
 * finished.
 *
 * Invariants
 *
 *   B1  Between enter and leave a caller is counted; assent_close frees nothing before the count
 *       is 0.
 *   B2  Nothing is queued, and the loop is not woken, once `closing` is set.
 *   B3  A call's blobs belong to the caller before it is queued and after it is done, and to the
 *       handle's thread in between. */
#include "clients/c/worker.h"

#include <signal.h>
#include <stdlib.h>

#include "clients/c/open.h"
#include "clients/c/point/rounds.h"
#include "clients/c/span/span.h"
#include "lib/cluster/keys.h"

struct waiter {
    TAILQ_ENTRY(waiter) link;
    assent *db;
    void (*start)(struct waiter *w);
    uv_cond_t cond;
    bool done;
    uint64_t queued_us; /* in the engine's time */
    struct call *call;
    const struct nodes_question *question; /* beside deadline_us; NULL: STATUS */
    union {
        const struct pursuit_config *pursuit;
        const struct read_config *read;
        const struct order_config *order;
        uint64_t deadline_us;
    };
};

TAILQ_HEAD(waiters, waiter);

struct worker {
    uv_loop_t loop;
    uv_thread_t thread;
    uv_async_t wake;
    uv_mutex_t mutex;  /* It guards the members below. */
    uv_cond_t changed; /* It is signalled when closing is set, and when callers reaches 0. */
    struct waiters queue;
    uint32_t callers; /* The number of threads inside a call of this handle. */
    bool closing;
};

/* ---- the handle's thread ---- */

static void worker_closed(void *arg)
{
    assent *db = arg;
    uv_close((uv_handle_t *)&db->worker->wake, NULL);
}

static void worker_woken(uv_async_t *wake)
{
    assent *db = wake->data;
    struct waiters queue = TAILQ_HEAD_INITIALIZER(queue);
    struct waiter *w;
    uv_mutex_lock(&db->worker->mutex);
    TAILQ_CONCAT(&queue, &db->worker->queue, link);
    bool closing = db->worker->closing;
    uv_mutex_unlock(&db->worker->mutex);
    while ((w = TAILQ_FIRST(&queue)) != NULL) {
        TAILQ_REMOVE(&queue, w, link);
        engine_called(db->engine, w->queued_us);
        w->start(w);
    }
    if (closing)
        engine_close(db->engine, worker_closed, db);
}

static void worker_thread(void *arg)
{
    assent *db = arg;
    uv_run(&db->worker->loop, UV_RUN_DEFAULT);
}

static void worker_finished(struct call *call)
{
    struct waiter *w = call->arg;
    assent *db = w->db;
    uv_mutex_lock(&db->worker->mutex);
    w->done = true;
    uv_cond_signal(&w->cond);
    uv_mutex_unlock(&db->worker->mutex);
}

/* ---- opening and closing ---- */

/* Whatever the program's limit for stacks is: it may be meant for its own threads. */
#define STACK_BYTES ((size_t)1 << 20)

/* The thread takes no signals: they stay with the program's threads. */
static int start_thread(assent *db)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const uv_thread_options_t stack = {UV_THREAD_HAS_STACK_SIZE, STACK_BYTES};
    int failed = uv_thread_create_ex(&db->worker->thread, &stack, worker_thread, db);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return failed;
}

static void free_all(assent *db)
{
    uv_loop_close(&db->worker->loop);
    uv_cond_destroy(&db->worker->changed);
    uv_mutex_destroy(&db->worker->mutex);
    free(db->worker);
    open_free(db);
}

/* Ends the loop on the opening thread, when there is no other. */
static assent_status open_failed(assent *db, const char *why)
{
    assent_status status = error_set(ASSENT_SYSTEM, "cannot start the handle's thread: %s", why);
    engine_close(db->engine, worker_closed, db);
    uv_run(&db->worker->loop, UV_RUN_DEFAULT);
    free_all(db);
    return status;
}

static assent_status open_loop(assent *db)
{
    int failed = uv_loop_init(&db->worker->loop);
    if (failed != 0)
        return error_set(ASSENT_SYSTEM, "cannot create an event loop: %s", uv_strerror(failed));
    failed = uv_async_init(&db->worker->loop, &db->worker->wake, worker_woken);
    if (failed != 0) {
        uv_loop_close(&db->worker->loop);
        return error_set(ASSENT_SYSTEM, "cannot create an event loop: %s", uv_strerror(failed));
    }
    db->worker->wake.data = db;
    return ASSENT_OK;
}

/* Frees the handle if it fails, and wipes the keys in any case. */
static assent_status start_threaded(assent **out, assent *db, struct noise_keypair *keys,
                                    bool stays)
{
    db->worker = xcalloc(1, sizeof *db->worker);
    assent_status status = open_loop(db);
    if (status != ASSENT_OK) {
        keypair_wipe(keys);
        free(db->worker);
        open_free(db);
        return status;
    }
    TAILQ_INIT(&db->worker->queue);
    if (uv_mutex_init(&db->worker->mutex) != 0 || uv_cond_init(&db->worker->changed) != 0)
        abort(); /* these fail only for attributes that are not used here */
    open_engine(db, &db->worker->loop, keys, stays);
    int failed = start_thread(db);
    if (failed != 0)
        return open_failed(db, uv_strerror(failed));
    *out = db;
    return ASSENT_OK;
}

assent_status assent_open(assent **out, const assent_options *options)
{
    struct noise_keypair keys;
    assent *db;
    if (out == NULL)
        return error_set(ASSENT_INVALID, "the output pointer for the handle is NULL");
    *out = NULL;
    const assent_status status = open_handle(&db, options, &keys);
    return status == ASSENT_OK ? start_threaded(out, db, &keys, false) : status;
}

assent_status admin_open_as(assent **out, const struct admin_login *login, struct bytes text,
                            bool as_written)
{
    assent *db;
    *out = NULL;
    const assent_status status = open_handle_as(&db, login, text);
    if (status != ASSENT_OK)
        return status;
    struct noise_keypair keys = login->keys;
    return start_threaded(out, db, &keys, as_written);
}

void assent_close(assent *db)
{
    /* A forked child leaves everything as it is: the sockets are the parent's, too, and another
     * thread may have held any lock at the fork. */
    if (db == NULL || db->worker == NULL || handle_check_process(db) != ASSENT_OK)
        return;
    uv_mutex_lock(&db->worker->mutex);
    db->worker->closing = true;
    uv_cond_broadcast(&db->worker->changed);
    uv_async_send(&db->worker->wake);
    while (db->worker->callers > 0)
        uv_cond_wait(&db->worker->changed, &db->worker->mutex);
    uv_mutex_unlock(&db->worker->mutex);
    uv_thread_join(&db->worker->thread);
    free_all(db);
}

/* ---- callers ---- */

assent_status worker_enter(assent *db)
{
    if (db == NULL)
        return error_set(ASSENT_INVALID, "no handle: the argument is NULL");
    if (db->worker == NULL)
        return error_set(ASSENT_INVALID, "a blocking function was called on a handle from "
                                         "assent_open_uv: use the functions of assent/uv.h");
    assent_status status = handle_check_process(db);
    if (status == ASSENT_OK)
        status = error_if_no_memory(0);
    if (status != ASSENT_OK)
        return status;
    uv_mutex_lock(&db->worker->mutex);
    bool closing = db->worker->closing;
    if (!closing)
        db->worker->callers++;
    uv_mutex_unlock(&db->worker->mutex);
    if (closing)
        return error_set(ASSENT_CLOSED, "the handle was closed");
    return ASSENT_OK;
}

void worker_leave(assent *db)
{
    uv_mutex_lock(&db->worker->mutex);
    if (--db->worker->callers == 0 && db->worker->closing)
        uv_cond_broadcast(&db->worker->changed);
    uv_mutex_unlock(&db->worker->mutex);
}

bool admin_has_callers(assent *db)
{
    uv_mutex_lock(&db->worker->mutex);
    bool inside = db->worker->callers > 0;
    uv_mutex_unlock(&db->worker->mutex);
    return inside;
}

bool worker_sleep(assent *db, uint64_t us)
{
    uint64_t end_us = clock_now_us() + us, now_us;
    uv_mutex_lock(&db->worker->mutex);
    while (!db->worker->closing && (now_us = clock_now_us()) < end_us)
        uv_cond_timedwait(&db->worker->changed, &db->worker->mutex, (end_us - now_us) * 1000);
    bool slept = !db->worker->closing;
    uv_mutex_unlock(&db->worker->mutex);
    return slept;
}

/* Runs the call to its end; false, and nothing was started, when the handle closes. */
static bool worker_run(assent *db, struct waiter *w, struct call *call)
{
    w->db = db;
    w->call = call;
    w->queued_us = engine_time_us(db->engine);
    call->finished = worker_finished;
    call->arg = w;
    if (uv_cond_init(&w->cond) != 0)
        abort();
    uv_mutex_lock(&db->worker->mutex);
    bool started = !db->worker->closing;
    if (started) {
        TAILQ_INSERT_TAIL(&db->worker->queue, w, link);
        uv_async_send(&db->worker->wake);
        while (!w->done)
            uv_cond_wait(&w->cond, &db->worker->mutex);
    }
    uv_mutex_unlock(&db->worker->mutex);
    uv_cond_destroy(&w->cond);
    if (!started)
        error_set(ASSENT_CLOSED, "the handle was closed");
    return started;
}

static void start_pursuit(struct waiter *w)
{
    engine_hear(w->db->engine, handle_heard(w->db));
    groups_start(&w->db->groups, (struct pursuit_call *)w->call, w->pursuit);
}

static void start_read(struct waiter *w)
{
    engine_hear(w->db->engine, handle_heard(w->db));
    span_start(w->db, (struct read_call *)w->call, w->read);
}

static void start_order(struct waiter *w)
{
    engine_start_order(w->db->engine, (struct order_call *)w->call, w->order);
}

static void start_nodes(struct waiter *w)
{
    engine_start_question(w->db->engine, (struct nodes_call *)w->call, w->question, w->deadline_us);
}

static void start_doubts(struct waiter *w)
{
    doubts_start(w->db->engine, (struct doubts_call *)w->call);
}

bool worker_pursue(assent *db, struct pursuit_call *c, const struct pursuit_config *config)
{
    struct waiter w = {.start = start_pursuit, .pursuit = config};
    return worker_run(db, &w, &c->call);
}

bool worker_read(assent *db, struct read_call *c, const struct read_config *config)
{
    struct waiter w = {.start = start_read, .read = config};
    return worker_run(db, &w, &c->call);
}

bool worker_order(assent *db, struct order_call *c, const struct order_config *config)
{
    struct waiter w = {.start = start_order, .order = config};
    return worker_run(db, &w, &c->call);
}

bool worker_ask(assent *db, struct nodes_call *c, const struct nodes_question *question,
                uint64_t deadline_us)
{
    struct waiter w = {.start = start_nodes, .question = question, .deadline_us = deadline_us};
    return worker_run(db, &w, &c->call);
}

bool worker_doubts(assent *db, struct doubts_call *c)
{
    struct waiter w = {.start = start_doubts};
    return worker_run(db, &w, &c->call);
}

static void start_point(struct waiter *w)
{
    rounds_start((assent_point *)w->call);
}

bool worker_point(assent_point *point)
{
    struct waiter w = {.start = start_point};
    return worker_run(point->db, &w, &point->call);
}
