/* The calls of assent/point.h, and those of admin.h that concern points. */
#include "clients/c/point/rounds.h"
#include "clients/c/worker.h"
#include "lib/wire/random.h"

static void point_free(assent_point *point)
{
    for (size_t i = 0; i < point->requester.n; i++)
        free(point->check[i]);
    free(point->check);
    requester_free(&point->requester);
    free(point->node);
    free(point);
}

static assent_point *point_new(assent *db)
{
    assent_point *point = xcalloc(1, sizeof *point);
    point->db = db;
    point->view = handle_view(db);
    point->requester.member =
        xcalloc((size_t)point->view->cluster->nodes, sizeof *point->requester.member);
    point->node = xcalloc((size_t)point->view->cluster->nodes, sizeof(struct cluster_node *));
    point->check = xcalloc((size_t)point->view->cluster->nodes, sizeof *point->check);
    prng_seed(&point->requester.prng, random_bits());
    return point;
}

/* Returns false unless the node is a database that the point does not have yet. */
static bool add(assent_point *point, const struct cluster_node *node, uint64_t token)
{
    struct requester *r = &point->requester;
    if (node == NULL || !cluster_has_database(node) ||
        assent_point_check(point, cluster_database_name(node)) != NULL)
        return false;
    r->member[r->n].token = token;
    point_set_member(point, r->n++, node);
    return true;
}

static assent_status configure(assent_point *point, const assent_point_options *options)
{
    const assent_point_options o = options != NULL ? *options : (assent_point_options){0};
    if (o.limit_ms > POINT_LIMIT_MS_MAX)
        return error_set(ASSENT_INVALID, "the limit of a point is at most %u ms",
                         POINT_LIMIT_MS_MAX);
    for (int i = 0; i < point->view->cluster->nodes && o.databases == 0; i++)
        add(point, &point->view->cluster->node[i], 0);
    for (size_t i = 0; i < o.databases; i++) {
        const char *name = o.database == NULL || o.database[i] == NULL ? "" : o.database[i];
        if (!add(point, cluster_node_named(point->view->cluster, name), 0) &&
            assent_point_check(point, name) == NULL)
            return error_set(ASSENT_INVALID, "the cluster has no database named '%.80s'", name);
    }
    if (point->requester.n == 0)
        return error_set(ASSENT_INVALID, "the cluster has no database, so it needs no point");
    point->requester.limit_ms = o.limit_ms;
    point->requester.deadline_us = handle_deadline_us(point->db, o.timeout_ms);
    requester_begin(&point->requester, engine_time_us(point->db->engine));
    return ASSENT_OK;
}

assent_ts assent_point_timestamp(const assent_point *point)
{
    return point == NULL ? 0 : point->requester.ts;
}

const char *assent_point_check(const assent_point *point, const char *database)
{
    for (size_t i = 0; point != NULL && database != NULL && i < point->requester.n; i++)
        if (strcmp(cluster_database_name(point->node[i]), database) == 0)
            return point->check[i];
    return NULL;
}

/* ---- blocking calls ---- */

static assent_status run(assent_point *point)
{
    if (!worker_point(point))
        return ASSENT_CLOSED;
    return point->call.status == ASSENT_OK ? ASSENT_OK
                                           : error_set(point->call.status, "%s", point->call.why);
}

assent_status admin_point_begin(assent *db, const assent_point_options *options,
                                enum admin_point_kind kind, assent_point **out)
{
    if (out == NULL)
        return error_set(ASSENT_INVALID, "the output pointer for the point is NULL");
    *out = NULL;
    assent_status status = worker_enter(db);
    if (status != ASSENT_OK)
        return status;
    assent_point *point = point_new(db);
    point->requester.marks = kind != ADMIN_POINT_TO_READ;
    point->requester.timed = kind == ADMIN_POINT_TO_RESTORE_BY_TIME;
    status = configure(point, options);
    if (status == ASSENT_OK)
        status = run(point);
    if (status == ASSENT_OK)
        *out = point;
    else
        point_free(point);
    worker_leave(db);
    return status;
}

assent_status assent_point_begin(assent *db, const assent_point_options *options,
                                 assent_point **out)
{
    return admin_point_begin(db, options, ADMIN_POINT_TO_READ, out);
}

assent_status assent_point_end(assent_point *point)
{
    if (point == NULL)
        return error_set(ASSENT_INVALID, "no point: the argument is NULL");
    assent_status status = worker_enter(point->db);
    if (status == ASSENT_OK) {
        requester_end(&point->requester, 0);
        status = run(point);
        worker_leave(point->db);
    }
    point_free(point);
    return status;
}

/* ---- calls on the program's loop ---- */

static void finished_uv(struct call *call)
{
    assent_point *point = call->arg;
    const bool lives = call->status == ASSENT_OK && !point->requester.ending;
    point->cb(call->status, lives ? point : NULL, lives ? "" : call->why, point->arg);
    if (!lives)
        point_free(point);
}

static assent_status start_uv(assent_point *point, assent_status status, assent_point_cb cb,
                              void *arg)
{
    if (status != ASSENT_OK) {
        point_free(point);
        return status;
    }
    point->cb = cb;
    point->arg = arg;
    point->call.finished = finished_uv;
    point->call.arg = point;
    rounds_start(point);
    return ASSENT_OK;
}

assent_status assent_point_begin_uv(assent *db, const assent_point_options *options,
                                    assent_point_cb cb, void *arg)
{
    const assent_status status = handle_check_uv(db, cb != NULL);
    if (status != ASSENT_OK)
        return status;
    assent_point *point = point_new(db);
    return start_uv(point, configure(point, options), cb, arg);
}

assent_status assent_point_end_uv(assent_point *point, assent_point_cb cb, void *arg)
{
    if (point == NULL)
        return error_set(ASSENT_INVALID, "no point: the argument is NULL");
    requester_end(&point->requester, 0);
    return start_uv(point, handle_check_uv(point->db, cb != NULL), cb, arg);
}

/* ---- for the tools ---- */

bool admin_point_member(const assent_point *point, size_t i, struct admin_point_member *out)
{
    if (i >= point->requester.n)
        return false;
    const struct requester_member *m = &point->requester.member[i];
    *out =
        (struct admin_point_member){point->node[i], m->mark, blob_bytes(m->position), m->second_ms};
    return true;
}

void admin_point_export(assent_point *point, struct writer *out)
{
    const struct requester *r = &point->requester;
    writer_u64(out, r->ts);
    writer_u16(out, (uint16_t)r->n);
    for (size_t i = 0; i < r->n; i++) {
        writer_u16(
            out,
            cluster_node_named(point->view->cluster, cluster_database_name(point->node[i]))->id);
        writer_u64(out, r->member[i].token);
    }
    point_free(point);
}

assent_point *admin_point_import(assent *db, struct bytes exported, uint32_t timeout_ms)
{
    struct reader r = reader_of(exported);
    assent_point *point = point_new(db);
    const hlc_ts ts = point->requester.ts = reader_u64(&r);
    point->requester.hold_ms = POINT_LIMIT_MS_DEFAULT;
    point->requester.end_by_us = handle_deadline_us(db, timeout_ms);
    for (uint16_t n = reader_u16(&r); n > 0 && !r.bad; n--) {
        const node_id id = reader_u16(&r);
        const uint64_t token = reader_u64(&r);
        r.bad =
            r.bad || id > NODES_MAX || !add(point, cluster_node(point->view->cluster, id), token);
    }
    if (reader_done(&r) && point->requester.n > 0 && ts > 0 && ts <= INT64_MAX)
        return point;
    point_free(point);
    return NULL;
}
