#include "tests/sim/rescue/operator.h"

#include <stdlib.h>
#include <string.h>

#include "lib/cluster/plan.h"
#include "lib/protocol/map_history.h"
#include "tests/sim/machine.h"

#define ANSWER_US 3000000u

/* ---- one question ---- */

static void on_up(void *arg, const struct net_peer *peer)
{
    struct sim_operator *o = arg;
    o->answer[peer->node].reachable = true;
    if (o->answer[peer->node].awaited)
        net_send(&o->end, addr_node(peer->node), o->question);
}

static void on_unreachable(void *arg, node_id node)
{
    struct operator_answer *a = &((struct sim_operator *)arg)->answer[node];
    if (a->awaited)
        a->awaited = a->reachable = false;
}

static void on_down(void *arg, const struct net_peer *peer)
{
    on_unreachable(arg, peer->node);
}

static void on_message(void *arg, const struct net_peer *peer, struct msg *m)
{
    struct sim_operator *o = arg;
    struct operator_answer *a = &o->answer[peer->node];
    if (m->type != MSG_DOUBTS || m->doubts.request != o->requests || !a->awaited)
        return;
    a->awaited = false;
    a->status = m->doubts.status;
    a->body = blob_ref(m->doubts.body);
}

static void forget_answers(struct sim_operator *o)
{
    for (int i = 0; i < OPERATOR_NODES_MAX; i++) {
        blob_unref(o->answer[i].body);
        o->answer[i] = (struct operator_answer){.status = ASSENT_UNREACHABLE};
    }
}

static bool awaits(const struct sim_operator *o)
{
    for (int i = 0; i < OPERATOR_NODES_MAX; i++)
        if (o->answer[i].awaited)
            return true;
    return false;
}

void operator_send(struct sim_operator *o, enum msg_type type, struct blob *body, node_id only)
{
    const uint64_t until_us = o->sim->now_us + ANSWER_US;
    forget_answers(o);
    o->question = msg_new(type, NULL);
    o->question->doubt_ask.request = ++o->requests;
    o->question->doubt_ask.body = body;
    net_start(&o->end, 0, o->file);
    for (int i = 0; i < o->file->nodes; i++) {
        node_id id = o->file->node[i].id;
        o->answer[id].awaited = only == 0 || only == id;
        if (o->answer[id].awaited)
            net_dial(&o->end, id);
    }
    while (awaits(o) && sim_step(o->sim, until_us))
        continue;
    net_stop(&o->end, false);
    msg_unref(o->question);
    o->question = NULL;
}

/* Reads the head of a node's answer. False if the node has not answered. */
static bool open_answer(const struct sim_operator *o, node_id node, struct reader *r,
                        struct doubt_head *head)
{
    *r = reader_of(blob_bytes(o->answer[node].body));
    doubt_head_read(r, head);
    return o->answer[node].status == ASSENT_OK && !r->bad;
}

void operator_init(struct sim_operator *o, struct net *net, const struct cluster *file,
                   const struct cluster_client *self)
{
    *o = (struct sim_operator){.sim = net->sim, .file = file};
    o->end.role = ROLE_CLIENT;
    memcpy(o->end.name, self->name, sizeof o->end.name);
    memcpy(o->end.client.text, self->name, sizeof self->name);
    o->end.handlers = (struct net_handlers){on_up, on_down, on_message, on_unreachable};
    o->end.arg = o;
    net_add(net, &o->end);
}

void operator_free(struct sim_operator *o)
{
    forget_answers(o);
}

/* ---- indoubt ---- */

static unsigned answered(const struct sim_operator *o)
{
    unsigned nodes = 0;
    for (int i = 0; i < OPERATOR_NODES_MAX; i++)
        nodes |= (unsigned)(o->answer[i].status == ASSENT_OK) << i;
    return nodes;
}

static struct findings weigh(struct sim_operator *o, struct bytes txids)
{
    struct findings f = {.n = (uint32_t)(txids.len / TXID_BYTES)};
    struct testimony *all = xcalloc(OPERATOR_NODES_MAX, sizeof *all);
    struct reader reader[OPERATOR_NODES_MAX];
    size_t heard = 0;
    f.txn = xcalloc((size_t)f.n + 1, sizeof *f.txn);
    if (f.n > 0)
        operator_send(o, MSG_DOUBT_ASK,
                      doubt_ask_encode(&(struct doubt_ask){DOUBT_NAMED, DOUBTS_MAX, 0, txids}), 0);
    for (int i = 0; i < o->file->nodes; i++) {
        all[heard].node = o->file->node[i].id;
        all[heard].role = o->file->node[i].role;
        heard += open_answer(o, all[heard].node, &reader[heard], &all[heard].head);
    }
    for (uint32_t k = 0; k < f.n; k++) {
        for (size_t i = 0; i < heard; i++)
            doubt_account_read(&reader[i], &all[i].account);
        evidence_weigh(&f.txn[k], (const struct txid *)txids.data + k, all, heard,
                       o->file->coordinators);
    }
    free(all);
    f.answered = answered(o);
    return f;
}

struct findings operator_list(struct sim_operator *o, enum doubt_topic topic)
{
    struct writer txids = {0};
    struct reader r;
    struct doubt_head head;
    operator_send(o, MSG_DOUBT_ASK,
                  doubt_ask_encode(&(struct doubt_ask){.topic = topic, .limit = DOUBTS_MAX}), 0);
    for (int i = 0; i < o->file->nodes; i++)
        if (open_answer(o, o->file->node[i].id, &r, &head))
            writer_raw(&txids, r.rest.data, r.rest.len);
    doubt_txids_cut(&txids, DOUBTS_MAX);
    const unsigned listed = answered(o);
    struct findings f = weigh(o, writer_view(&txids));
    f.answered &= listed;
    writer_free(&txids);
    return f;
}

struct findings operator_look(struct sim_operator *o, const struct txid *txid)
{
    return weigh(o, bytes_of(txid->b, TXID_BYTES));
}

void findings_free(struct findings *f)
{
    for (uint32_t i = 0; i < f->n; i++)
        evidence_free(&f->txn[i]);
    free(f->txn);
    *f = (struct findings){0};
}

/* ---- force ---- */

bool operator_may_force(const struct sim_operator *o, const struct evidence *e,
                        enum outcome_kind outcome)
{
    for (int i = 0; i < o->file->nodes; i++) {
        const struct cluster_node *node = &o->file->node[i];
        const struct operator_answer *a = &o->answer[node->id];
        bool witness =
            node->role == ROLE_COORDINATOR || participants_index(&e->participants, node->id) >= 0;
        if (witness && a->reachable && a->status != ASSENT_OK)
            return false;
    }
    return e->in_doubt > 0 && !evidence_is_decidable(e) && evidence_against(e, outcome) == 0;
}

bool operator_force(struct sim_operator *o, const struct evidence *e, enum outcome_kind outcome,
                    node_id participant)
{
    const struct outcome forced = {outcome, e->commit_ts, ASSENT_OK};
    operator_send(o, MSG_FORCE, force_encode(&e->head.txid, &forced), participant);
    return o->answer[participant].status == ASSENT_OK;
}

/* ---- rescue ---- */

/* What the nodes answered when they were asked for their maps. */
struct survey {
    struct map *newest; /* NULL if no node answered. */
    hlc_ts clock;
    bool some_hear_majority, all_hear_majority;
    uint32_t oldest;   /* map number */
    unsigned answered; /* a bit for each node id */
    bool complete;     /* All nodes answered that a rescue needs. */
};

static struct survey survey(struct sim_operator *o, bool needs_all)
{
    struct survey s = {.all_hear_majority = true, .oldest = UINT32_MAX, .complete = true};
    bool any_participant = false;
    operator_send(o, MSG_DOUBT_ASK, doubt_ask_encode(&(struct doubt_ask){.topic = DOUBT_MAP}), 0);
    for (int i = 0; i < o->file->nodes; i++) {
        const struct cluster_node *node = &o->file->node[i];
        struct reader r;
        struct doubt_head head;
        if (!open_answer(o, node->id, &r, &head)) {
            s.complete &=
                !needs_all && node->role != ROLE_COORDINATOR && !o->answer[node->id].reachable;
            continue;
        }
        struct map *m = map_decode(r.rest);
        any_participant |= node->role == ROLE_PARTICIPANT;
        s.clock = head.clock > s.clock ? head.clock : s.clock;
        s.some_hear_majority |= head.majority;
        s.all_hear_majority &= head.majority;
        s.oldest = m->number < s.oldest ? m->number : s.oldest;
        bool better = s.newest == NULL || m->number > s.newest->number ||
                      (m->number == s.newest->number && m->history != NULL);
        map_free(better ? s.newest : m);
        s.newest = better ? m : s.newest;
    }
    s.complete &= any_participant;
    s.answered = answered(o);
    return s;
}

/* NULL while a transaction is in doubt, or if a node stops answering. */
static struct map *plan(struct sim_operator *o, const struct rescue_order *order,
                        const struct survey *s)
{
    char why[DETAIL_BYTES_MAX];
    const uint64_t wall_ms = MACHINE_WALL_START_MS + o->sim->now_us / 1000;
    const uint64_t now_ms = hlc_to_ms(s->clock) > wall_ms ? hlc_to_ms(s->clock) : wall_ms;
    struct findings f = operator_list(o, DOUBT_IN_DOUBT);
    int in_doubt = 0;
    for (uint32_t i = 0; i < f.n; i++)
        in_doubt += f.txn[i].in_doubt;
    findings_free(&f);
    if (in_doubt > 0)
        return NULL;
    struct map *m =
        cluster_plan_rescue(order->before, s->newest, order->next, NULL, now_ms, why, sizeof why);
    if (m == NULL) {
        sim_fail(o->sim, "rescue", "no map can be made: %s", why);
        return NULL;
    }
    m->text = blob_ref(order->text);
    m->by = o->end.client;
    m->ceiling = s->clock > m->ceiling ? s->clock : m->ceiling;
    const struct map_change change = {m->number, m->made_ms, m->cause, m->by, {0}};
    m->history = map_history_add(s->newest->history, &change);
    f = operator_list(o, DOUBT_OPEN);
    evidence_hand_on(f.txn, f.n, m);
    const bool whole = (s->answered & ~f.answered) == 0;
    findings_free(&f);
    if (whole) {
        order->planned(order->arg, m, s->answered);
        return m;
    }
    map_free(m);
    return NULL;
}

/* To one node, which must take the map, or to all, of which none may refuse it. */
static bool hand_over(struct sim_operator *o, const struct map *m, node_id only)
{
    operator_send(o, MSG_RESCUE, map_encode(m, true), only);
    for (int i = 0; i < o->file->nodes; i++) {
        node_id id = o->file->node[i].id;
        assent_status status = o->answer[id].status;
        bool later = status == ASSENT_UNREACHABLE || status == ASSENT_PENDING;
        if (status != ASSENT_OK && (id == only || !later))
            return false;
    }
    return true;
}

static bool is_in_force(struct sim_operator *o, const struct map *m)
{
    struct survey s = survey(o, false);
    bool done = s.newest != NULL && s.all_hear_majority && s.oldest >= m->number;
    map_free(s.newest);
    return done;
}

struct map *operator_run_rescue(struct sim_operator *o, const struct rescue_order *order)
{
    const struct cluster *file = o->file;
    struct map *m = NULL;
    bool begun = false;
    o->file = order->next;
    struct survey s = survey(o, order->needs_all);
    if (s.newest != NULL && map_era(s.newest->number) > 0) {
        m = map_copy(s.newest);
        begun = true;
    } else if (s.newest != NULL && s.complete && !s.some_hear_majority) {
        m = plan(o, order, &s);
        begun = m != NULL && hand_over(o, m, m->driver);
    }
    map_free(s.newest);
    if (begun)
        sim_say(o->sim, "the rescue has begun: map %u lists %u", m->number, m->listed);
    else
        o->file = file;
    if (begun && hand_over(o, m, 0) && is_in_force(o, m))
        return m;
    map_free(m);
    return NULL;
}
