/* The calls of assent/service.h. */
#include <assent/service.h>

#include "clients/c/error.h"
#include "clients/c/list.h"
#include "clients/c/txn/txn.h"
#include "lib/wire/sql_id.h"

static const struct cluster_node *service_named(const assent_txn *t, const char *name)
{
    const struct cluster_node *node =
        name == NULL ? NULL : cluster_node_named(t->view->cluster, name);
    return node != NULL && node->database.dialect == SQL_SERVICE ? node : NULL;
}

assent_status assent_call(assent_txn *t, const char *service, const void *payload,
                          size_t payload_len)
{
    const assent_status status = txn_check_open(t);
    if (status != ASSENT_OK)
        return status;
    const struct cluster_node *node = service_named(t, service);
    if (node == NULL)
        return error_set(ASSENT_INVALID,
                         "the cluster file has no participant \"%.40s\" with a service; if it was "
                         "added recently, get the active file with 'assent map --save FILE'",
                         service == NULL ? "" : service);
    if (payload_len > SERVICE_PAYLOAD_BYTES_MAX)
        return error_set(ASSENT_TOO_LARGE, "the payload has %zu bytes, but at most %u are allowed",
                         payload_len, SERVICE_PAYLOAD_BYTES_MAX);
    for (int i = 0; i < t->parts; i++)
        if (t->part[i].node == node->id)
            return error_set(ASSENT_INVALID,
                             "the transaction already calls %s: put both requests into one payload",
                             node->name);
    const struct sql_key key = sql_id_attach(sql_key_for(SQL_SERVICE, node->name), t->caller_id);
    const struct op op = {
        .kind = OP_CALL, .key = bytes_of_text(key.text), .value = bytes_of(payload, payload_len)};
    return txn_add_database(t, node->id, &op);
}

/* Returns the service's index among the participants, or -1. It does not use the cluster file,
 * because a committed transaction may outlive its handle. */
static int part_of(const assent_txn *t, const char *service)
{
    const struct sql_key key = sql_key_for(SQL_SERVICE, service);
    for (const struct txn_op *op = t->op; op < t->op + t->n; op++)
        if (op->op.kind == OP_CALL && bytes_has_prefix(op->op.key, bytes_of_text(key.text)))
            return participants_index(&t->participants, op->database);
    return -1;
}

assent_status assent_txn_call_result(const assent_txn *t, const char *service, const void **result,
                                     size_t *result_len)
{
    if (t == NULL || result == NULL || result_len == NULL)
        return error_set(ASSENT_INVALID, "the transaction or an output pointer is NULL");
    const int part = service != NULL && t->committed ? part_of(t, service) : -1;
    if (part < 0)
        return error_set(ASSENT_NOT_FOUND,
                         "the transaction has not committed, or did not call this service");
    const assent_status status = assent_txn_read_status(t);
    if (status != ASSENT_OK)
        return status;
    if (assent_list_size(t->results[part]) == 0)
        return error_set(ASSENT_MALFORMED, "the service's participant sent no result");
    const assent_entry *entry = assent_list_entry(t->results[part], 0);
    *result = entry->value;
    *result_len = entry->value_len;
    return ASSENT_OK;
}
