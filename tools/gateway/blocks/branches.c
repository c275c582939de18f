#include "tools/gateway/blocks/branches.h"

#include <sys/param.h>

#include "clients/c/admin.h"
#include "tools/common/branch.h"
#include "tools/gateway/blocks/liveness.h"
#include "tools/gateway/blocks/slots.h"

#define NAMES_MAX 256

static bool choose(const struct request *r, char name[ASSENT_BRANCH_TEXT], struct refusal *no)
{
    const char *database = (const char *)r->rest.data;
    uint32_t within_ms = 0;
    if (strlen(database) != r->rest.len)
        return refuse_invalid(no, "the database name must not contain a zero byte");
    if (!target_time(&r->target, "within", SQL_BRANCH_MS_MAX, &within_ms, no))
        return false;
    assent_status status = assent_branch_name_within(r->gateway->db, database, within_ms, name);
    return status == ASSENT_OK || refuse_status(no, status, assent_error());
}

/* Adds `count` further names to the answer. Their statements differ only in the name. */
static bool add_more(const struct request *r, json_t *answer, uint64_t count, struct refusal *no)
{
    char name[ASSENT_BRANCH_TEXT];
    json_t *more = json_array();
    json_object_set_new(answer, "more", more);
    while (json_array_size(more) < count && choose(r, name, no))
        json_array_append_new(more, json_string(name));
    return json_array_size(more) == count;
}

/* In MariaDB and MySQL, the participant would need another sync to write the row of the id. */
static void add_prepare_with_id(const struct request *r, json_t *answer, const char *database,
                                const char *name)
{
    const struct cluster *c = admin_view(r->gateway->db)->cluster;
    const struct cluster_node *node = cluster_node_named(c, database);
    const struct options *options = &r->gateway->options;
    struct writer insert = {0};
    struct txid id;
    node_id at;
    if (node == NULL || node->database.dialect != SQL_MARIADB ||
        !sql_name_read(c->id, bytes_of_text(name), &at, &id))
        return;
    json_t *prepare = json_copy(json_object_get(answer, "prepare"));
    writer_format(&insert, "%s, ", json_string_value(json_array_get(prepare, 0)));
    sql_id_row_template(&insert, bytes_of_text(options->receipts), options->keep_ids_ms, at, &id,
                        name);
    json_array_set_new(prepare, 0, json_stringn((const char *)insert.data, insert.len));
    json_object_set_new(answer, "prepare_with_id", prepare);
    writer_free(&insert);
}

static void add_template(const struct request *r, json_t *answer, const char *database,
                         const char *name)
{
    const struct gateway *g = r->gateway;
    const struct cluster *c = admin_view(g->db)->cluster;
    const struct cluster_node *node = cluster_node_named(c, database);
    struct txid id;
    node_id owner;
    if (node == NULL || !sql_name_read(c->id, bytes_of_text(name), &owner, &id))
        return;
    const uint32_t round_trip_ms = admin_round_trip_uv(g->db, owner) / 1000;
    node = cluster_node_named(c, cluster_database_name(node));
    const struct template_source source = {c,
                                           &node->database,
                                           liveness_traits(g->liveness, node->id),
                                           name,
                                           bytes_of_text(g->options.receipts),
                                           g->options.keep_ids_ms,
                                           round_trip_ms,
                                           round_trip_ms >= g->options.overlap_ms};
    json_object_set_new(answer, "template", template_of(&source));
}

static json_t *describe(const struct request *r, const char *database, const char *name)
{
    json_t *answer = command_json_branch(r->gateway->db, database, name);
    add_prepare_with_id(r, answer, database, name);
    add_template(r, answer, database, name);
    json_object_set_new(answer, "keep_ms", json_integer(SLOTS_KEEP_MS));
    json_object_set_new(answer, "overlap_ms", json_integer(r->gateway->options.overlap_ms));
    if (liveness_is_impaired(r->gateway->liveness))
        json_object_set_new(answer, "impaired", json_true());
    return answer;
}

static void give_names(struct request *r, uint32_t most, char name[ASSENT_BRANCH_TEXT])
{
    struct refusal no;
    uint64_t count = 1;
    if (!target_number(&r->target, "count", NAMES_MAX, &count, &no) || !choose(r, name, &no)) {
        request_refuse(r, &no);
        return;
    }
    json_t *answer = describe(r, (const char *)r->rest.data, name);
    if (count == 1 || add_more(r, answer, MIN(count, most) - 1, &no)) {
        request_answer_json(r, 200, answer);
        return;
    }
    json_decref(answer);
    request_refuse(r, &no);
}

/* Returns the present owner of the database, or 0 after refusing the request. */
static node_id check(struct request *r, uint32_t *timeout_ms)
{
    char name[ASSENT_BRANCH_TEXT];
    struct refusal no;
    uint64_t count;
    node_id participant = 0;
    struct txid id;
    *timeout_ms = r->gateway->options.client.timeout_ms;
    if (target_number(&r->target, "count", NAMES_MAX, &count, &no) &&
        target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, timeout_ms, &no) &&
        choose(r, name, &no))
        sql_name_read(admin_view(r->gateway->db)->cluster->id, bytes_of_text(name), &participant,
                      &id);
    else
        request_refuse(r, &no);
    return participant;
}

static void await_slot(struct request *r)
{
    uint32_t timeout_ms;
    const node_id participant = check(r, &timeout_ms);
    if (participant != 0)
        slots_require(r, participant, timeout_ms != 0 ? timeout_ms : TXN_TIMEOUT_MS_DEFAULT,
                      give_names);
}

void branches_name(struct request *r)
{
    uint32_t timeout_ms;
    const node_id participant = check(r, &timeout_ms);
    if (participant != 0)
        liveness_require(r, &(struct need){.participant = participant}, 1,
                         timeout_ms != 0 ? timeout_ms : TXN_TIMEOUT_MS_DEFAULT, await_slot);
}

static json_t *name_after(const struct request *r, const char *used)
{
    assent *db = r->gateway->db;
    const struct cluster *c = admin_view(db)->cluster;
    char name[ASSENT_BRANCH_TEXT];
    struct txid id;
    node_id at;
    const struct cluster_node *node =
        sql_name_read(c->id, bytes_of_text(used), &at, &id) ? cluster_node(c, at) : NULL;
    if (node == NULL || node->database.drained ||
        assent_branch_name_within(db, cluster_database_name(node), sql_branch_timeout_ms(&id, 0),
                                  name) != ASSENT_OK)
        return json_null();
    sql_name_read(c->id, bytes_of_text(name), &at, &id); /* The owner may have changed. */
    return liveness_is_known(r->gateway->liveness, at) && slots_reserve(r, at, name)
               ? describe(r, cluster_database_name(node), name)
               : json_null();
}

json_t *branches_next(const struct request *r, const struct plan *plan)
{
    json_t *next = json_array();
    for (size_t i = 0; i < plan->steps; i++)
        if (plan->step[i].kind == STEP_BRANCH)
            json_array_append_new(
                next, r->gateway->db == NULL ? json_null() : name_after(r, plan->step[i].branch));
    return next;
}
