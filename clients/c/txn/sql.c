/* The calls of assent/sql.h. */
#include "clients/c/txn/sql.h"

#include "clients/c/error.h"
#include "clients/c/list.h"
#include "lib/base/text.h"
#include "lib/wire/sql_id.h"
#include "lib/protocol/sql/sql_text.h"
#include "lib/wire/random.h"

/* Returns the owner, or NULL with a sentence for ASSENT_INVALID. */
static const struct cluster_node *database_named(const struct view *v, const char *name)
{
    const struct cluster_node *node = name == NULL ? NULL : cluster_node_named(v->cluster, name);
    if (node != NULL && cluster_is_standby(node)) {
        error_set(ASSENT_INVALID, "%s is a standby: name its database, %s", name,
                  cluster_database_name(node));
        return NULL;
    }
    if (node != NULL && cluster_has_database(node))
        return view_owner(v, node);
    error_set(ASSENT_INVALID,
              "the cluster file has no participant \"%.40s\" with a database; 'assent status' "
              "lists the databases. If it was added recently, get the active file with "
              "'assent map --save FILE'",
              name == NULL ? "" : name);
    return NULL;
}

/* Returns NULL if the transaction has nothing for this database yet. */
static const struct txn_part *part_of(const assent_txn *t, const struct cluster_node *node)
{
    for (int i = 0; i < t->parts; i++)
        if (t->part[i].node == node->id)
            return &t->part[i];
    return NULL;
}

static assent_status add(assent_txn *t, const struct cluster_node *node, enum op_kind kind,
                         struct bytes value)
{
    const struct txn_part *part = part_of(t, view_owner(t->view, node));
    const struct sql_key key =
        sql_id_attach(sql_key_of(cluster_database_name(node)), part == NULL ? t->caller_id : NULL);
    if (part != NULL && t->op[part->op[0]].op.kind != kind)
        return error_set(ASSENT_INVALID,
                         "branches in %s must be all that the transaction does in that database: "
                         "run the other statements on a branch's connection",
                         cluster_database_name(node));
    for (uint32_t i = 0; part != NULL && kind == OP_BRANCH && i < part->n; i++)
        if (bytes_equal(t->op[part->op[i]].op.value, value))
            return error_set(ASSENT_INVALID, "the transaction already includes this branch");
    if (part != NULL && kind == OP_BRANCH && part->n == SQL_BRANCHES_MAX)
        return error_set(ASSENT_TOO_LARGE, "a transaction can have at most %u branches in %s",
                         SQL_BRANCHES_MAX, cluster_database_name(node));
    const struct op op = {.kind = kind, .key = bytes_of_text(key.text), .value = value};
    return txn_add_database(t, node->id, &op);
}

/* ---- statements ---- */

static assent_status check_sizes(const char *statement, const assent_value *parameter, size_t n)
{
    if (statement == NULL || (n > 0 && parameter == NULL))
        return error_set(ASSENT_INVALID, "the statement or its parameter array is NULL");
    if (n > SQL_PARAMETERS_MAX)
        return error_set(ASSENT_TOO_LARGE,
                         "the statement has %zu parameters, but at most %u are allowed", n,
                         SQL_PARAMETERS_MAX);
    size_t size = strlen(statement);
    for (size_t i = 0; i < n && size <= VALUE_BYTES_MAX; i++) {
        const assent_value *p = &parameter[i];
        if ((unsigned)p->type > ASSENT_TIMESTAMP || (p->len > 0 && p->data == NULL))
            return error_set(ASSENT_INVALID,
                             "parameter %zu has an invalid type, or has a length but no data",
                             i + 1);
        size = p->len > VALUE_BYTES_MAX ? p->len : size + p->len;
    }
    if (size > VALUE_BYTES_MAX)
        return error_set(ASSENT_TOO_LARGE,
                         "a statement and its parameters may have at most %u bytes",
                         VALUE_BYTES_MAX);
    return error_if_no_memory(size);
}

assent_status assent_sql(assent_txn *t, const char *database, const char *statement,
                         const assent_value *parameter, size_t parameters, int64_t expect_rows)
{
    char shown[KEY_TEXT_MAX];
    assent_status status = txn_check_open(t);
    if (status == ASSENT_OK)
        status = check_sizes(statement, parameter, parameters);
    if (status != ASSENT_OK)
        return status;
    const struct cluster_node *node = database_named(t->view, database);
    if (node == NULL)
        return ASSENT_INVALID;
    const struct bytes text = bytes_of_text(statement);
    const char *why = expect_rows < ASSENT_ANY_ROWS
                          ? "the expected number of rows is negative"
                          : sql_text_refusal(node->database.dialect, text, parameter, parameters);
    if (why == NULL && part_of(t, node) != NULL &&
        sql_text_isolation(node->database.dialect, text) != NULL)
        why = SQL_ISOLATION_LATE;
    if (why != NULL)
        return error_set(ASSENT_INVALID, "%s: %s", key_text(text, shown), why);
    struct writer w = {0};
    sql_statement_write(&w, text, expect_rows, parameter, (uint32_t)parameters);
    status = add(t, node, OP_SQL, writer_view(&w));
    writer_free(&w);
    return status;
}

assent_status assent_guard(assent_txn *t, const void *name, size_t name_len)
{
    assent_status status = txn_check_open(t);
    if (status != ASSENT_OK)
        return status;
    if (name == NULL || name_len == 0 || name_len > KEY_BYTES_MAX)
        return error_set(ASSENT_INVALID, "a guard name must have 1 to %u bytes", KEY_BYTES_MAX);
    return txn_add_database(t, 0, &(struct op){.kind = OP_GUARD, .key = bytes_of(name, name_len)});
}

/* A participant gives one result for each of its statements, in their order. */
static void hand_out_rows(assent_txn *t)
{
    size_t taken[PARTICIPANTS_MAX] = {0};
    t->rows = xcalloc((size_t)t->n + 1, sizeof *t->rows);
    for (uint32_t i = 0; i < t->n; i++) {
        if (t->op[i].op.kind != OP_SQL)
            continue;
        int part = participants_index(&t->participants, t->op[i].database);
        struct txn_rows *r = &t->rows[t->statements++];
        r->rows.database = view_database_name(t->view, t->op[i].database);
        if (taken[part] == assent_list_size(t->results[part]))
            continue;
        const assent_entry *entry = assent_list_entry(t->results[part], taken[part]++);
        r->values = sql_rows_read(bytes_of(entry->value, entry->value_len), &r->rows);
        r->types = bytes_of(entry->key, entry->key_len);
    }
}

assent_status assent_txn_rows(const assent_txn *t, size_t index, assent_rows *out)
{
    if (t == NULL || out == NULL)
        return error_set(ASSENT_INVALID,
                         "the transaction or the output pointer for the rows is NULL");
    if (!t->committed)
        return error_set(
            ASSENT_NOT_FOUND,
            "a statement's rows are available only after the transaction has committed");
    assent_status status = assent_txn_read_status(t);
    if (status != ASSENT_OK)
        return status;
    if (index >= t->statements)
        return error_set(ASSENT_NOT_FOUND, "the transaction has only %u statements", t->statements);
    if (t->rows[index].values == NULL)
        return error_set(ASSENT_MALFORMED, "a participant's rows could not be decoded");
    *out = t->rows[index].rows;
    return ASSENT_OK;
}

const char *assent_txn_column_type(const assent_txn *t, size_t index, size_t column)
{
    if (t == NULL || index >= t->statements || t->rows[index].types.len == 0)
        return "";
    const struct bytes types = t->rows[index].types;
    return column < types.len - 1 ? sql_column_name(types.data[1 + column]) : "";
}

const char *assent_txn_sqlstate(const assent_txn *t)
{
    return t == NULL ? "" : t->cause.sqlstate;
}

struct abort_cause admin_txn_cause(const assent_txn *t)
{
    return t->cause;
}

/* ---- branches ---- */

assent_status sql_name_branch(const struct view *v, const struct host_clock *clock,
                              const char *database, uint32_t timeout_ms, char *name)
{
    const struct cluster_node *node = database_named(v, database);
    if (node == NULL)
        return ASSENT_INVALID;
    if (name == NULL)
        return error_set(ASSENT_INVALID, "the output buffer for the name is NULL");
    if (timeout_ms > SQL_BRANCH_MS_MAX)
        return error_set(ASSENT_INVALID, "the timeout of a branch can be at most one hour");
    const struct txid id = sql_branch_id(clock_cluster_ms(clock), timeout_ms, random_bits());
    const struct sql_name made = sql_name_of(v->cluster->id, node->id, &id);
    memcpy(name, made.text, strlen(made.text) + 1);
    return ASSENT_OK;
}

assent_status assent_branch_add(assent_txn *t, const char *name)
{
    node_id at;
    struct txid id;
    assent_status status = txn_check_open(t);
    if (status != ASSENT_OK)
        return status;
    const struct cluster *c = t->view->cluster;
    const struct cluster_node *node = NULL;
    if (name != NULL && sql_name_read(c->id, bytes_of_text(name), &at, &id) && sql_is_branch(&id))
        node = cluster_node(c, at);
    if (node == NULL || !cluster_has_database(node))
        return error_set(ASSENT_INVALID,
                         "\"%.70s\" is no branch of this cluster: get a name from 'assent branch "
                         "DATABASE' or assent_branch_name()",
                         name == NULL ? "" : name);
    return add(t, node, OP_BRANCH, bytes_of(id.b, TXID_BYTES));
}

bool sql_has_branch(const assent_txn *t)
{
    for (uint32_t i = 0; i < t->n; i++)
        if (t->op[i].op.kind == OP_BRANCH)
            return true;
    return false;
}

static bool asks_to_adopt(const assent_txn *t, node_id participant)
{
    for (const struct txn_op *op = t->op; op < t->op + t->n; op++)
        if (op->database == participant && txn_is_adopted(t, op))
            return true;
    return false;
}

void sql_explain_abort(assent_txn *t, struct pursuit_call *c)
{
    struct pursuit *s = &c->pursuit;
    char txid[TXID_TEXT_BYTES];
    const char *why;
    if (s->status == ASSENT_MALFORMED && asks_to_adopt(t, s->culprit)) {
        s->status = ASSENT_MAP_CHANGED;
        why = "a branch dates from before a takeover, and the new owner's version cannot accept it";
    } else if (s->status == ASSENT_SQL_FAILED && *s->cause.sqlstate == '\0' &&
               t->first_abort != ASSENT_OK) {
        s->status = t->first_abort;
        why = "the cluster changed during the commit, and a branch has been rolled back";
    } else {
        return;
    }
    s->cause = (struct abort_cause){.kind = ABORT_FINAL};
    c->call.status = s->status;
    snprintf(c->call.why, sizeof c->call.why, "%s: %s: repeat the work with a new name",
             txid_text(&t->txid, txid), why);
}

/* ---- after the decision ---- */

assent_status assent_txn_no_wait(assent_txn *t)
{
    if (t == NULL || t->sent)
        return txn_check_open(t);
    t->no_wait = true;
    return ASSENT_OK;
}

void sql_committed(assent_txn *t, const struct pursuit *s, uint64_t unfinished, uint64_t undone)
{
    t->committed = s->status == ASSENT_OK;
    t->unfinished = t->no_wait ? t->databases : unfinished;
    t->undone = undone;
    if (t->committed && t->databases != 0)
        hand_out_rows(t);
    t->cause = s->cause;
}

static const char *first_of(const assent_txn *t, uint64_t parts)
{
    return view_database_name(t->view, t->participants.id[__builtin_ctzll(parts)]);
}

assent_status sql_mixed(const assent_txn *t, assent_status status)
{
    return error_set(status,
                     "committed, but its part in %s was ended by somebody else or was lost: see "
                     "'assent status'",
                     first_of(t, t->undone));
}

assent_status assent_txn_finished(const assent_txn *t)
{
    if (t == NULL || (t->databases != 0 && !t->committed))
        return error_set(ASSENT_INVALID, "the argument is not a transaction that has committed");
    if (t->undone != 0)
        return sql_mixed(t, ASSENT_SQL_FAILED);
    if (t->unfinished != 0)
        return error_set(ASSENT_PENDING,
                         "committed; %s may not show it yet, and is told to commit until it does",
                         first_of(t, t->unfinished));
    return ASSENT_OK;
}
