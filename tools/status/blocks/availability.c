#include "tools/status/blocks/availability.h"

#include "lib/protocol/sql/sql.h"

/* ---- the coordinators' reports ---- */

static void drop_rows(struct node_set *set, const struct node_rows *rows)
{
    EACH_ROW (row, rows)
        node_set_drop(set, row->id);
}

/* A status with figures lists the connected peers, and one with links lists the others. */
static struct node_set heard_by(const struct cluster_state *state, const struct node_state *witness)
{
    struct node_set heard = {0};
    EACH_NODE (node, state)
        node_set_put(&heard, node->id, witness->version == NULL || node == witness);
    EACH_ROW (row, &witness->peer)
        node_set_add(&heard, row->id);
    drop_rows(&heard, &witness->disconnected);
    drop_rows(&heard, &witness->silent);
    drop_rows(&heard, &witness->unheard);
    drop_rows(&heard, &witness->stalled_disk);
    return heard;
}

struct availability availability_of(const struct cluster_state *state)
{
    const struct cluster *c = state->view->cluster;
    struct availability a = {.state = state};
    for (int i = 0; i < c->coordinators; i++) {
        const struct node_state *witness = cluster_state_node(state, c->coordinator[i]);
        if (!witness->answered || witness->rolled_back != 0)
            continue;
        const struct node_set heard = heard_by(state, witness);
        int acceptors = 0;
        for (int k = 0; k < c->coordinators; k++)
            acceptors += node_set_has(&heard, c->coordinator[k]) &&
                         cluster_state_node(state, c->coordinator[k])->rolled_back == 0;
        if (acceptors <= c->coordinators / 2)
            continue;
        a.has_quorum = true;
        node_set_join(&a.heard, &heard);
        EACH_ROW (row, &witness->handover)
            node_set_add(&a.handing_over, row->id);
    }
    return a;
}

/* ---- the judgments ---- */

enum outage availability_of_prefix(const struct availability *a, int placement, bool writes)
{
    const struct view *view = a->state->view;
    const struct map_placement *m = &view->map->placement[placement];
    int full = 0, members = 0, missing = 0;
    if (!a->has_quorum)
        return OUTAGE_NO_QUORUM;
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
        const bool heard = node_set_has(&a->heard, r->node);
        full += heard && r->state == REPLICA_FULL;
        members += heard && r->member;
        missing += !heard && replica_written(r->state);
    }
    if (m->majority.active && members <= map_members(m) / 2 && (writes || full == 0))
        return OUTAGE_PREFIX;
    if (m->majority.active)
        return full > 0 ? OUTAGE_NONE : OUTAGE_PENDING;
    if (full == 0)
        return OUTAGE_PREFIX;
    if (missing == 0 || !writes || view->cluster->placement[placement].merge)
        return OUTAGE_NONE;
    return full >= m->least ? OUTAGE_PENDING : OUTAGE_PREFIX;
}

/* Only a transaction can find out whether a failing service has recovered, so none is kept away. */
enum outage availability_of_owner(const struct availability *a, node_id owner)
{
    const struct cluster *c = a->state->view->cluster;
    const struct cluster_node *entry = cluster_node(c, owner);
    const struct node_state *own = cluster_state_node(a->state, owner);
    if (entry == NULL)
        return OUTAGE_OWNER_DOWN;
    const struct cluster_node *first = cluster_node_named(c, cluster_database_name(entry));
    if ((first != NULL && first->database.drained) ||
        (own->answered && own->database_draining != 0))
        return OUTAGE_DRAINED;
    if (!a->has_quorum)
        return OUTAGE_NO_QUORUM;
    if (node_set_has(&a->handing_over, owner))
        return OUTAGE_NONE;
    if (!node_set_has(&a->heard, owner))
        return OUTAGE_OWNER_DOWN;
    if (!cluster_has_database(entry))
        return OUTAGE_NONE;
    if (!own->answered)
        return OUTAGE_PENDING;
    return own->database_up == 0 ? OUTAGE_DATABASE_DOWN : OUTAGE_NONE;
}

int availability_receipts(const struct view *view, const char *receipts)
{
    const struct placement *p = cluster_place(view->cluster, bytes_of_text(receipts));
    return p == NULL ? -1 : (int)(p - view->cluster->placement);
}

enum outage availability_of_blocks(const struct availability *a, node_id owner,
                                   const char *receipts)
{
    const int placement = availability_receipts(a->state->view, receipts);
    const enum outage own = availability_of_owner(a, owner);
    if (own != OUTAGE_DRAINED && placement >= 0 &&
        availability_of_prefix(a, placement, true) == OUTAGE_PREFIX)
        return OUTAGE_PREFIX;
    return own == OUTAGE_PENDING ? OUTAGE_NONE : own;
}

bool availability_is_owner(const struct view *view, node_id node)
{
    const struct cluster_node *entry = cluster_node(view->cluster, node);
    return entry != NULL && entry->database.dialect != SQL_NONE && view_owner(view, entry) == entry;
}

/* ---- the words ---- */

const char *outage_name(enum outage outage)
{
    static const char *const names[OUTAGES] = {[OUTAGE_NONE] = "none",
                                               [OUTAGE_PENDING] = "pending",
                                               [OUTAGE_NO_QUORUM] = "no_quorum",
                                               [OUTAGE_PREFIX] = "receipts",
                                               [OUTAGE_OWNER_DOWN] = "owner_down",
                                               [OUTAGE_DATABASE_DOWN] = "database_down",
                                               [OUTAGE_DRAINED] = "drained"};
    return names[outage];
}

void outage_explain(struct writer *out, enum outage outage, const char *owner)
{
    if (outage == OUTAGE_NO_QUORUM)
        writer_format(
            out, "no quorum of the coordinators is reachable; start them, or repair the network");
    else if (outage == OUTAGE_PREFIX)
        writer_format(out, "too few replicas of the gateway's receipts are reachable; start the "
                           "participants that store them");
    else if (outage == OUTAGE_OWNER_DOWN)
        writer_format(out,
                      "its participant %s is down or cut off, and no standby has taken over; start "
                      "it or a standby, or replace it",
                      owner);
    else if (outage == OUTAGE_DATABASE_DOWN)
        writer_format(out, "its participant %s cannot use the database; check the server", owner);
    else if (outage == OUTAGE_DRAINED)
        writer_format(out, SQL_DRAINED "; run 'assent database resume' when that is finished");
}

void outage_describe(struct writer *out, enum outage outage, const char *database,
                     const char *owner)
{
    writer_format(out, "atomic blocks on %s are refused: ", database);
    outage_explain(out, outage, owner);
}

json_t *availability_json(const struct cluster_state *state, const char *receipts)
{
    const struct availability a = availability_of(state);
    json_t *all = json_array();
    EACH_NODE (node, state) {
        const struct cluster_node *entry = cluster_node(state->view->cluster, node->id);
        if (!cluster_has_database(entry) || !availability_is_owner(state->view, node->id))
            continue;
        const enum outage outage = availability_of_blocks(&a, node->id, receipts);
        if (outage == OUTAGE_NONE)
            continue;
        struct writer text = {0};
        outage_describe(&text, outage, cluster_database_name(entry), node->name);
        json_array_append_new(all, json_pack("{s:s, s:s, s:s%}", "database",
                                             cluster_database_name(entry), "cause",
                                             outage_name(outage), "text", text.data, text.len));
        writer_free(&text);
    }
    return all;
}
