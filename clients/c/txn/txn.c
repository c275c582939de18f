/* Operations are kept once, in call order; each participant's share is a list of their indices.
 *
 *   add_op     checks an operation and its placement, and adds it whole or not at all
 *   txn_merge  at the seal: a participant that only checks and reads is left out when others that
 *              take part hold its keys too, so the order of calls does not cost a participant
 *   txn_seal   the id and the encoded operations */
#include "clients/c/txn/txn.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clients/c/request/clock.h"
#include "clients/c/error.h"
#include "clients/c/list.h"
#include "clients/c/txn/masters.h"
#include "clients/c/txn/ranges.h"
#include "lib/base/mutant.h"
#include "lib/base/text.h"
#include "lib/protocol/sql/candidate.h"
#include "lib/wire/ops_codec.h"
#include "lib/wire/random.h"

/* An encoded operation without its key, end and value: three lengths of 5 bytes, three integers and
 * a timestamp of 9, a txid of 18, a count of 5, and kinds, flags and array headers. */
#define OP_OVERHEAD 96u

assent_txn *txn_new(struct assent *db, const struct view *view)
{
    assent_txn *t = xcalloc(1, sizeof *t);
    t->db = db;
    t->view = view;
    return t;
}

void assent_txn_free(assent_txn *t)
{
    if (t == NULL)
        return;
    for (uint32_t i = 0; i < t->n; i++)
        free(t->op[i].data);
    free(t->op);
    for (int i = 0; i < t->parts; i++)
        free(t->part[i].op);
    for (int i = 0; i < PARTICIPANTS_MAX; i++) {
        if (t->encoded[i] != NULL)
            blob_unref(t->encoded[i]);
        if (t->results[i] != NULL)
            assent_list_free(t->results[i]);
    }
    for (uint32_t i = 0; i < t->statements; i++)
        free(t->rows[i].values);
    standbys_clear(&t->standbys);
    free(t->rows);
    free(t->joined);
    free(t->savepoint);
    free(t);
}

/* ---- placing ---- */

/* The index of its part, or -1: it does not take part. */
static int part_index(const assent_txn *t, node_id node)
{
    for (int i = 0; i < t->parts; i++) {
        if (t->part[i].node == node)
            return i;
    }
    return -1;
}

static bool part_has_room(const struct txn_part *part, size_t size)
{
    return part->n < OPS_MAX && part->size + size <= OPS_BYTES_MAX;
}

static bool node_is_near(const assent_txn *t, node_id node)
{
    const struct cluster_node *n = cluster_node(t->view->cluster, node);
    return n != NULL && n->datacenter == t->view->datacenter;
}

/* Whether checks and reads may go there. */
static bool can_read(const assent_txn *t, const struct placement *p, node_id node)
{
    const struct map_placement *r = view_replicas(t->view, p);
    for (int i = 0; i < r->replicas; i++) {
        if (r->replica[i].node == node)
            return r->replica[i].state == REPLICA_FULL;
    }
    return false;
}

/* All that a write must go to. */
static int written(const assent_txn *t, const struct placement *p, node_id *out)
{
    const struct map_placement *r = view_replicas(t->view, p);
    int n = 0;
    for (int i = 0; i < r->replicas; i++)
        if (replica_written(r->replica[i].state))
            out[n++] = r->replica[i].node;
    return n;
}

/* The replica for a check or a read of `size` bytes. */
static node_id replica_for_read(assent_txn *t, const struct placement *p, size_t size)
{
    const struct map_placement *r = view_replicas(t->view, p);
    node_id best = r->replica[0].node;
    int best_rank = -1;
    for (int i = 0; i < r->replicas; i++) {
        node_id node = r->replica[i].node;
        int part = part_index(t, node);
        if (r->replica[i].state != REPLICA_FULL ||
            (part >= 0 && !part_has_room(&t->part[part], size)))
            continue;
        int rank = (part >= 0 ? 2 : 0) + (node_is_near(t, node) ? 1 : 0);
        if (rank > best_rank) {
            best_rank = rank;
            best = node;
        }
    }
    return best;
}

/* Whether an operation of `size` bytes fits at all the nodes. */
static assent_status nodes_have_room(assent_txn *t, const node_id *node, int nodes, size_t size)
{
    int added = 0;
    for (int i = 0; i < nodes; i++) {
        int part = part_index(t, node[i]);
        added += part < 0;
        if (part < 0 || part_has_room(&t->part[part], size))
            continue;
        return error_set(ASSENT_TOO_LARGE,
                         "the operations for one participant would exceed %u operations or %u "
                         "bytes: split the transaction",
                         OPS_MAX, OPS_BYTES_MAX);
    }
    if (t->parts + added > PARTICIPANTS_MAX)
        return error_set(ASSENT_TOO_LARGE,
                         "the transaction would have more than %d participants: split it",
                         PARTICIPANTS_MAX);
    if (t->size + size * (size_t)nodes > TXN_BYTES_MAX)
        return error_set(ASSENT_TOO_LARGE, "the transaction would exceed %u bytes: split it",
                         TXN_BYTES_MAX);
    return ASSENT_OK;
}

static void part_add(struct txn_part *part, uint32_t index, const struct txn_op *op)
{
    if (part->n == part->cap) {
        part->cap = part->cap == 0 ? 4 : 2 * part->cap;
        part->op = xrealloc(part->op, part->cap * sizeof *part->op);
    }
    part->op[part->n++] = index;
    part->size += op->size;
    part->writes |= op_is_write(op->op.kind);
}

/* ---- adding ---- */

assent_status txn_check_range(const struct cluster *cluster, struct bytes key,
                              const struct bytes *end, const struct placement **placement)
{
    char text[KEY_TEXT_MAX];
    if (key.len == 0 || key.data == NULL)
        return error_set(ASSENT_INVALID,
                         "an empty key is not allowed: a key must have 1 to %u bytes",
                         KEY_BYTES_MAX);
    if (key.len > KEY_BYTES_MAX || (end != NULL && end->len > KEY_BYTES_MAX))
        /* it is not shown: a length that is wrong may be that of no memory at all */
        return error_set(ASSENT_TOO_LARGE, "a key of %zu bytes is too long: at most %u are allowed",
                         end != NULL && end->len > key.len ? end->len : key.len, KEY_BYTES_MAX);
    if (end != NULL && end->len > 0 && (end->data == NULL || bytes_compare(key, *end) >= 0))
        return error_set(ASSENT_INVALID,
                         "the range from %s is empty: its end is not after its start",
                         key_text(key, text));
    *placement =
        end == NULL ? cluster_place(cluster, key) : cluster_place_range(cluster, key, *end);
    if (*placement != NULL)
        return ASSENT_OK;
    if (end == NULL || cluster_place(cluster, key) == NULL)
        return error_set(ASSENT_WRONG_PLACEMENT,
                         "no placement of the cluster file covers the key %s", key_text(key, text));
    return error_set(
        ASSENT_WRONG_PLACEMENT,
        "the range from %s is not covered by one placement of the cluster file: split it "
        "where the placement changes",
        key_text(key, text));
}

assent_status txn_check_op(const struct cluster *cluster, const struct op *op)
{
    const struct placement *placement;
    struct key_range *range;
    const bool is_range = op_is_range(op->kind);
    assent_status status =
        txn_check_range(cluster, op->key, is_range ? &op->end : NULL, &placement);
    if (status == ASSENT_OK)
        return masters_check_op(placement, op);
    if (status != ASSENT_WRONG_PLACEMENT || !is_range)
        return status;
    const uint32_t n = cluster_cut(cluster, op->key, op->end, &range);
    status = ASSENT_OK;
    for (uint32_t i = 0; i < n && status == ASSENT_OK; i++) {
        const struct op piece = {.kind = op->kind, .key = range[i].key, .end = range[i].end};
        status = txn_check_range(cluster, piece.key, &piece.end, &placement);
        if (status == ASSENT_OK)
            status = masters_check_op(placement, &piece);
    }
    free(range);
    return status;
}

static struct bytes copy_to(uint8_t **at, struct bytes from)
{
    struct bytes copy = {*at, from.len};
    if (from.len > 0)
        memcpy(*at, from.data, from.len);
    *at += from.len;
    return copy;
}

/* With copies of its bytes. */
static void txn_keep(assent_txn *t, const struct txn_op *op)
{
    if (t->n == t->cap) {
        t->cap = t->cap == 0 ? 8 : 2 * t->cap;
        t->op = xrealloc(t->op, t->cap * sizeof *t->op);
    }
    struct txn_op *kept = &t->op[t->n++];
    *kept = *op;
    uint8_t *at = kept->data = xmalloc(op->op.key.len + op->op.end.len + op->op.value.len);
    kept->op.key = copy_to(&at, op->op.key);
    kept->op.end = copy_to(&at, op->op.end);
    kept->op.value = copy_to(&at, op->op.value);
}

assent_status txn_check_open(const assent_txn *t)
{
    if (t == NULL)
        return error_set(ASSENT_INVALID, "no transaction: the argument is NULL");
    if (t->sealed)
        return error_set(ASSENT_SEALED, "the transaction cannot be changed after its id was read "
                                        "or it was committed: start another one");
    return ASSENT_OK;
}

/* Where an operation goes: how many nodes, and which. */
static int nodes_of(assent_txn *t, const struct txn_op *op, node_id *node)
{
    const struct placement *p = op->placement;
    if (p == NULL) {
        node[0] = op->database;
        return op->database != 0;
    }
    if (!op_is_write(op->op.kind)) {
        node[0] = replica_for_read(t, p, op->size);
        return 1;
    }
    if (p->merge) {
        node[0] = masters_choose(t, p);
        return 1;
    }
    int nodes = written(t, p, node);
    if (MUTANT(REPLICA_MISSES_WRITE) && nodes > 1)
        nodes--;
    return nodes;
}

/* Operation number `index`, for which the nodes have room. */
static void place(assent_txn *t, uint32_t index, const node_id *node, int nodes)
{
    t->size += t->op[index].size * (size_t)nodes;
    for (int i = 0; i < nodes; i++) {
        int part = part_index(t, node[i]);
        if (part < 0) {
            part = t->parts++;
            t->part[part] = (struct txn_part){.node = node[i]};
        }
        part_add(&t->part[part], index, &t->op[index]);
    }
}

/* Of an operation whose place is known. */
static assent_status add_placed(assent_txn *t, struct txn_op *op)
{
    const struct bytes value = op->op.value;
    if (value.len > VALUE_BYTES_MAX)
        return error_set(ASSENT_TOO_LARGE,
                         "a value of %zu bytes is too long: at most %u are allowed", value.len,
                         VALUE_BYTES_MAX);
    if (value.len > 0 && value.data == NULL)
        return error_set(ASSENT_INVALID, "the value is NULL but its length is not 0");

    op->size = OP_OVERHEAD + op->op.key.len + op->op.end.len + value.len;
    assent_status status = error_if_no_memory(op->size);
    if (status != ASSENT_OK)
        return status;
    node_id node[REPLICAS_MAX];
    int nodes = nodes_of(t, op, node);
    status = nodes_have_room(t, node, nodes, op->size);
    if (status != ASSENT_OK)
        return status;
    txn_keep(t, op);
    place(t, t->n - 1, node, nodes);
    return ASSENT_OK;
}

/* Adds one operation for each placement of a range, or none at all. */
static assent_status add_pieces(assent_txn *t, struct txn_op whole)
{
    const struct cluster *cluster = t->view->cluster;
    const uint32_t before = t->n;
    struct key_range *range;
    const uint32_t n = cluster_cut(cluster, whole.op.key, whole.op.end, &range);
    assent_status status = ASSENT_OK;
    for (uint32_t i = 0; i < n && status == ASSENT_OK; i++) {
        struct txn_op piece = whole;
        piece.op.key = range[i].key;
        piece.op.end = range[i].end;
        piece.placement = cluster_place(cluster, range[i].key);
        piece.continues |= i > 0;
        status = add_placed(t, &piece);
    }
    if (status != ASSENT_OK && t->n > before)
        txn_drop_from(t, before);
    free(range);
    return status;
}

static assent_status add_checked(assent_txn *t, struct txn_op op)
{
    const assent_status status = txn_check_op(t->view->cluster, &op.op);
    if (status != ASSENT_OK)
        return status;
    if (op_is_range(op.op.kind))
        return add_pieces(t, op);
    op.placement = cluster_place(t->view->cluster, op.op.key);
    return add_placed(t, &op);
}

/* Returns the participant that now has the operation's database, or 0 if none can take it. */
static node_id owner_in(const struct view *view, const struct txn_op *op)
{
    const bool is_lost = op->op.kind == OP_BRANCH && cluster_node(view->cluster, op->named) == NULL;
    return is_lost ? 0 : view_successor(view, op->database);
}

bool txn_is_outdated(const assent_txn *t, const struct view *view)
{
    for (uint32_t i = 0; i < t->n; i++)
        if (t->op[i].database != 0 && owner_in(view, &t->op[i]) == 0)
            return true;
    return false;
}

bool txn_place_anew(assent_txn *t, const struct view *view)
{
    struct txn_op *op = t->op;
    const uint32_t n = t->n;
    assent_status status = ASSENT_OK;
    if (txn_is_outdated(t, view))
        return false;
    for (int i = 0; i < t->parts; i++)
        free(t->part[i].op);
    for (int i = 0; i < PARTICIPANTS_MAX; i++) {
        blob_unref(t->encoded[i]);
        t->encoded[i] = NULL;
    }
    t->participants = (struct participants){0};
    t->parts = 0;
    t->size = 0;
    t->view = view;
    t->op = NULL;
    t->n = t->cap = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (op[i].database != 0)
            op[i].database = owner_in(view, &op[i]);
        if (status == ASSENT_OK)
            status =
                op_is_for_database(op[i].op.kind) ? add_placed(t, &op[i]) : add_checked(t, op[i]);
        free(op[i].data);
    }
    free(op);
    t->sealed = t->sent = status != ASSENT_OK; /* a part of it must not be committed */
    return status == ASSENT_OK;
}

void txn_append(assent_txn *group, const assent_txn *member)
{
    const uint32_t first = group->n;
    for (uint32_t i = 0; i < member->n; i++) {
        struct txn_op op = member->op[i];
        struct sql_key key = {""};
        if (first == 0 && op.placement == NULL) {
            memcpy(key.text, op.op.key.data, op.op.key.len);
            key = sql_key_mark(key, SQL_MARK_GROUP);
            op.op.key = bytes_of_text(key.text);
        }
        txn_keep(group, &op);
    }
    for (const struct txn_part *part = member->part; part < member->part + member->parts; part++)
        for (uint32_t k = 0; k < part->n; k++)
            place(group, first + part->op[k], &part->node, 1);
}

static assent_status add_op(assent_txn *t, const struct op *op, bool seen)
{
    const assent_status status = txn_check_open(t);
    return status == ASSENT_OK ? add_checked(t, (struct txn_op){.op = *op, .seen = seen}) : status;
}

assent_status txn_add_database(assent_txn *t, node_id node, const struct op *op)
{
    const node_id owner = op->kind == OP_BRANCH ? view_successor(t->view, node) : node;
    return add_placed(t, &(struct txn_op){.op = *op, .database = owner, .named = node});
}

assent_status txn_add_op(assent_txn *t, const struct op *op)
{
    return add_op(t, op, false);
}

assent_status txn_see(assent_txn *t, struct bytes key, struct bytes end)
{
    struct op op = {.kind = OP_CHECK_RANGE, .key = key, .end = end, .version = {.ts = t->snapshot}};
    return add_op(t, &op, true);
}

static assent_status add_key_op(assent_txn *t, enum op_kind kind, const void *key, size_t key_len)
{
    return txn_add_op(t, &(struct op){.kind = kind, .key = bytes_of(key, key_len)});
}

assent_status assent_check_exists(assent_txn *t, const void *key, size_t key_len)
{
    return add_key_op(t, OP_CHECK_EXISTS, key, key_len);
}

assent_status assent_check_absent(assent_txn *t, const void *key, size_t key_len)
{
    return add_key_op(t, OP_CHECK_ABSENT, key, key_len);
}

assent_status assent_check_value(assent_txn *t, const void *key, size_t key_len, const void *value,
                                 size_t value_len)
{
    return txn_add_op(t, &(struct op){.kind = OP_CHECK_VALUE,
                                      .key = bytes_of(key, key_len),
                                      .value = bytes_of(value, value_len)});
}

assent_status assent_check_at_least(assent_txn *t, const void *key, size_t key_len, int64_t least)
{
    return txn_add_op(
        t, &(struct op){.kind = OP_CHECK_AT_LEAST, .key = bytes_of(key, key_len), .number = least});
}

assent_status assent_check_version(assent_txn *t, const void *key, size_t key_len,
                                   const assent_version *version)
{
    struct op op = {.kind = OP_CHECK_VERSION, .key = bytes_of(key, key_len)};
    if (version == NULL)
        return error_set(ASSENT_INVALID, "no version: the argument is NULL");
    op.version.ts = version->ts;
    op.version.applies = version->applies;
    memcpy(op.version.txid.b, version->txid.bytes, TXID_BYTES);
    return txn_add_op(t, &op);
}

assent_status assent_check_range(assent_txn *t, const void *key, size_t key_len, const void *end,
                                 size_t end_len, assent_ts since)
{
    return txn_add_op(t, &(struct op){.kind = OP_CHECK_RANGE,
                                      .key = bytes_of(key, key_len),
                                      .end = bytes_of(end, end_len),
                                      .version = {.ts = since}});
}

assent_status assent_read(assent_txn *t, const void *key, size_t key_len)
{
    return add_key_op(t, OP_READ_KEY, key, key_len);
}

assent_status assent_read_range(assent_txn *t, const void *key, size_t key_len, const void *end,
                                size_t end_len, uint32_t limit)
{
    return txn_add_op(t, &(struct op){.kind = OP_READ_RANGE,
                                      .key = bytes_of(key, key_len),
                                      .end = bytes_of(end, end_len),
                                      .limit = limit});
}

assent_status assent_put(assent_txn *t, const void *key, size_t key_len, const void *value,
                         size_t value_len)
{
    return txn_add_op(t, &(struct op){.kind = OP_PUT,
                                      .key = bytes_of(key, key_len),
                                      .value = bytes_of(value, value_len)});
}

assent_status assent_del(assent_txn *t, const void *key, size_t key_len)
{
    return add_key_op(t, OP_DELETE, key, key_len);
}

assent_status assent_add(assent_txn *t, const void *key, size_t key_len, int64_t delta,
                         const assent_bounds *bounds)
{
    struct op op = {.kind = OP_ADD, .key = bytes_of(key, key_len), .number = delta};
    if (bounds != NULL) {
        op.has_lower = bounds->has_lower;
        op.has_upper = bounds->has_upper;
        op.lower = bounds->lower;
        op.upper = bounds->upper;
        op.returns_value = bounds->returns_value;
    }
    if (op.has_lower && op.has_upper && op.lower > op.upper)
        return error_set(ASSENT_INVALID, "the lower bound %lld is above the upper bound %lld",
                         (long long)op.lower, (long long)op.upper);
    return txn_add_op(t, &op);
}

/* ---- sealing ---- */

static bool is_database(const assent_txn *t, const struct txn_part *part)
{
    return t->op[part->op[0]].placement == NULL;
}

/* Each goes to all databases that run statements: all of them, or none. */
static assent_status place_guards(assent_txn *t)
{
    node_id node[PARTICIPANTS_MAX];
    int nodes = 0;
    size_t guards = 0, size = 0;
    for (uint32_t i = 0; i < t->n; i++) {
        if (t->op[i].op.kind != OP_GUARD)
            continue;
        guards++;
        size += t->op[i].size;
    }
    if (guards == 0)
        return ASSENT_OK;
    for (int i = 0; i < t->parts; i++) {
        if (t->op[t->part[i].op[0]].op.kind == OP_BRANCH)
            return error_set(ASSENT_INVALID,
                             "a guard cannot protect a branch, whose work precedes the commit: "
                             "lock a row on the branch's connection instead");
        if (t->op[t->part[i].op[0]].op.kind != OP_SQL)
            continue;
        if (t->part[i].n + guards > OPS_MAX)
            return error_set(ASSENT_TOO_LARGE,
                             "more than %u statements and guards for one database", OPS_MAX);
        node[nodes++] = t->part[i].node;
    }
    if (nodes == 0)
        return error_set(ASSENT_INVALID,
                         "the transaction has a guard but no SQL statement for it to protect");
    assent_status status = nodes_have_room(t, node, nodes, size);
    for (uint32_t i = 0; i < t->n && status == ASSENT_OK; i++)
        if (t->op[i].op.kind == OP_GUARD)
            place(t, i, node, nodes);
    return status;
}

/* Another participant of the transaction that holds the operation's keys and has room, or NULL. */
static struct txn_part *part_instead(assent_txn *t, const struct txn_part *part, uint32_t index)
{
    const struct txn_op *op = &t->op[index];
    for (int i = 0; i < t->parts; i++) {
        struct txn_part *other = &t->part[i];
        if (other != part && can_read(t, op->placement, other->node) &&
            part_has_room(other, op->size))
            return other;
    }
    return NULL;
}

static int compare_indices(const void *a, const void *b)
{
    uint32_t x, y;
    memcpy(&x, a, sizeof x);
    memcpy(&y, b, sizeof y);
    return (x > y) - (x < y);
}

/* Leaves participant number i out if the others can take over all of its checks and reads. */
static bool part_leave_out(assent_txn *t, int i)
{
    struct txn_part *part = &t->part[i];
    uint32_t kept = 0;
    if (part->writes || is_database(t, part))
        return false;
    for (uint32_t k = 0; k < part->n; k++) {
        if (part_instead(t, part, part->op[k]) == NULL)
            return false;
    }
    for (uint32_t k = 0; k < part->n; k++) {
        struct txn_part *other = part_instead(t, part, part->op[k]);
        if (other == NULL) { /* the ones before have filled it up */
            part->op[kept++] = part->op[k];
            continue;
        }
        part->size -= t->op[part->op[k]].size;
        part_add(other, part->op[k], &t->op[part->op[k]]);
    }
    part->n = kept;
    if (kept > 0)
        return false;
    free(part->op);
    *part = t->part[--t->parts];
    return true;
}

static void txn_merge(assent_txn *t)
{
    for (int i = 0; i < t->parts;) {
        if (!part_leave_out(t, i))
            i++;
    }
}

static int compare_parts(const void *a, const void *b)
{
    const struct txn_part *x = a, *y = b;
    return (x->node > y->node) - (x->node < y->node);
}

/* The replica whose result an add gives back: one entry per call, however many replicas write. */
static node_id replica_for_value(const assent_txn *t, const struct placement *p)
{
    const struct map_placement *r = view_replicas(t->view, p);
    node_id best = 0;
    for (int i = 0; i < r->replicas; i++) {
        if (r->replica[i].state != REPLICA_FULL)
            continue;
        if (node_is_near(t, r->replica[i].node))
            return r->replica[i].node;
        best = best == 0 ? r->replica[i].node : best;
    }
    return best;
}

/* The bytes of a branch or a statement that depend on the view and on the attempt. */
struct database_bytes {
    struct sql_key key;
    uint8_t value[SQL_BRANCH_VALUE_BYTES_MAX];
};

/* The part commits after the one with the index `after`, unless that is negative. */
static void encode_for_database(const assent_txn *t, const struct txn_op *kept, int after,
                                struct op *op, struct database_bytes *bytes)
{
    struct txid id;
    memcpy(bytes->key.text, op->key.data, op->key.len);
    if (op->kind == OP_BRANCH) {
        memcpy(id.b, op->value.data, TXID_BYTES);
        op->value = sql_branch_value(&id, txn_is_adopted(t, kept) ? kept->named : 0, bytes->value);
        bytes->key = sql_key_mark(bytes->key, t->repeats ? SQL_MARK_REPEATS : "");
    }
    if (after >= 0)
        bytes->key = sql_key_mark_after(bytes->key, after);
    op->key = bytes_of_text(bytes->key.text);
}

bool txn_is_adopted(const assent_txn *t, const struct txn_op *op)
{
    struct txid id;
    if (op->op.kind != OP_BRANCH)
        return false;
    memcpy(id.b, op->op.value.data, TXID_BYTES);
    return op->named != op->database || map_fences_name(t->view->map, op->named, &id);
}

/* Returns when the transaction has entered the part's database, or UINT64_MAX if the part has none.
 * Statements run during the commit, and so after the work of all branches. */
static uint64_t entered_at(const assent_txn *t, const struct txn_part *part)
{
    const enum op_kind kind = t->op[part->op[0]].op.kind;
    return kind == OP_BRANCH ? part->op[0] : kind == OP_SQL ? t->n + part->op[0] : UINT64_MAX;
}

/* Returns the index of the part whose database was entered after this part's, or -1. Without a
 * branch, no lock of the application depends on the order. */
static int part_entered_next(const assent_txn *t, const struct txn_part *part)
{
    uint64_t earliest = UINT64_MAX;
    bool has_branch = false;
    int next = -1;
    for (int i = 0; i < t->parts; i++) {
        const uint64_t entry = entered_at(t, &t->part[i]);
        has_branch |= entry < t->n;
        if (entry > entered_at(t, part) && entry < earliest) {
            earliest = entry;
            next = i;
        }
    }
    return has_branch ? next : -1;
}

static struct blob *part_encode(const assent_txn *t, struct txn_part *part)
{
    struct op *op = xcalloc(part->n, sizeof *op);
    const int after = is_database(t, part) ? part_entered_next(t, part) : -1;
    const uint32_t marked = t->op[part->op[0]].op.kind == OP_BRANCH ? part->n : after >= 0;
    struct database_bytes *bytes = marked > 0 ? xcalloc(marked, sizeof *bytes) : NULL;
    for (uint32_t k = 0; k < part->n; k++) {
        const struct txn_op *kept = &t->op[part->op[k]];
        op[k] = kept->op;
        if (k < marked)
            encode_for_database(t, kept, k == 0 ? after : -1, &op[k], &bytes[k]);
        op[k].merge.node = kept->placement != NULL && kept->placement->merge ? part->node : 0;
        if (op[k].returns_value)
            op[k].returns_value = replica_for_value(t, kept->placement) == part->node;
        part->reads |= op[k].kind == OP_READ_KEY || op[k].kind == OP_READ_RANGE ||
                       op[k].kind == OP_SQL || op[k].kind == OP_CALL || op[k].returns_value;
    }
    struct blob *blob = ops_encode(op, part->n);
    free(bytes);
    free(op);
    return blob;
}

/* Only its participant can decide a one-phase transaction, so a takeover would not end it. Two
 * phases cost no further round trip if that participant is in another datacenter anyway. */
static bool reads_remote_primary(const assent_txn *t)
{
    if (node_is_near(t, t->part[0].node))
        return false;
    for (uint32_t i = 0; i < t->n; i++)
        if (t->op[i].placement != NULL &&
            view_replicas(t->view, t->op[i].placement)->majority.active)
            return true;
    return false;
}

/* A database and its participant's log are two disks, which takes two phases. */
static bool may_have_one_phase(const assent_txn *t)
{
    return t->parts == 1 && t->databases == 0 && t->standbys.nodes.n == 0;
}

void txn_choose_id(assent_txn *t, uint64_t wall_ms, node_id route, uint64_t random)
{
    t->txid = txid_make(wall_ms, route, t->tag != 0 ? random << 32 | t->tag : random);
}

assent_status txn_seal(assent_txn *t, uint64_t wall_ms, uint64_t random)
{
    if (t->sealed)
        return ASSENT_OK;
    if (t->n == 0)
        return error_set(ASSENT_INVALID, "the transaction is empty: add an operation first");
    assent_status status = standbys_seal(t);
    if (status == ASSENT_OK)
        status = place_guards(t);
    if (status != ASSENT_OK)
        return status;
    t->databases = 0;
    txn_merge(t);
    qsort(t->part, (size_t)t->parts, sizeof t->part[0], compare_parts);
    for (int i = 0; i < t->parts; i++) {
        struct txn_part *part = &t->part[i];
        qsort(part->op, part->n, sizeof part->op[0], compare_indices);
        t->participants.id[i] = part->node;
        t->databases |= (uint64_t)is_database(t, part) << i;
        t->encoded[i] = part_encode(t, part);
        if (t->encoded[i] == NULL) {
            /* the sizes that were checked are upper bounds */
            fprintf(stderr, "assent: txn_seal: could not encode %u operations of %zu bytes\n",
                    part->n, part->size);
            abort();
        }
    }
    t->participants.n = (uint16_t)t->parts;
    const bool alone = may_have_one_phase(t) && !reads_remote_primary(t);
    txn_choose_id(t, wall_ms, alone ? t->part[0].node : 0, random);
    if (t->priority_ms == 0)
        t->priority_ms = wall_ms;
    t->sealed = true;
    return ASSENT_OK;
}

bool txn_seal_again(assent_txn *t, const struct view *view, uint64_t wall_ms, uint64_t random)
{
    const struct txid before = t->txid;
    const node_id route = txid_route(&before);
    if (txn_is_outdated(t, view))
        return false;
    bool fits = txn_place_anew(t, view) && txn_seal(t, wall_ms, random) == ASSENT_OK;
    if (t->told) {
        t->txid = before;
        fits &= route == 0 || (may_have_one_phase(t) && t->part[0].node == route);
    }
    if (!fits)
        t->sealed = t->sent = true;
    return fits;
}

/* ---- results ---- */

bool txn_has_results(const assent_txn *t)
{
    for (int i = 0; i < t->parts; i++)
        if (t->part[i].reads)
            return true;
    return false;
}

void txn_take_results(assent_txn *t, struct blob *results[PARTICIPANTS_MAX])
{
    for (int i = 0; i < PARTICIPANTS_MAX; i++) {
        assent_status status =
            results[i] == NULL ? ASSENT_OK : list_new(results[i], &t->results[i]);
        if (status != ASSENT_OK)
            t->results_status = status;
        else if (results[i] == NULL && i < t->parts && t->part[i].reads)
            t->results_status = ASSENT_UNKNOWN;
        blob_unref(results[i]);
        results[i] = NULL;
    }
    ranges_join(t);
}

/* The results of a database are rows. */
static size_t entries_of(const assent_txn *t, int part)
{
    return (t->databases >> part & 1) != 0 ? 0 : assent_list_size(t->results[part]);
}

size_t assent_txn_entries(const assent_txn *t)
{
    size_t n = 0;
    if (t != NULL && t->joined != NULL)
        return t->joined_n;
    for (int i = 0; t != NULL && i < PARTICIPANTS_MAX; i++)
        n += entries_of(t, i);
    return n;
}

assent_status assent_txn_read_status(const assent_txn *t)
{
    if (t == NULL)
        return error_set(ASSENT_INVALID, "no transaction: the argument is NULL");
    switch (t->results_status) {
    case ASSENT_OK:
        return ASSENT_OK;
    case ASSENT_UNKNOWN:
        return error_set(ASSENT_UNKNOWN, "committed, but the result of its reads was lost in "
                                         "transit: read again, and do not repeat its writes");
    default:
        return error_set(t->results_status, "a participant's read results could not be decoded");
    }
}

assent_status assent_txn_entry(const assent_txn *t, size_t index, assent_entry *out)
{
    if (t == NULL || out == NULL)
        return error_set(ASSENT_INVALID,
                         "the transaction or the output pointer for the entry is NULL");
    if (assent_txn_read_status(t) != ASSENT_OK)
        return t->results_status;
    if (index < t->joined_n) {
        *out = t->joined[index].entry;
        return ASSENT_OK;
    }
    for (int i = 0; t->joined == NULL && i < PARTICIPANTS_MAX; i++) {
        if (index < entries_of(t, i)) {
            *out = *assent_list_entry(t->results[i], index);
            return ASSENT_OK;
        }
        index -= entries_of(t, i);
    }
    return error_set(ASSENT_NOT_FOUND, "the transaction's reads returned only %zu entries",
                     assent_txn_entries(t));
}
