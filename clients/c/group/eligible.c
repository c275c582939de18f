#include "clients/c/group/eligible.h"

#include <sys/param.h>

#include "lib/protocol/sql/sql_target.h"
#include "lib/protocol/sql/sql_text.h"

#define MEMBER_BYTES_MAX 16384u
#define RECEIPT_OPS      2u
#define REFUSED_US       60000000u

static const struct cluster_database *database_of(const assent_txn *t, node_id node)
{
    static const struct cluster_database gone = {.combine = COMBINE_NEVER};
    const struct cluster_node *found = cluster_node(t->view->cluster, node);
    return found == NULL ? &gone : &found->database;
}

/* Feeds show which keys were written together, so `always` covers no key but a receipt. */
static bool is_requested(const assent_txn *t)
{
    if (t->combine != COMBINE_ON_REQUEST || t->databases == 0)
        return t->combine == COMBINE_ALWAYS;
    for (uint32_t i = 0; i < t->n - (t->tag != 0 ? RECEIPT_OPS : 0); i++)
        if (t->op[i].op.kind != OP_SQL ||
            database_of(t, t->op[i].database)->combine != COMBINE_ALWAYS)
            return false;
    return true;
}

static bool is_plain(const assent_txn *t, const struct txn_op *op)
{
    struct sql_statement s = {0};
    const enum sql_dialect dialect = database_of(t, op->database)->dialect;
    bool plain = sql_statement_read(op->op.value, &s) && sql_text_is_plain(dialect, s.text);
    for (uint32_t i = 0; plain && dialect == SQL_POSTGRESQL && i < s.parameters; i++)
        plain = s.parameter[i].type != ASSENT_TEXT ||
                !sql_text_says_now(sql_value_bytes(&s.parameter[i]));
    free(s.parameter);
    return plain;
}

static uint64_t table_hash(const assent_txn *t, const struct txn_op *op)
{
    struct sql_statement s = {0};
    const enum sql_dialect dialect = database_of(t, op->database)->dialect;
    const uint64_t hash =
        sql_statement_read(op->op.value, &s) ? sql_target_of(dialect, s.text).hash : 0;
    free(s.parameter);
    return hash ^ (uint64_t)op->database << 32;
}

void eligible_refuse(struct refused_tables *refused, const assent_txn *group,
                     const struct txn_op *op, uint64_t now_us)
{
    const uint64_t hash = table_hash(group, op);
    struct refused_table *place = refused->table;
    for (uint32_t i = 1; i < REFUSED_TABLES_MAX && place->hash != hash; i++)
        if (refused->table[i].hash == hash || refused->table[i].until_us < place->until_us)
            place = &refused->table[i];
    refused->until_us = now_us + REFUSED_US;
    *place = (struct refused_table){hash, refused->until_us};
}

static bool has_refused_table(const assent_txn *t, const struct refused_tables *refused,
                              uint64_t now_us)
{
    for (const struct txn_op *op = t->op; op < t->op + t->n && now_us < refused->until_us; op++) {
        const uint64_t hash = op->op.kind == OP_SQL ? table_hash(t, op) : 0;
        for (uint32_t i = 0; i < REFUSED_TABLES_MAX; i++)
            if (refused->table[i].hash == hash && now_us < refused->table[i].until_us)
                return true;
    }
    return false;
}

static enum alone_reason obstacle_in(const assent_txn *t, const struct txn_op *op)
{
    const enum op_kind kind = op->op.kind;
    if (op->database != 0 && database_of(t, op->database)->combine == COMBINE_NEVER)
        return ALONE_NEVER;
    if (kind == OP_SQL)
        return is_plain(t, op) ? ALONE_REASONS : ALONE_STATEMENT;
    if (kind == OP_BRANCH) /* The id shows whose outcome is mixed if somebody ends the branch. */
        return t->caller_id != NULL ? ALONE_REASONS : ALONE_OPERATION;
    return op->placement == NULL || op->placement->merge || op_is_range(kind) ||
                   kind == OP_READ_KEY || op->op.returns_value
               ? ALONE_OPERATION
               : ALONE_REASONS;
}

enum alone_reason eligible_obstacle(const assent_txn *t, const struct refused_tables *refused,
                                    uint64_t now_us)
{
    enum alone_reason reason = t->snapshot != 0 ? ALONE_OPERATION : ALONE_REASONS;
    if (!is_requested(t))
        return ALONE_NOT_REQUESTED;
    if (t->told)
        return ALONE_TXID;
    if (t->n > MEMBER_OPS_MAX || t->size > MEMBER_BYTES_MAX)
        return ALONE_SIZE;
    for (uint32_t i = 0; i < t->n && reason == ALONE_REASONS; i++)
        reason = obstacle_in(t, &t->op[i]);
    return reason == ALONE_REASONS && has_refused_table(t, refused, now_us) ? ALONE_TABLE : reason;
}

static void add_key(struct member *m, struct bytes key)
{
    const uint64_t hash = bytes_hash(key);
    for (uint32_t i = 0; i < m->keys; i++)
        if (m->key[i].hash == hash)
            return;
    m->key[m->keys++].hash = hash;
}

void eligible_describe(const assent_txn *t, struct member *m)
{
    m->most = GROUP_MEMBERS_MAX;
    for (const struct txn_op *op = t->op; op < t->op + t->n; op++)
        if (op->op.kind != OP_SQL)
            add_key(m, op->op.kind == OP_BRANCH ? op->op.value : op->op.key);
    for (const struct txn_part *part = t->part; part < t->part + t->parts; part++) {
        const struct txn_op *first = &t->op[part->op[0]];
        m->has_branch |= first->op.kind == OP_BRANCH;
        if (first->op.kind == OP_BRANCH)
            m->most = MIN(m->most, SQL_BRANCHES_MAX / part->n);
    }
}

assent_status assent_txn_combine(assent_txn *t, bool combine)
{
    if (t == NULL || t->sent)
        return txn_check_open(t);
    t->combine = combine ? COMBINE_ALWAYS : COMBINE_NEVER;
    return ASSENT_OK;
}

uint32_t assent_txn_group_size(const assent_txn *t)
{
    return t == NULL ? 0 : t->group_size;
}

const char *assent_txn_alone_reason(const assent_txn *t)
{
    return alone_reason_name(assent_txn_group_size(t) == 1 ? t->alone : ALONE_REASONS);
}
