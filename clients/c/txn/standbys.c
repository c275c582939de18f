#include "clients/c/txn/standbys.h"

#include "clients/c/error.h"
#include "clients/c/txn/txn.h"
#include "lib/base/mutant.h"
#include "lib/protocol/majority.h"
#include "lib/wire/ops_codec.h"

void standbys_clear(struct txn_standbys *s)
{
    for (int i = 0; i < s->nodes.n; i++)
        blob_unref(s->writes[i]);
    blob_unref(s->needs);
    *s = (struct txn_standbys){0};
}

/* The replicas of the majority prefix that the operation writes, or NULL. */
static const struct map_placement *majority_of(const assent_txn *t, const struct txn_op *op)
{
    if (op->placement == NULL || !op_is_write(op->op.kind))
        return NULL;
    const struct map_placement *p = view_replicas(t->view, op->placement);
    return p->majority.active ? p : NULL;
}

static bool is_standby(const struct map_placement *p, node_id node)
{
    for (int i = 0; p != NULL && i < p->replicas; i++)
        if (p->replica[i].node == node)
            return p->replica[i].member && p->replica[i].state != REPLICA_FULL;
    return false;
}

/* Adds one standby with its writes, and their size to *total. */
static assent_status add_standby(assent_txn *t, node_id node, size_t *total)
{
    struct txn_standbys *s = &t->standbys;
    struct op *write = xcalloc(t->n, sizeof *write);
    uint32_t n = 0;
    size_t size = 0;
    for (uint32_t i = 0; i < t->n; i++) {
        if (!is_standby(majority_of(t, &t->op[i]), node))
            continue;
        write[n] = t->op[i].op;
        write[n++].returns_value = false;
        size += t->op[i].size;
    }
    if (MUTANT(KEEPS_A_PART) && n > 1)
        n--;
    *total += size;
    const bool fits = n <= OPS_MAX && size <= OPS_BYTES_MAX && *total <= TXN_BYTES_MAX &&
                      s->nodes.n < PARTICIPANTS_MAX;
    if (fits) {
        s->writes[s->nodes.n] = ops_encode(write, n);
        s->nodes.id[s->nodes.n++] = node;
    }
    free(write);
    if (fits)
        return ASSENT_OK;
    return error_set(
        ASSENT_TOO_LARGE,
        "with the writes for the standbys of majority prefixes, the transaction would "
        "exceed %d standbys, %u operations or %u bytes for one of them, or %u bytes in "
        "all: split it",
        PARTICIPANTS_MAX, OPS_MAX, OPS_BYTES_MAX, TXN_BYTES_MAX);
}

assent_status standbys_seal(assent_txn *t)
{
    struct writer needs = {0};
    const struct map_placement *last = NULL;
    size_t total = t->size;
    assent_status status = ASSENT_OK;
    standbys_clear(&t->standbys);
    for (uint32_t i = 0; i < t->n; i++) {
        const struct map_placement *p = majority_of(t, &t->op[i]);
        if (p != NULL && p != last)
            needs_add(&needs, last = p);
    }
    if (last == NULL)
        return ASSENT_OK;
    const struct node_set nodes = needs_standbys(writer_view(&needs));
    t->standbys.needs = writer_blob(&needs);
    for (node_id node = 1; node <= NODES_MAX && status == ASSENT_OK; node++)
        if (node_set_has(&nodes, node))
            status = add_standby(t, node, &total);
    return status;
}
