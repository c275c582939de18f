#include "tests/sim/replicas.h"

#include <sqlite3.h>
#include <string.h>

#include "participant/kv/tables/values.h"
#include "tests/lib/values_owned.h"
#include "tests/sim/rig.h"

#define COLUMNS 5
/* Masters have their versions at different times. */
#define COLUMNS_OF_MASTERS 2

/* Returns whether all of the log has reached the tables. */
static bool flush(const struct machine *m)
{
    uint64_t left = 1;
    while (m->state == MACHINE_RUNNING && left > 0)
        if (log_store_apply(m->start.store, UINT64_MAX, &left) != ASSENT_OK)
            break;
    return left == 0;
}

uint64_t replicas_query(const struct machine *m, uint64_t unreadable, const char *format, ...)
{
    sqlite3_stmt *s = NULL;
    char sql[256];
    uint64_t found = unreadable;
    va_list args;
    va_start(args, format);
    vsnprintf(sql, sizeof sql, format, args);
    va_end(args);
    if (flush(m) &&
        sqlite3_prepare_v2(log_store_db(m->start.store), sql, -1, &s, NULL) == SQLITE_OK)
        found = sqlite3_step(s) == SQLITE_ROW ? (uint64_t)sqlite3_column_int64(s, 0) : 0;
    sqlite3_finalize(s);
    return found;
}

static sqlite3_stmt *keys_of(const struct machine *m, struct bytes prefix)
{
    sqlite3_stmt *keys = NULL;
    if (!flush(m) || kv_values_prepare_keys(log_store_db(m->start.store), &keys) != SQLITE_OK) {
        sim_fail(&rig.sim, "replicas", "%s cannot be read", m->self->name);
        return NULL;
    }
    sqlite3_bind_blob(keys, 1, prefix.data, (int)prefix.len, SQLITE_STATIC);
    return keys;
}

static struct bytes column(sqlite3_stmt *keys, int i)
{
    const void *data = sqlite3_column_blob(keys, i);
    return bytes_of(data, (size_t)sqlite3_column_bytes(keys, i));
}

/* The keys of longer prefixes are none of this one. */
static bool next_key(sqlite3_stmt *keys, const struct cluster *cluster, const struct placement *at)
{
    while (sqlite3_step(keys) == SQLITE_ROW && bytes_has_prefix(column(keys, 0), at->prefix))
        if (cluster_place(cluster, column(keys, 0)) == at)
            return true;
    return false;
}

static uint64_t compare(const struct machine *a, const struct machine *b,
                        const struct cluster *cluster, const struct placement *at)
{
    sqlite3_stmt *x = keys_of(a, at->prefix), *y = keys_of(b, at->prefix);
    uint64_t n = 0;
    while (x != NULL && y != NULL && !rig.sim.failed) {
        bool more = next_key(x, cluster, at), same = next_key(y, cluster, at) == more;
        if (same && !more)
            break;
        for (int i = 0; same && i < (at->merge ? COLUMNS_OF_MASTERS : COLUMNS); i++)
            same = bytes_equal(column(x, i), column(y, i));
        struct bytes key = column(more ? x : y, 0);
        if (!same)
            sim_fail(&rig.sim, "replicas", "%s and %s differ at the key %.*s, or one lacks it",
                     a->self->name, b->self->name, (int)key.len, (const char *)key.data);
        n++;
    }
    sqlite3_finalize(x);
    sqlite3_finalize(y);
    for (int i = 0; i < 2 && !rig.sim.failed; i++)
        if (!values_owned(log_store_db((i == 0 ? a : b)->start.store)))
            sim_fail(&rig.sim, "replicas", "%s has lost a long value, or keeps one of no version",
                     (i == 0 ? a : b)->self->name);
    return n;
}

bool replicas_value(const struct machine *m, struct bytes key, char *out, size_t size)
{
    sqlite3_stmt *keys = keys_of(m, key);
    bool live =
        keys != NULL && sqlite3_step(keys) == SQLITE_ROW && bytes_equal(column(keys, 0), key);
    if (live)
        snprintf(out, size, "%.*s", (int)column(keys, 1).len, (const char *)column(keys, 1).data);
    sqlite3_finalize(keys);
    return live;
}

static bool works_by(const struct machine *m, const struct cluster *file)
{
    const struct cluster *c = m->role.cluster(m->role.arg);
    return c->placement_hash == file->placement_hash && c->coordinators == file->coordinators &&
           memcmp(c->coordinator, file->coordinator, sizeof c->coordinator) == 0;
}

bool replicas_whole(void)
{
    const struct map *newest = rig_map();
    const struct cluster *file = rig_file();
    for (int i = 0; i < rig.machines; i++)
        if (cluster_node(file, rig.machine[i].self->id) != NULL && !works_by(&rig.machine[i], file))
            return false;
    for (int p = 0; p < newest->placements; p++)
        for (int i = 0; i < newest->placement[p].replicas; i++) {
            const struct map_replica *r = &newest->placement[p].replica[i];
            if ((r->going ? r->state != REPLICA_OUT : !replica_is_ready(r)) ||
                !map_mode_is_reached(&newest->placement[p]))
                return false;
        }
    return true;
}

void replicas_check(void)
{
    const struct cluster *file = rig_file();
    uint64_t n = 0;
    for (int p = 0; p < file->placements; p++) {
        const struct placement *at = &file->placement[p];
        const struct machine *first = rig_machine(at->replica[0]);
        for (int i = 1; i < at->replicas && !rig.sim.failed; i++)
            n += compare(first, rig_machine(at->replica[i]), file, at);
        for (int i = 0; i < at->followers && !rig.sim.failed; i++)
            n += compare(first, rig_machine(at->follower[i]), file, at);
    }
    sim_say(&rig.sim, "%llu keys are the same at two replicas", (unsigned long long)n);
}
