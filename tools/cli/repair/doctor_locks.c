#include "tools/cli/repair/doctor_locks.h"

#include "tools/cli/activity/query.h"
#include "tools/status/activity/top.h"
#include "tools/status/findings.h"

static const char *holder_of(const json_t *row)
{
    return field_text(json_object_get(row, "blocker"), "holder", "");
}

static bool has_same_holder(const json_t *a, const json_t *b)
{
    return json_equal(json_object_get(a, "node"), json_object_get(b, "node")) &&
           strcmp(holder_of(a), holder_of(b)) == 0;
}

/* The longest wait is the first row. */
static void report_holders(const struct checkup *c, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        size_t first = i, waiters = 0;
        if (field_number(row, "age_us") < LONG_LOCK_WAIT_MS * 1000LL ||
            strcmp(field_text(row, "kind", ""), stage_name(STAGE_ROW_LOCK, false)) != 0)
            continue;
        for (size_t k = json_array_size(rows); k-- > 0;) {
            if (has_same_holder(row, json_array_get(rows, k))) {
                first = k;
                waiters++;
            }
        }
        if (first == i)
            findings_add(c->findings, true, "locks",
                         "%s: %s holds a lock for which %zu %s, for up to %s: end its sessions if "
                         "it has stalled, and give blocks a time limit",
                         field_text(row, "node", ""), holder_of(row), waiters,
                         waiters == 1 ? "session waits" : "sessions wait",
                         field_duration(row, "age_us").text);
    }
}

void doctor_look_at_locks(const struct command_call *call, const struct checkup *c)
{
    const struct cluster *cluster = c->view->cluster;
    bool has_long_wait = false;
    int databases = 0;
    for (int i = 0; i < cluster->nodes; i++)
        databases +=
            cluster_has_database(&cluster->node[i]) && !cluster_is_standby(&cluster->node[i]);
    EACH_NODE (node, c->state) {
        has_long_wait |= node->database_lock_wait_ms >= LONG_LOCK_WAIT_MS;
        if (node->database_waits_obstacle != NULL && databases > 1)
            findings_add(c->findings, false, "locks",
                         "%s: deadlocks between databases are not detected, because %s", node->name,
                         node->database_waits_obstacle);
    }
    if (!has_long_wait)
        return;
    struct records records = {0};
    query_nodes(call, c->db, (struct activity_query){.topic = ACTIVITY_TOP}, &records);
    json_t *top = top_json(&records, SIZE_MAX);
    report_holders(c, json_object_get(top, "waiting"));
    json_decref(top);
    records_free(&records);
}
