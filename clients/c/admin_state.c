/* The functions of admin.h that access handles, transactions and lists without any I/O. */
#include "clients/c/admin.h"

#include "clients/c/handle.h"
#include "clients/c/list.h"
#include "clients/c/txn/ranges.h"
#include "clients/c/token.h"
#include "clients/c/txn/look.h"
#include "clients/c/txn/sql.h"

struct admin_opened admin_opened(const assent *db)
{
    return (struct admin_opened){db->cluster, db->client,     db->datacenter,
                                 db->key,     db->timeout_ms, db->data_key.b};
}

uint64_t admin_cluster_ms(const assent *db)
{
    return clock_cluster_ms(&db->clock);
}

uint32_t admin_round_trip_uv(const assent *db, node_id node)
{
    return engine_roster(db->engine)->node[node].rtt_us;
}

const struct view *admin_view(const assent *db)
{
    return handle_view(db);
}

struct admin_txn_state admin_txn_state(const assent_txn *t)
{
    return (struct admin_txn_state){
        .operations = t->n,
        .only_read = look_only(t),
        .has_branch = sql_has_branch(t),
        .is_outdated = sql_has_branch(t) &&
                       (t->cause.kind == ABORT_FINAL || txn_is_outdated(t, handle_view(t->db))),
        .no_wait = t->no_wait,
        .participants = &t->participants,
        .has_databases = t->databases != 0,
        .committed = t->committed,
        .undone = t->undone == 0 ? 0 : t->participants.id[__builtin_ctzll(t->undone)],
        .culprit = t->culprit,
    };
}

struct participants admin_txn_databases(const assent_txn *t)
{
    struct participants databases = {0};
    for (int i = 0; i < t->parts; i++)
        if (t->op[t->part[i].op[0]].placement == NULL)
            databases.id[databases.n++] = t->part[i].node;
    return databases;
}

void admin_txn_each_target(const assent_txn *t,
                           void (*visit)(int placement, node_id participant, bool writes,
                                         void *arg),
                           void *arg)
{
    for (const struct txn_op *op = t->op; op != NULL && op < t->op + t->n; op++) {
        if (op->placement != NULL)
            visit((int)(op->placement - t->view->cluster->placement), 0, op_is_write(op->op.kind),
                  arg);
        else if (op->database != 0)
            visit(-1, op->database, true, arg);
    }
}

const struct cluster *admin_txn_cluster(const assent_txn *t)
{
    return t->view->cluster;
}

void admin_txn_set_priority(assent_txn *t, uint64_t priority_ms)
{
    t->priority_ms = priority_ms;
}

void admin_txn_set_tag(assent_txn *t, uint32_t tag, size_t offset)
{
    t->tag = tag;
    t->tag_at = offset;
}

const struct combining_counts *admin_combining(const assent *db)
{
    return &db->groups.combiner.counts;
}

void admin_txn_set_id(assent_txn *t, const struct sql_id *id)
{
    t->caller_id = id;
}

void admin_txn_repeats(assent_txn *t)
{
    t->repeats = true;
}

bool admin_txn_timestamp_possible(const assent_txn *t, assent_ts ts)
{
    return token_possible(t->view->cluster, ts, token_now_ms(t->view, t->clock));
}

void admin_txn_each_read(const assent_txn *t,
                         void (*visit)(uint32_t op, const assent_entry *entry, void *arg),
                         void *arg)
{
    for (size_t i = 0; i < t->joined_n; i++)
        visit(ranges_origin(t, t->joined[i].op), &t->joined[i].entry, arg);
    for (int part = 0; t->joined == NULL && part < t->parts; part++) {
        const assent_list *list = (t->databases >> part & 1) != 0 ? NULL : t->results[part];
        for (size_t k = 0; k < assent_list_size(list); k++)
            visit(ranges_origin(t, t->part[part].op[list_asked_by(list, k)]),
                  assent_list_entry(list, k), arg);
    }
}

assent_ts admin_session_ts(const assent_session *session)
{
    return atomic_load(&session->ts);
}

void admin_list_append(assent_list **list, const assent_entry *entry)
{
    if (*list == NULL)
        *list = list_empty();
    list_append(*list, entry);
}
