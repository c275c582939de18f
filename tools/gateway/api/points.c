#include "tools/gateway/api/points.h"

#include "clients/c/admin.h"
#include "lib/protocol/sql/point.h"
#include "tools/gateway/api/render.h"

static void fail(struct request *r, assent_status status, const char *why)
{
    struct refusal no;
    refuse_status(&no, status, why);
    request_refuse(r, &no);
}

/* PostgreSQL takes the snapshot at the first query. The others fix one only at this level. */
static json_t *statements_of(enum sql_dialect dialect)
{
    if (dialect == SQL_POSTGRESQL)
        return json_pack("[s, s]", "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", "SELECT 1");
    return json_pack("[s, s]", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
                     "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY");
}

static void begun(assent_status status, assent_point *point, const char *why, void *arg)
{
    struct admin_point_member m;
    struct writer exported = {0};
    if (status != ASSENT_OK) {
        fail(arg, status, why);
        return;
    }
    json_t *databases = json_object(), *timestamp = render_timestamp(assent_point_timestamp(point));
    for (size_t i = 0; admin_point_member(point, i, &m); i++)
        json_object_set_new(databases, cluster_database_name(m.node),
                            json_pack("{s:o, s:s}", "begin",
                                      statements_of(m.node->database.dialect), "check",
                                      assent_point_check(point, cluster_database_name(m.node))));
    admin_point_export(point, &exported);
    char *handle = xmalloc(2 * exported.len + 1);
    bytes_hex(writer_view(&exported), handle);
    request_answer_json(arg, 200,
                        json_pack("{s:s, s:o, s:o}", "point", handle, "timestamp", timestamp,
                                  "databases", databases));
    free(handle);
    writer_free(&exported);
}

void points_begin(struct request *r)
{
    assent_point_options options = {0};
    const char *list = NULL;
    struct refusal no;
    if (!target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, &options.timeout_ms, &no) ||
        !target_time(&r->target, "limit", POINT_LIMIT_MS_MAX, &options.limit_ms, &no) ||
        !target_text(&r->target, "databases", &list, &no)) {
        request_refuse(r, &no);
        return;
    }
    char *names = list == NULL ? NULL : xstrdup(list);
    const char **name = xcalloc(list == NULL ? 1 : strlen(list) + 1, sizeof *name);
    for (char *rest = names; rest != NULL;)
        name[options.databases++] = strsep(&rest, ",");
    options.database = name;
    const assent_status status = assent_point_begin_uv(r->gateway->db, &options, begun, r);
    if (status != ASSENT_OK)
        fail(r, status, assent_error());
    free(name);
    free(names);
}

static void ended(assent_status status, assent_point *point, const char *why, void *arg)
{
    (void)point;
    if (status == ASSENT_OK)
        request_answer_json(arg, 200, json_pack("{s:b}", "valid", true));
    else
        fail(arg, status, why);
}

void points_end(struct request *r)
{
    uint32_t timeout_ms = 0;
    struct refusal no;
    if (!target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, &timeout_ms, &no)) {
        request_refuse(r, &no);
        return;
    }
    const size_t len = r->rest.len / 2;
    uint8_t *exported = xmalloc(len + 1);
    assent_point *point =
        bytes_from_hex((const char *)r->rest.data, exported, len)
            ? admin_point_import(r->gateway->db, bytes_of(exported, len), timeout_ms)
            : NULL;
    free(exported);
    if (point == NULL) {
        fail(r, ASSENT_INVALID, "this is not a point that POST /v1/points has returned");
        return;
    }
    const assent_status status = assent_point_end_uv(point, ended, r);
    if (status != ASSENT_OK)
        fail(r, status, assent_error());
}
