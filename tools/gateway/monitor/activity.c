#include "tools/gateway/monitor/activity.h"

#include "tools/status/activity/explanation.h"
#include "tools/status/activity/top.h"

#define ASK_MS   2000u
#define TOP_ROWS 10u

static void ask(struct gateway *g, struct activity_query query,
                void (*done)(struct node_answers answers, void *arg), void *arg)
{
    const struct nodes_question question = {.type = MSG_ACTIVITY,
                                            .body = activity_query_encode(&query)};
    admin_ask_uv(g->db, &question, ASK_MS, done, arg);
    blob_unref(question.body);
}

static struct records take(struct node_answers answers)
{
    const struct records records = records_read(&answers);
    admin_answers_free(&answers);
    return records;
}

static void on_top(struct node_answers answers, void *arg)
{
    struct gateway *g = arg;
    struct records records = take(answers);
    struct writer waiting = g->top_requests;
    json_t *json = top_json(&records, TOP_ROWS);
    g->top_requests = (struct writer){0};
    for (size_t at = 0; at < waiting.len; at += sizeof(struct request *))
        request_answer_json(*(struct request **)(waiting.data + at), 200, json_incref(json));
    json_decref(json);
    writer_free(&waiting);
    records_free(&records);
}

/* Concurrent requests share one query. */
void activity_top_get(struct request *r)
{
    struct gateway *g = r->gateway;
    writer_raw(&g->top_requests, &r, sizeof(struct request *));
    if (g->top_requests.len == sizeof(struct request *))
        ask(g, (struct activity_query){.topic = ACTIVITY_TOP}, on_top, g);
}

struct explaining {
    struct request *request;
    struct records records, earlier;
};

static void answer(struct explaining *x)
{
    struct refusal no;
    json_t *json = explanation_json(&x->records, &x->earlier);
    if (json != NULL) {
        request_answer_json(x->request, 200, json);
    } else {
        refuse(&no, 404, "NOT_FOUND", EXPLANATION_MISSING);
        request_refuse(x->request, &no);
    }
    records_free(&x->records);
    records_free(&x->earlier);
    free(x);
}

static void on_earlier(struct node_answers answers, void *arg)
{
    struct explaining *x = arg;
    x->earlier = take(answers);
    answer(x);
}

static void on_records(struct node_answers answers, void *arg)
{
    struct explaining *x = arg;
    struct activity_query query = {.topic = ACTIVITY_BY_TXID};
    x->records = take(answers);
    if (explanation_needs(&x->records, &query.txid))
        ask(x->request->gateway, query, on_earlier, x);
    else
        answer(x);
}

void activity_explain_get(struct request *r)
{
    struct activity_query query = {.topic = ACTIVITY_BY_TXID};
    struct refusal no;
    if (r->rest.len != TXID_TEXT_BYTES - 1 ||
        !txid_parse((const char *)r->rest.data, &query.txid)) {
        refuse_invalid(&no, "this is not a txid; GET /v1/txn/ID gives the txid of an id");
        request_refuse(r, &no);
        return;
    }
    struct explaining *x = xcalloc(1, sizeof *x);
    x->request = r;
    ask(r->gateway, query, on_records, x);
}
