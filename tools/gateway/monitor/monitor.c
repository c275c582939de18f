/* Nodes are asked only when somebody wants to know, and however many do, they share one round:
 *
 *   request --> all nodes' status --> [what is in doubt] --> text, off the loop --> answers
 *
 * A round always has a request that waits, so the gateway does not close its handle under it. */
#include "tools/gateway/monitor/monitor.h"

#include "clients/c/admin.h"
#include "lib/protocol/admission/refusals.h"
#include "lib/system/clock.h"
#include "tools/gateway/monitor/exposition.h"
#include "tools/gateway/monitor/group_metrics.h"
#include "tools/gateway/monitor/metrics.h"
#include "tools/gateway/monitor/overview.h"
#include "tools/gateway/monitor/verifier.h"
#include "tools/gateway/tracing/exporter.h"

#define ASK_MS   2000u /* three such questions end within Prometheus's usual time-out */
#define FRESH_MS 500u  /* so long the last text is given again */

struct round {
    struct gateway *gateway;
    bool for_page;
    struct writer waiting; /* pointers to requests; none: nothing is under way */
    struct node_answers nodes;
    struct doubts doubts;
    const struct view *view;
    struct cluster_state *state;
    uv_work_t work;
    struct writer text;
    uint64_t fresh_until_ms;
};

struct monitor {
    struct round metrics, overview;
};

static void answer(const struct round *round, struct request *r)
{
    request_answer(r, 200, round->for_page ? "application/json" : EXPOSITION_TYPE,
                   writer_view(&round->text));
}

/* On a thread of libuv's pool: for a large cluster it takes longer than commits should wait. */
static void write_text(uv_work_t *work)
{
    struct round *round = work->data;
    if (round->for_page)
        overview_write(round->state, round->gateway->options.receipts, &round->doubts,
                       clock_wall_ms(), &round->text);
    else
        metrics_write(round->state, round->gateway->options.receipts, clock_wall_ms(),
                      &round->text);
    cluster_state_free(round->state);
}

static void on_text(uv_work_t *work, int status)
{
    struct round *round = work->data;
    (void)status; /* nobody cancels it */
    admin_answers_free(&round->nodes);
    admin_doubts_free(&round->doubts);
    round->fresh_until_ms = uv_now(work->loop) + FRESH_MS;
    for (size_t at = 0; at < round->waiting.len; at += sizeof(struct request *))
        answer(round, *(struct request **)(round->waiting.data + at));
    writer_free(&round->waiting);
}

static void write_own_metrics(const struct gateway_counts *counts, struct writer *out)
{
    struct exposition x = {.out = out};
    exposition_family(&x, "gateway_responses_total",
                      "Responses sent by this gateway, by HTTP status.");
    for (int code = 0; code < GATEWAY_CODES; code++) {
        char text[12];
        snprintf(text, sizeof text, "%d", code);
        /* those that matter from 0 on: rate() does not see the step with which a series begins */
        if (counts->answers[code] > 0 || code == 503 || code == 504)
            exposition_sample(&x, LABELS("code", text), (double)counts->answers[code]);
    }
    exposition_family(&x, "gateway_overload_refusals_total",
                      "Requests to this gateway that a queue has refused.");
    for (enum bottleneck_kind kind = BOTTLENECK_NODE; kind < BOTTLENECK_KINDS; kind++)
        exposition_sample(&x, LABELS("bottleneck", bottleneck_name(kind)),
                          (double)counts->overloads[kind]);
    exposition_family(&x, "gateway_deadlocks_total",
                      "Blocks that this gateway has chosen as the victim of a deadlock.");
    exposition_sample(&x, NULL, (double)counts->deadlocks);
    exposition_family(&x, "gateway_outdated_requests_total",
                      "Requests that this gateway has refused because their package is too old.");
    exposition_sample(&x, NULL, (double)counts->outdated);
    exposition_family(&x, "gateway_watchers", "Watch streams open at this gateway.");
    exposition_sample(&x, NULL, counts->watchers);
    exposition_family(&x, "gateway_unsent_bytes",
                      "Bytes of watch streams that callers have not read yet.");
    exposition_sample(&x, NULL, (double)counts->unsent_bytes);
    exposition_family(&x, "gateway_response_bytes",
                      "Bytes of memory held by responses that are being built or sent.");
    exposition_sample(&x, NULL, (double)counts->answer_bytes);
}

static void on_all_heard(struct round *round)
{
    round->text.len = 0;
    if (!round->for_page) {
        write_own_metrics(&round->gateway->counts, &round->text);
        group_metrics_write(admin_combining(round->gateway->db), &round->text);
        exporter_write_metrics(round->gateway->exporter, &round->text);
        verifier_write_metrics(round->gateway->verifier, &round->text);
    }
    uv_queue_work(round->gateway->loop, &round->work, write_text, on_text);
}

static bool has_doubts(const struct cluster_state *state)
{
    EACH_NODE (node, state)
        if (node->in_doubt_oldest_ms >= OVERVIEW_DOUBT_MS)
            return true;
    return false;
}

static void ask_nodes(struct round *round);

static void on_doubts(struct doubts doubts, void *arg)
{
    struct round *round = arg;
    round->doubts = doubts;
    on_all_heard(round);
}

/* This runs on the pool, for the same reason as write_text(). */
static void read_state(uv_work_t *work)
{
    struct round *round = work->data;
    round->state = cluster_state_read(round->view, round->nodes.node, round->nodes.n);
    round->nodes.node = NULL;
}

static void on_state(uv_work_t *work, int status)
{
    struct round *round = work->data;
    const struct doubts_query query = {.topic = DOUBT_IN_DOUBT,
                                       .limit = OVERVIEW_DOUBTS,
                                       .age_ms_min = OVERVIEW_DOUBT_MS,
                                       .timeout_ms = ASK_MS};
    (void)status;
    if (round->for_page && has_doubts(round->state))
        admin_doubts_uv(round->gateway->db, &query, on_doubts, round);
    else
        on_all_heard(round);
}

static void on_nodes(struct node_answers answers, void *arg)
{
    struct round *round = arg;
    assent *db = round->gateway->db;
    round->nodes = answers;
    round->view = admin_view(db);
    if (round->view->cluster != round->nodes.cluster) { /* a newer file, with other nodes */
        admin_answers_free(&round->nodes);
        ask_nodes(round);
    } else {
        round->work.data = round;
        uv_queue_work(round->gateway->loop, &round->work, read_state, on_state);
    }
}

static void ask_nodes(struct round *round)
{
    admin_nodes_uv(round->gateway->db, ASK_MS, on_nodes, round);
}

static void join(struct round *round, struct request *r)
{
    if (uv_now(r->gateway->loop) < round->fresh_until_ms) {
        answer(round, r);
        return;
    }
    writer_raw(&round->waiting, &r, sizeof r);
    if (round->waiting.len == sizeof r)
        ask_nodes(round);
}

void monitor_metrics_get(struct request *r)
{
    join(&r->gateway->monitor->metrics, r);
}

void monitor_overview_get(struct request *r)
{
    join(&r->gateway->monitor->overview, r);
}

struct monitor *monitor_new(struct gateway *g)
{
    struct monitor *m = xcalloc(1, sizeof *m);
    m->metrics.gateway = m->overview.gateway = g;
    m->overview.for_page = true;
    return m;
}

void monitor_free(struct monitor *m)
{
    writer_free(&m->metrics.text);
    writer_free(&m->overview.text);
    free(m);
}
