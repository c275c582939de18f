#include "tools/gateway/api/liveness.h"

#include "clients/c/admin.h"
#include "lib/protocol/sql/candidate.h"
#include "lib/system/clock.h"
#include "tools/gateway/api/slots.h"
#include "tools/status/cluster_state.h"

/* While the connection is alive, a good answer is renewed in the background after the first of
 * these times, and holds for the second. */
#define RENEW_US 500000u
#define VALID_US 5000000u
/* A restart takes less than this. Until then, the refusal is a 503, which clients repeat. */
#define RESTART_US 3000000u
/* A participant that has failed gets less time, so that requests do not pile up. So does one that
 * a standby would replace after so long a silence. */
#define ASK_MS       5000u
#define ASK_AGAIN_MS 500u
#define ASK_OWNER_MS (CANDIDATE_SILENT_US / 1000)

struct probe {
    struct liveness *all;
    node_id node;
    bool asking, works, failed;
    uint64_t worked_us;
    uint64_t failed_us;      /* The first of the current series of failures. */
    struct refusal *refusal; /* It is set while the map is being asked for after a failure. */
    struct writer waiting;   /* It has pointers to the requests that wait for the answer. */
};

struct liveness {
    struct gateway *gateway;
    void (*proceed)(struct request *r);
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

/* Returns the participant that has this one's database by now. */
static node_id successor_of(const struct probe *p)
{
    assent *db = p->all->gateway->db;
    const node_id successor = db == NULL ? 0 : view_successor(admin_view(db), p->node);
    return successor == 0 ? p->node : successor;
}

static void answer_waiting(struct probe *p)
{
    struct writer waiting = p->waiting;
    const node_id successor = successor_of(p);
    struct refusal *no = p->refusal;
    p->waiting = (struct writer){0};
    p->refusal = NULL;
    p->asking = false;
    for (size_t at = 0; at < waiting.len; at += sizeof(struct request *)) {
        struct request *r = *(struct request **)(waiting.data + at);
        if (successor != p->node)
            liveness_require(r, successor, p->all->proceed);
        else if (p->works)
            p->all->proceed(r);
        else
            request_refuse(r, no);
    }
    writer_free(&waiting);
    free(no);
}

static void on_map(struct node_answers answers, void *arg)
{
    admin_answers_free(&answers);
    answer_waiting(arg);
}

static void judge(struct probe *p, struct node_answers *answers)
{
    struct cluster_state *state =
        cluster_state_read(admin_view(p->all->gateway->db), answers->node, answers->n);
    const struct node_state *node = cluster_state_node(state, p->node);
    const bool stands_by = node->has.database_owner && node->database_owner == 0;
    const uint64_t now_us = clock_now_us();
    answers->node = NULL;
    if (node->has.database_slots)
        slots_report(p->all->gateway->slots, p->node, (uint32_t)node->database_slots,
                     (uint32_t)node->database_slots_taken);
    p->works =
        node->answered && node->database_up != 0 && !stands_by && node->database_draining == 0;
    p->failed_us = p->failed ? p->failed_us : now_us;
    p->failed = !p->works;
    p->worked_us = p->works ? now_us : p->worked_us;
    /* After an idle period, nobody knows when it has failed, but a standby is worth waiting for. */
    const bool has_standbys = map_candidate(state->view->map, p->node) != NULL;
    const uint64_t since_us = has_standbys ? p->failed_us : p->worked_us;
    if (p->failed)
        refuse(p->refusal, stands_by || now_us - since_us < RESTART_US ? 503 : 424, "UNREACHABLE",
               "the participant %s is not working, so no branch can be prepared in its database "
               "(%s); try again later, and see 'assent status'",
               node->id == 0 ? "for this name" : node->name,
               stands_by                      ? "the owner is changing"
               : node->database_draining != 0 ? SQL_DRAINED
               : node->answered               ? "it cannot use the database"
                                              : node->why);
    cluster_state_free(state);
}

static void on_answer(struct node_answers answers, void *arg)
{
    struct probe *p = arg;
    assent *db = p->all->gateway->db;
    p->works = false;
    p->refusal = xmalloc(sizeof *p->refusal);
    if (db != NULL)
        judge(p, &answers);
    else
        refuse_stopping(p->refusal);
    admin_answers_free(&answers);
    if (db != NULL && !p->works) /* Another participant may have taken its place. */
        admin_map_uv(db, ASK_AGAIN_MS, on_map, p);
    else
        answer_waiting(p);
}

/* Returns whether the participant is known to work, and asks it if that is due. */
static bool check(struct probe *p)
{
    assent *db = p->all->gateway->db;
    const uint64_t age_us = clock_now_us() - p->worked_us;
    const bool known =
        p->works && age_us < VALID_US && admin_link_uv(db, p->node) == ADMIN_LINK_HEARD;
    if (!p->asking && (!known || age_us >= RENEW_US)) {
        p->asking = true;
        const bool has_standbys = map_candidate(admin_view(db)->map, p->node) != NULL;
        admin_ask_uv(db, &(struct nodes_question){.type = MSG_STATUS, .only = p->node},
                     p->failed      ? ASK_AGAIN_MS
                     : has_standbys ? ASK_OWNER_MS
                                    : ASK_MS,
                     on_answer, p);
    }
    return known;
}

void liveness_check_owners(struct liveness *all)
{
    if (all->gateway->db == NULL)
        return;
    const struct map *map = admin_view(all->gateway->db)->map;
    EACH_CANDIDATE (each, map)
        if (each->term != 0)
            check(&all->probe[each->node]);
}

void liveness_renew(struct liveness *all)
{
    for (node_id node = 1; all->gateway->db != NULL && node <= NODES_MAX; node++) {
        struct probe *p = &all->probe[node];
        if (p->works && clock_now_us() - p->worked_us >= VALID_US / 2)
            check(p);
    }
}

bool liveness_is_known(struct liveness *all, node_id participant)
{
    return check(&all->probe[participant]);
}

void liveness_require(struct request *r, node_id participant, void (*proceed)(struct request *r))
{
    struct probe *p = &r->gateway->liveness->probe[participant];
    p->all->proceed = proceed;
    if (check(p))
        proceed(r);
    else
        writer_raw(&p->waiting, &r, sizeof(struct request *));
}
