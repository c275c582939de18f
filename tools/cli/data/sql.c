#include "tools/cli/data/sql.h"

#include <inttypes.h>

#include <assent/service.h>

#include "clients/c/admin.h"
#include "lib/protocol/sql/sql.h"
#include "tools/common/show.h"

static void print_row(const assent_value *value, size_t columns)
{
    for (size_t i = 0; i < columns; i++) {
        if (value[i].type == ASSENT_NULL)
            printf("\\N");
        else
            command_print_bytes(stdout, sql_value_bytes(&value[i]));
        putchar(i + 1 < columns ? '\t' : '\n');
    }
}

/* Returns the name of the transaction's participant `index` if that is a service with a result. */
static const char *result_of(const assent_txn *t, int index, struct bytes *out)
{
    const void *data;
    const struct cluster_node *node =
        cluster_node(admin_txn_cluster(t), admin_txn_state(t).participants->id[index]);
    if (node == NULL || assent_txn_call_result(t, node->name, &data, &out->len) != ASSENT_OK)
        return NULL;
    out->data = data;
    return node->name;
}

static void print_results(const assent_txn *t)
{
    struct bytes result;
    for (int i = 0; i < admin_txn_state(t).participants->n; i++) {
        const char *service = result_of(t, i, &result);
        if (service == NULL || result.len == 0)
            continue;
        printf("%s: ", service);
        command_print_bytes(stdout, result);
        putchar('\n');
    }
}

static void add_results(json_t *json, const assent_txn *t)
{
    struct bytes result;
    json_t *results = json_object();
    for (int i = 0; i < admin_txn_state(t).participants->n; i++) {
        const char *service = result_of(t, i, &result);
        if (service != NULL)
            json_object_set_new(results, service, command_json_bytes(result));
    }
    if (json_object_size(results) > 0)
        json_object_set(json, "services", results);
    json_decref(results);
}

void command_sql_print(const assent_txn *t)
{
    assent_rows r;
    if (t == NULL || !admin_txn_state(t).committed)
        return;
    for (size_t i = 0; assent_txn_rows(t, i, &r) == ASSENT_OK; i++) {
        printf("%s%s: %" PRIu64 " row%s\n", i == 0 ? "\n" : "", r.database, r.count,
               r.count == 1 ? "" : "s");
        print_row(r.name, r.columns);
        for (size_t row = 0; row < r.rows; row++)
            print_row(&r.value[row * r.columns], r.columns);
    }
    if (admin_txn_state(t).has_databases)
        print_results(t);
    if (!admin_txn_state(t).no_wait && assent_txn_finished(t) == ASSENT_PENDING)
        command_print_line(stderr, "assent: %s", assent_error());
}

/* Numbers are strings: most readers of JSON would round them. */
static json_t *json_row(const assent_value *value, size_t columns)
{
    json_t *row = json_array();
    for (size_t i = 0; i < columns; i++)
        json_array_append_new(row, value[i].type == ASSENT_NULL
                                       ? json_null()
                                       : command_json_bytes(sql_value_bytes(&value[i])));
    return row;
}

void command_sql_json(json_t *json, const assent_txn *t)
{
    assent_rows r;
    if (*assent_txn_sqlstate(t) != '\0')
        json_object_set_new(json, "sqlstate", json_string(assent_txn_sqlstate(t)));
    if (t == NULL || !admin_txn_state(t).committed || !admin_txn_state(t).has_databases)
        return;
    json_t *statements = assent_txn_read_status(t) == ASSENT_OK ? json_array() : json_null();
    for (size_t i = 0; assent_txn_rows(t, i, &r) == ASSENT_OK; i++) {
        json_t *rows = json_array();
        for (size_t row = 0; row < r.rows; row++)
            json_array_append_new(rows, json_row(&r.value[row * r.columns], r.columns));
        json_array_append_new(statements, json_pack("{s:s, s:I, s:o, s:o}", "database", r.database,
                                                    "count", (json_int_t)r.count, "columns",
                                                    json_row(r.name, r.columns), "rows", rows));
    }
    json_object_set_new(json, "statements", statements);
    add_results(json, t);
    json_object_set_new(json, "finished", json_boolean(assent_txn_finished(t) == ASSENT_OK));
    if (admin_txn_state(t).undone == 0)
        return;
    json_object_set_new(json, "mixed", json_true());
    json_object_set_new(json, "message", json_string(assent_error()));
}

bool command_sql_mixed(const assent_txn *t)
{
    return t != NULL && admin_txn_state(t).undone != 0 && assent_txn_finished(t) != ASSENT_OK;
}
