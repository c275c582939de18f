#include "clients/c/txn/closures.h"

#include "clients/c/admin.h"
#include "lib/protocol/admission/fair_queue.h"
#include "lib/protocol/admission/refusals.h"
#include "lib/protocol/sql/row_key.h"

struct op_keys {
    uint64_t lock, shape;
};

static struct op_keys keys_of(const assent_txn *t, const struct txn_op *op)
{
    if (op->op.kind != OP_SQL)
        return (struct op_keys){flow_key(op->op.kind, op->op.key.data, op->op.key.len), 0};
    const struct cluster_node *node = cluster_node(t->view->cluster, op->database);
    struct sql_statement s = {0};
    struct op_keys keys = {0};
    if (node != NULL && sql_statement_read(op->op.value, &s)) {
        const struct row_key row = row_key_of(node->database.dialect, &s);
        keys.lock = flow_key(row.exact != 0 ? row.exact : row.loose, &node->id, sizeof node->id);
        keys.shape = row_key_shape(node->database.dialect, s.text);
    }
    free(s.parameter);
    return keys;
}

static uint64_t sum_of_shapes(const assent_txn *t)
{
    uint64_t shapes = 0;
    for (const struct txn_op *op = t->op; op < t->op + t->n; op++)
        shapes += op->op.kind == OP_SQL ? keys_of(t, op).shape : 0;
    return shapes;
}

/* It separates at least the transactions that the nodes put into different flows. */
static uint64_t flow_of(const assent_txn *t, uint64_t shapes)
{
    const uint64_t key = flow_key(shapes, t->participants.id, t->participants.n * sizeof(node_id));
    return flow_key(key, t->context.label, strlen(t->context.label));
}

/* Returns the operation that the cause names, counting from 1, or 0. For a row, the cause counts
 * only statements. */
static uint32_t refused_op(const assent_txn *t, node_id culprit, const struct abort_cause *cause)
{
    const int part = participants_index(&t->participants, culprit);
    uint32_t number = 0;
    for (uint32_t i = 0; part >= 0 && i < t->part[part].n; i++) {
        const uint32_t op = t->part[part].op[i];
        if ((cause->overload.at == BOTTLENECK_KEY || t->op[op].op.kind == OP_SQL) &&
            ++number == cause->op)
            return op + 1;
    }
    return 0;
}

void closures_hear(struct entrance *e, assent_txn *t, node_id culprit,
                   const struct abort_cause *cause, uint64_t deadline_us, uint64_t now_us)
{
    t->hot_op = refused_op(t, culprit, cause);
    const uint64_t key =
        t->hot_op != 0 ? keys_of(t, &t->op[t->hot_op - 1]).lock : flow_of(t, sum_of_shapes(t));
    entrance_hears(e, key, culprit, cause->overload,
                   (struct time_limit){t->entered_us, deadline_us, false}, now_us);
}

const struct closure *closures_find(struct entrance *e, assent_txn *t, uint64_t deadline_us,
                                    uint64_t now_us)
{
    t->entered_us = now_us;
    if (now_us >= e->until_us)
        return NULL;
    const struct closure *found = NULL;
    uint64_t shapes = 0;
    for (const struct txn_op *op = t->op; op < t->op + t->n; op++) {
        if (op->op.kind == OP_BRANCH)
            return NULL;
        if (found != NULL)
            continue;
        const struct op_keys keys = keys_of(t, op);
        shapes += keys.shape;
        found = entrance_closure(e, keys.lock, deadline_us, now_us);
        t->hot_op = found == NULL ? 0 : (uint32_t)(op - t->op) + 1;
    }
    return found != NULL ? found : entrance_closure(e, flow_of(t, shapes), deadline_us, now_us);
}

uint32_t assent_txn_retry_after_ms(const assent_txn *t)
{
    return t == NULL || t->cause.overload.at == BOTTLENECK_NONE
               ? 0
               : 1000 * overload_retry_after_s(t->cause.overload);
}

uint32_t admin_txn_hot_op(const assent_txn *t, size_t added)
{
    return t->n == added ? t->hot_op : 0;
}
