/* The public calls that begin a transaction or a branch, or name one. They give txn/ what it needs
 * from the handle, so that txn/ does not depend on the handle. */
#include <string.h>
#include <sys/param.h>

#include "clients/c/admin.h"
#include "clients/c/handle.h"
#include "clients/c/txn/sql.h"
#include "lib/wire/random.h"

#define OWNERS_MS 1000u
#define MAP_MS    1000u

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

/* A cluster file shows only the first map. */
static bool may_lack_map(const assent *db)
{
    return !db->knows_map && !db->knows_owners;
}

static void learn_map(assent *db)
{
    struct node_answers answers;
    admin_ask(db, &(struct nodes_question){.type = MSG_STATUS, .any = true},
              MIN(db->timeout_ms, MAP_MS), &answers);
    assent_nodes_free(answers.node);
    db->knows_map = true;
}

/* The id of a one-phase transaction names its participant, so it does not suit every map. A handle
 * that cannot wait for the map therefore chooses two phases. A retry loop needs neither, because
 * its next attempt has another id. */
static void fit_id_to_map(assent_txn *t)
{
    assent *db = t->db;
    const bool is_blind = t->history == NULL && may_lack_map(db);
    if (is_blind && db->worker != NULL)
        learn_map(db);
    const struct view *newest = handle_view(db);
    if (newest->map != t->view->map && !txn_is_outdated(t, newest)) {
        t->is_misfit = !txn_seal_again(t, newest, clock_cluster_ms(t->clock), random_bits());
        t->sent = false;
    }
    if (is_blind && db->worker == NULL)
        txn_choose_id(t, clock_cluster_ms(t->clock), 0, random_bits());
}

assent_status assent_txn_id(assent_txn *t, assent_txid *out)
{
    if (t == NULL || out == NULL)
        return error_set(ASSENT_INVALID,
                         "the transaction or the output pointer for its id is NULL");
    if (t->looking > 0)
        return error_set(ASSENT_INVALID,
                         "a read in this transaction is still under way: wait for it to finish");
    if (t->sent && txid_equal(&t->txid, &(struct txid){0}))
        return error_set(ASSENT_SEALED,
                         "the transaction was read-only and committed without an id: request the "
                         "id before the commit, or make the transaction strict");
    const bool was_open = !t->sealed;
    assent_status status = error_if_no_memory(t->size);
    if (status == ASSENT_OK)
        status = txn_seal(t, clock_cluster_ms(t->clock), random_bits());
    if (status != ASSENT_OK)
        return status;
    if (was_open && t->db != NULL)
        fit_id_to_map(t);
    memcpy(out->bytes, t->txid.b, TXID_BYTES);
    t->told = true;
    return ASSENT_OK;
}

/* A name belongs to the database's owner, which no cluster file shows. Commits keep the map up to
 * date later, but a program may make only one. */
static void learn_owners(assent *db)
{
    if (db->worker == NULL || db->knows_owners)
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
