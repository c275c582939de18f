#include "clients/c/txn/masters.h"

#include "clients/c/request/clock.h"
#include "clients/c/error.h"
#include "clients/c/list.h"
#include "lib/base/text.h"

static bool is_event(const struct op *op)
{
    const assent_entry e = {.key = op->key.data, .key_len = op->key.len};
    assent_event_info event;
    return op->kind == OP_PUT && assent_event_read(&e, &event);
}

static const char *refusal(const struct op *op)
{
    if (is_event(op))
        return "multi-master prefixes have no change feed: give the event a topic under a prefix "
               "without merge";
    if (op->kind == OP_ADD && (op->has_lower || op->has_upper))
        return "the bounds of an add cannot be enforced across them: omit the bounds, or put the "
               "key under a prefix without merge";
    if (op->kind == OP_ADD && op->returns_value)
        return "the result of an add is not known immediately: add without asking for it, and read "
               "the key at level eventual";
    if (op_is_write(op->kind))
        return NULL;
    return "a key that the transaction checks or reads may have changed elsewhere: read it outside "
           "of transactions, at level eventual, session or snapshot, or put the key under a prefix "
           "without merge";
}

assent_status masters_check_op(const struct placement *p, const struct op *op)
{
    char key[KEY_TEXT_MAX];
    const char *why = p->merge ? refusal(op) : NULL;
    if (why == NULL)
        return ASSENT_OK;
    return error_set(ASSENT_INVALID, "%s has several masters, and %s", key_text(op->key, key), why);
}

assent_status masters_check_read(const struct placement *p, const struct read_config *config)
{
    char prefix[KEY_TEXT_MAX];
    if (p->merge && config->watch.on)
        return error_set(
            ASSENT_INVALID,
            "keys that begin with %s have several masters, which see changes in different orders: "
            "name other prefixes to watch, and poll these keys at level eventual",
            key_text(p->prefix, prefix));
    if (!p->merge || (config->level != READ_STRONG && config->level != READ_BOUNDED))
        return ASSENT_OK;
    return error_set(ASSENT_INVALID,
                     "keys that begin with %s have several masters, and no master is guaranteed to "
                     "have every commit: read at level eventual, session or snapshot",
                     key_text(p->prefix, prefix));
}

/* So long others come first. */
#define AWAY_US 1000000u

static bool is_away(const assent_txn *t, node_id node)
{
    return t->away_us != NULL && clock_now_us() < atomic_load(&t->away_us[node]);
}

static int rank_of(const struct view *v, const struct map_replica *r, bool away)
{
    const struct cluster_node *n = cluster_node(v->cluster, r->node);
    const bool near = n != NULL && n->datacenter == v->datacenter;
    const bool stays = r->state == REPLICA_FULL && !r->going;
    return (stays ? 4 : 0) + (away ? 0 : 2) + near;
}

node_id masters_choose(const assent_txn *t, const struct placement *p)
{
    const struct map_placement *r = view_replicas(t->view, p);
    node_id best = r->replica[0].node;
    int best_rank = -1;
    for (int i = 0; i < r->replicas; i++) {
        const int rank = rank_of(t->view, &r->replica[i], is_away(t, r->replica[i].node));
        if (rank > best_rank) {
            best_rank = rank;
            best = r->replica[i].node;
        }
    }
    return best;
}

const struct map_placement *masters_in_order(const struct view *v, const struct map_placement *p,
                                             struct map_placement *out)
{
    *out = *p;
    for (int i = 1; i < p->replicas; i++) {
        const int rank = rank_of(v, &p->replica[i], false);
        int at = i;
        for (; at > 0 && rank_of(v, &out->replica[at - 1], false) < rank; at--)
            out->replica[at] = out->replica[at - 1];
        out->replica[at] = p->replica[i];
    }
    return out;
}

static bool holds(const assent_txn *t, const struct placement *p, node_id node)
{
    const struct map_placement *r = view_replicas(t->view, p);
    for (int i = 0; i < r->replicas; i++)
        if (r->replica[i].node == node)
            return true;
    return false;
}

bool masters_avoid(assent_txn *t, assent_status status)
{
    bool goes = false;
    if ((status != ASSENT_UNREACHABLE && status != ASSENT_STOPPING) || t->culprit == 0)
        return false;
    atomic_store(&t->away_us[t->culprit], clock_now_us() + AWAY_US);
    for (uint32_t i = 0; i < t->n; i++) {
        const struct placement *p = t->op[i].placement;
        goes |=
            p != NULL && p->merge && holds(t, p, t->culprit) && masters_choose(t, p) != t->culprit;
    }
    return goes;
}
