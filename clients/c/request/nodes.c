#include "clients/c/request/nodes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clients/c/request/bypass.h"

/* assent_node is a released struct and cannot grow. What else is known about the nodes lies in the
 * same allocation: the n nodes are followed by n of these, and then by the texts. */
struct node_extra {
    size_t text_at; /* The offset of its whole status, or 0 if it has not answered. */
    enum connect_cause cause;
};

const char *admin_node_status(const assent_node *nodes, size_t n, size_t i)
{
    size_t at = ((const struct node_extra *)(nodes + n))[i].text_at;
    return at == 0 ? "" : (const char *)nodes + at;
}

enum connect_cause admin_node_cause(const assent_node *nodes, size_t n, size_t i)
{
    return ((const struct node_extra *)(nodes + n))[i].cause;
}

static struct node_extra *extra_of(struct nodes *s, size_t i)
{
    return (struct node_extra *)(s->node + s->n) + i;
}

static void keep_figures(struct nodes *s, size_t i, struct bytes text)
{
    size_t at = s->used;
    s->used += text.len + 1;
    if (s->used > s->size) {
        s->size = s->used + s->used / 4;
        s->node = xrealloc(s->node, s->size);
    }
    extra_of(s, i)->text_at = at;
    snprintf((char *)s->node + at, text.len + 1, "%.*s", (int)text.len,
             text.len == 0 ? "" : (const char *)text.data);
}

void nodes_init(struct nodes *s, const struct cluster *cluster, uint64_t request)
{
    size_t n = (size_t)cluster->nodes;
    *s = (struct nodes){
        .request = request, .cluster = cluster, .n = n, .left = n, .options.figures = true};
    s->size = s->used = n * (sizeof *s->node + sizeof(struct node_extra));
    s->node = xcalloc(1, s->size);
    s->settled = xcalloc(n, sizeof *s->settled);
    for (size_t i = 0; i < n; i++) {
        s->node[i].name = cluster->node[i].name;
        s->node[i].role = role_name(cluster->node[i].role);
        s->node[i].datacenter = cluster->datacenter[cluster->node[i].datacenter];
    }
}

void nodes_ask(struct nodes *s, const struct nodes_question *question)
{
    s->question = *question;
    blob_ref(question->body);
    s->answer = xcalloc(s->n, sizeof *s->answer);
    for (size_t i = 0; i < s->n; i++) {
        s->answer[i].status = ASSENT_UNREACHABLE;
        s->settled[i] = (question->only != 0 && question->only != s->cluster->node[i].id) ||
                        !msg_allowed(question->type, ROLE_CLIENT, s->cluster->node[i].role);
        s->left -= s->settled[i];
    }
}

void nodes_ask_one(struct nodes *s, const struct nodes_question *question)
{
    s->only = question->only;
    s->options.links = question->links;
    s->options.figures = !question->links;
    s->options.inspection = false;
    for (size_t i = 0; i < s->n; i++) {
        s->settled[i] = s->cluster->node[i].id != s->only;
        s->left -= s->settled[i];
    }
}

void nodes_ask_map(struct nodes *s, const struct nodes_question *question)
{
    s->question.body = blob_ref(question->body);
    s->wanted = question->any ? 1 : s->cluster->coordinators / 2 + 1;
    for (size_t i = 0; i < s->n; i++) {
        s->settled[i] = s->cluster->node[i].role != ROLE_COORDINATOR;
        s->left -= s->settled[i];
    }
}

struct node_answers nodes_take_answers(struct nodes *s)
{
    const struct node_answers answers = {s->cluster, s->n, s->node, s->answer};
    s->node = NULL;
    s->answer = NULL;
    return answers;
}

void assent_nodes_free(assent_node *nodes)
{
    free(nodes);
}

void admin_answers_free(struct node_answers *answers)
{
    for (size_t i = 0; answers->answer != NULL && i < answers->n; i++)
        blob_unref(answers->answer[i].body);
    free(answers->answer);
    assent_nodes_free(answers->node);
    answers->answer = NULL;
    answers->node = NULL;
}

void admin_answers_discard(struct node_answers answers, void *)
{
    admin_answers_free(&answers);
}

void nodes_free_answers(struct nodes *s)
{
    struct node_answers answers = nodes_take_answers(s);
    admin_answers_free(&answers);
}

void nodes_free(struct nodes *s)
{
    free(s->settled);
    s->settled = NULL;
    blob_unref(s->question.body);
    s->question.body = NULL;
}

static void settle(struct nodes *s, size_t i, const struct roster *roster, const char *why)
{
    const struct roster_node *node = &roster->node[s->cluster->node[i].id];
    assent_node *out = &s->node[i];
    s->settled[i] = true;
    s->left--;
    out->reachable = node->up;
    extra_of(s, i)->cause = node->up ? CONNECT_OTHER : node->cause;
    out->incarnation = node->up ? node->incarnation : 0;
    out->rtt_us = node->up ? node->rtt_us : 0;
    snprintf(out->why, sizeof out->why, "%s", why);
}

static void take_answer(struct nodes *s, size_t i, const struct call_event *e)
{
    keep_figures(s, i, blob_bytes(e->result->status_result.text));
    const char *all = admin_node_status(s->node, s->n, i), *gap = strstr(all, "\n\n");
    size_t len = gap == NULL ? strlen(all) : (size_t)(gap + 1 - all);
    memcpy(s->node[i].text, all, len < sizeof s->node[i].text ? len : sizeof s->node[i].text - 1);
    settle(s, i, e->roster, "");
    if (s->wanted > 0 && --s->wanted == 0)
        s->left = 0;
}

static void take_doubts(struct nodes *s, size_t i, const struct call_event *e)
{
    const struct msg_doubts *m = &e->result->doubts;
    s->answer[i] = (struct node_answer){m->status, blob_ref(m->body)};
    settle(s, i, e->roster, m->status == ASSENT_OK ? "" : assent_status_text(m->status));
    if (m->status != ASSENT_OK && m->detail != NULL)
        snprintf(s->node[i].why, sizeof s->node[i].why, "%.*s", (int)m->detail->len,
                 (const char *)m->detail->data);
}

struct msg *nodes_message(const struct nodes *s)
{
    struct msg *m = msg_new(s->answer == NULL ? MSG_STATUS : s->question.type, NULL);
    if (s->answer == NULL)
        m->status = (struct msg_status){s->request, s->options, blob_ref(s->question.body)};
    else
        m->doubt_ask = (struct msg_doubt_ask){s->request, blob_ref(s->question.body)};
    return m;
}

static void give_up(struct nodes *s, const struct call_event *e, const struct explain *x)
{
    for (size_t i = 0; i < s->n; i++) {
        node_id id = s->cluster->node[i].id;
        if (!s->settled[i])
            settle(s, i, e->roster,
                   e->roster->node[id].up ? "connected, but did not answer in time"
                                          : explain_node(x, id));
    }
}

void nodes_step(struct nodes *s, const struct call_event *e, const struct explain *x,
                struct call_effects *out)
{
    size_t i = 0;
    *out = (struct call_effects){0};
    if (e->kind == CALL_EVENT_TICK || e->kind == CALL_EVENT_CLOSE) {
        give_up(s, e, x);
        return;
    }
    while (i < s->n && s->cluster->node[i].id != e->node)
        i++;
    if (i == s->n || s->settled[i])
        return;
    switch (e->kind) {
    case CALL_EVENT_UP:
        out->to = e->node;
        out->msg = nodes_message(s);
        break;
    case CALL_EVENT_DOWN:
        if (s->only == 0 || !bypass_is_possible(e->roster, e->node))
            settle(s, i, e->roster, explain_node(x, e->node));
        break;
    case CALL_EVENT_UNSENT:
        settle(s, i, e->roster, assent_status_text(e->status));
        break;
    case CALL_EVENT_RESULT:
        if (e->result->type == MSG_STATUS_RESULT)
            take_answer(s, i, e);
        else if (s->answer != NULL)
            take_doubts(s, i, e);
        break;
    case CALL_EVENT_BEGIN:
    case CALL_EVENT_TICK:
    case CALL_EVENT_CLOSE:
        break;
    }
}
