/* The public calls that begin a transaction or a branch. They give txn/ what it needs from the
 * handle, so that txn/ does not depend on the handle. */
#include <sys/param.h>

#include "clients/c/admin.h"
#include "clients/c/handle.h"
#include "clients/c/txn/sql.h"

#define OWNERS_MS 1000u

assent_txn *assent_txn_new(assent *db)
{
    if (db == NULL)
        error_set(ASSENT_INVALID, "no handle: the argument is NULL");
    if (db == NULL || error_if_no_memory(0) != ASSENT_OK)
        return NULL;
    assent_txn *t = txn_new(db, handle_view(db));
    t->clock = &db->clock;
    t->away_us = db->away_us;
    return t;
}

/* A name belongs to the database's owner, which no cluster file shows. Commits keep the map up to
 * date later, but a program may make only one. */
static void learn_owners(assent *db)
{
    if (db->worker == NULL || db->knows_owners || db->cluster->lease_ms == 0)
        return;
    admin_learn_map(db, MIN(db->timeout_ms, OWNERS_MS));
    db->knows_owners = true;
}

static bool is_drained(assent *db, const char *database)
{
    const struct cluster_node *node = cluster_node_named(handle_view(db)->cluster, database);
    return node != NULL && node->database.drained;
}

assent_status assent_branch_name_within(assent *db, const char *database, uint32_t timeout_ms,
                                        char *name)
{
    if (db == NULL)
        return error_set(ASSENT_INVALID, "no handle: the argument is NULL");
    learn_owners(db);
    /* Only a handle that can ask again may refuse, because its map could be out of date. */
    if (db->worker != NULL && database != NULL && is_drained(db, database) &&
        admin_learn_map(db, MIN(db->timeout_ms, OWNERS_MS)) && is_drained(db, database))
        return error_set(ASSENT_UNREACHABLE, "%s: " SQL_DRAINED, database);
    return sql_name_branch(handle_view(db), &db->clock, database, timeout_ms, name);
}

assent_status assent_branch_name(assent *db, const char *database, char *name)
{
    return assent_branch_name_within(db, database, 0, name);
}

assent_status assent_branch(assent_txn *t, const char *database, char *name)
{
    assent_status status = txn_check_open(t);
    if (status != ASSENT_OK)
        return status;
    if (t->db != NULL) {
        learn_owners(t->db);
        const struct view *newest = handle_view(t->db);
        if (newest != t->view && newest->map->candidates > 0 && t->looking == 0 &&
            t->savepoint == NULL)
            txn_place_anew(t, newest);
    }
    status = sql_name_branch(t->view, t->clock, database, 0, name);
    return status == ASSENT_OK ? assent_branch_add(t, name) : status;
}
