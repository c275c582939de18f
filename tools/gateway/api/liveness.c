#include "tools/gateway/api/liveness.h"

#include "clients/c/admin.h"
#include "lib/system/clock.h"
#include "tools/status/cluster_state.h"

/* While the connection is alive, a good answer is renewed in the background after the first of
 * these times, and holds for the second. */
#define RENEW_US 500000u
#define VALID_US 5000000u
/* A restart takes less than this. Until then, the refusal is a 503, which clients repeat. */
#define RESTART_US 3000000u
/* A participant that has failed gets less time, so that requests do not pile up. */
#define ASK_MS       5000u
#define ASK_AGAIN_MS 500u

struct probe {
    struct liveness *all;
    node_id node;
    bool asking, works, failed;
    uint64_t worked_us;
    struct writer waiting; /* It has pointers to the requests that wait for the answer. */
};

struct liveness {
    struct gateway *gateway;
    void (*proceed)(struct request *r);
    bool learning; /* It is asking for the map. */
    struct probe probe[NODES_MAX + 1];
};

struct liveness *liveness_new(struct gateway *g)
{
    struct liveness *all = xcalloc(1, sizeof *all);
    all->gateway = g;
    for (node_id node = 1; node <= NODES_MAX; node++)
        all->probe[node] = (struct probe){.all = all, .node = node, .worked_us = clock_now_us()};
    return all;
}

void liveness_free(struct liveness *all)
{
    free(all);
}

static void on_map(struct node_answers answers, void *arg)
{
    ((struct liveness *)arg)->learning = false;
    admin_answers_free(&answers);
}

/* The participant may have been replaced. */
static void learn_map(struct liveness *all)
{
    if (all->learning)
        return;
    all->learning = true;
    admin_map_uv(all->gateway->db, ASK_AGAIN_MS, on_map, all);
}

static void judge(struct probe *p, struct node_answers *answers, struct refusal *no)
{
    struct cluster_state *state =
        cluster_state_read(admin_view(p->all->gateway->db), answers->node, answers->n);
    const struct node_state *node = cluster_state_node(state, p->node);
    const uint64_t now_us = clock_now_us();
    answers->node = NULL;
    p->works = node->answered && node->database_up != 0;
    p->failed = !p->works;
    p->worked_us = p->works ? now_us : p->worked_us;
    if (p->failed) {
        refuse(no, now_us - p->worked_us < RESTART_US ? 503 : 424, "UNREACHABLE",
               "the participant %s is not working, so no branch can be prepared in its database "
               "(%s); try again later, and see 'assent status'",
               node->id == 0 ? "for this name" : node->name,
               node->answered ? "it cannot use the database" : node->why);
        learn_map(p->all);
    }
    cluster_state_free(state);
}

static void on_answer(struct node_answers answers, void *arg)
{
    struct probe *p = arg;
    struct writer waiting = p->waiting;
    struct refusal no;
    p->waiting = (struct writer){0};
    p->asking = p->works = false;
    if (p->all->gateway->db != NULL)
        judge(p, &answers, &no);
    else
        refuse_stopping(&no);
    admin_answers_free(&answers);
    for (size_t at = 0; at < waiting.len; at += sizeof(struct request *)) {
        struct request *r = *(struct request **)(waiting.data + at);
        if (p->works)
            p->all->proceed(r);
        else
            request_refuse(r, &no);
    }
    writer_free(&waiting);
}

void liveness_require(struct request *r, node_id participant, void (*proceed)(struct request *r))
{
    assent *db = r->gateway->db;
    struct probe *p = &r->gateway->liveness->probe[participant];
    const uint64_t age_us = clock_now_us() - p->worked_us;
    const bool known =
        p->works && age_us < VALID_US && admin_link_uv(db, participant) == ADMIN_LINK_HEARD;
    p->all->proceed = proceed;
    if (!p->asking && (!known || age_us >= RENEW_US)) {
        p->asking = true;
        admin_ask_uv(db, &(struct nodes_question){.type = MSG_STATUS, .only = participant},
                     p->failed ? ASK_AGAIN_MS : ASK_MS, on_answer, p);
    }
    if (known)
        proceed(r);
    else
        writer_raw(&p->waiting, &r, sizeof(struct request *));
}
