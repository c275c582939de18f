#include "tools/gateway/monitor/verifier.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/base/text.h"
#include "lib/system/clock.h"
#include "lib/system/log.h"
#include "tools/gateway/monitor/exposition.h"
#include "tools/status/verify.h"
#include "clients/c/admin.h"

#define RATE 1000u
/* The delay before the first pass, and after a pass that failed or found differences. */
#define SOON_MS     600000u
#define LOGGED_KEYS 10u

struct verifier {
    const struct options *options;
    uv_timer_t timer;
    uv_work_t work;
    atomic_bool stopping;
    bool running; /* While this is set, the worker thread owns `pass` and `finished`. */
    struct verify pass;
    bool finished;
    uint64_t differing, finished_ms;
    struct verify_counts last;
};

static void log_difference(struct verify *pass, const struct verify_difference *d)
{
    char key[KEY_TEXT_MAX];
    if (pass->counts.differing <= LOGGED_KEYS)
        LOG(LOGGER_ERROR, "gateway.replicas_differ",
            "the replicas of a key differ; run 'assent verify'",
            LOG_TEXT("key", key_text(d->key, key)));
}

static void log_unverified(struct verify *pass, const char *participant, const char *why)
{
    (void)pass;
    LOG(LOGGER_WARN, "gateway.not_verified", why, LOG_TEXT("participant", participant));
}

static bool proceed(struct verify *pass)
{
    const struct verifier *v = pass->arg;
    return !v->stopping;
}

/* A client that may not read all keys cannot refute a difference that another client has found. */
static bool may_replace_result(const struct verifier *v, assent_txn *t, const char *client)
{
    assent_list *list = NULL;
    if (v->pass.counts.unverified == 0)
        return true;
    const assent_status status =
        assent_txn_get(t, VERIFY_RESULT_KEY, strlen(VERIFY_RESULT_KEY), &list);
    const assent_entry *entry = status == ASSENT_OK ? assent_list_entry(list, 0) : NULL;
    json_t *stored = entry == NULL ? NULL : json_loadb(entry->value, entry->value_len, 0, NULL);
    const char *finder = json_string_value(json_object_get(stored, "client"));
    const bool may = entry == NULL
                         ? status == ASSENT_NOT_FOUND
                         : json_integer_value(json_object_get(stored, "differing")) == 0 ||
                               (finder != NULL && strcmp(finder, client) == 0);
    json_decref(stored);
    assent_list_free(list);
    return may;
}

/* The result is overdue once two more passes should have finished. */
static void store_result(const struct verifier *v, uint64_t took_ms)
{
    const struct verify_counts *c = &v->pass.counts;
    const char *client = admin_opened(v->pass.db).client;
    struct writer json = {0};
    writer_format(&json,
                  "{\"differing\":%" PRIu64 ",\"unverified\":%" PRIu64 ",\"overdue_ms\":%" PRIu64
                  ",\"client\":\"%s\"}",
                  c->differing, c->unverified,
                  clock_wall_ms() + 2 * (v->options->verify_every_ms + took_ms) + SOON_MS, client);
    assent_txn *t = assent_txn_new(v->pass.db);
    if (may_replace_result(v, t, client) &&
        (assent_put(t, VERIFY_RESULT_KEY, strlen(VERIFY_RESULT_KEY), json.data, json.len) !=
             ASSENT_OK ||
         assent_commit(t, NULL) != ASSENT_OK))
        LOG(LOGGER_WARN, "gateway.verification_not_stored", assent_error());
    assent_txn_free(t);
    writer_free(&json);
}

static void run_pass(uv_work_t *work)
{
    const uint64_t began_us = clock_now_us();
    struct verifier *v = work->data;
    v->finished = false;
    v->pass = (struct verify){.rate = RATE,
                              .timeout_ms = v->options->client.timeout_ms,
                              .differs = log_difference,
                              .unverified = log_unverified,
                              .proceed = proceed,
                              .arg = v};
    if (assent_open(&v->pass.db, &v->options->client) != ASSENT_OK) {
        LOG(LOGGER_WARN, "gateway.not_verified", assent_error());
        return;
    }
    v->finished = verify_run(&v->pass);
    /* A pass that missed a replica must not erase a difference that an earlier one has found. */
    if (v->finished && (v->pass.counts.differing > 0 || !v->pass.counts.unavailable))
        store_result(v, (clock_now_us() - began_us) / 1000);
    assent_close(v->pass.db);
}

static void on_timer(uv_timer_t *timer);

static void after_pass(uv_work_t *work, int status)
{
    struct verifier *v = work->data;
    const uint32_t every_ms = v->options->verify_every_ms;
    (void)status;
    v->running = false;
    if (v->stopping) {
        verifier_stop(v);
        return;
    }
    if (v->finished) {
        /* A difference must not disappear merely because its replica could not be read. */
        v->last = v->pass.counts;
        v->differing = MAX(v->last.differing, v->last.unavailable ? v->differing : 0);
        v->finished_ms = clock_wall_ms();
    }
    const bool soon = !v->finished || v->differing > 0;
    uv_timer_start(&v->timer, on_timer, soon ? MIN(every_ms, SOON_MS) : every_ms, 0);
}

static void on_timer(uv_timer_t *timer)
{
    struct verifier *v = timer->data;
    v->running = true;
    uv_queue_work(timer->loop, &v->work, run_pass, after_pass);
}

struct verifier *verifier_start(struct gateway *g)
{
    struct verifier *v = xcalloc(1, sizeof *v);
    v->options = &g->options;
    uv_timer_init(g->loop, &v->timer);
    v->timer.data = v->work.data = v;
    if (g->options.verify_every_ms != 0)
        uv_timer_start(&v->timer, on_timer, MIN(g->options.verify_every_ms, SOON_MS), 0);
    return v;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void verifier_stop(struct verifier *v)
{
    v->stopping = true;
    if (!v->running)
        uv_close((uv_handle_t *)&v->timer, on_closed);
}

void verifier_write_metrics(const struct verifier *v, struct writer *out)
{
    struct exposition x = {.out = out};
    exposition_family(&x, "verify_differing_keys", "Keys whose replicas were found to differ.");
    exposition_sample(&x, NULL, (double)v->differing);
    exposition_family(&x, "verify_compared_keys", "Keys that the last verification compared.");
    exposition_sample(&x, NULL, (double)v->last.compared);
    exposition_family(&x, "verify_unverified_participants",
                      "Participants that the last verification could not read completely.");
    exposition_sample(&x, NULL, (double)v->last.unverified);
    exposition_family(&x, "verify_finished_timestamp_seconds",
                      "When the last verification finished, or 0.");
    exposition_sample(&x, NULL, (double)v->finished_ms / 1000);
}
