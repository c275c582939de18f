#include "tools/cli/data/interference.h"

#include <stdlib.h>
#include <string.h>

#include "clients/c/admin.h"
#include "lib/cluster/loss.h"
#include "lib/protocol/sql/candidate.h"

#define OUTCOME_ASK_MS 500u

int interference_report(assent *db, const assent_txid *id, assent_status status, assent_ts ts)
{
    struct doubts_query query = {.topic = DOUBT_NAMED, .timeout_ms = OUTCOME_ASK_MS};
    struct doubts doubts = {0};
    struct blob *history = NULL;
    bool unsure = false, discarded = false;
    bool silent = false; /* A database that may have had a part has not confirmed it. */
    memcpy(query.txid.b, id->bytes, TXID_BYTES);
    bool mixed = admin_doubts(db, &query, &doubts) == ASSENT_OK && doubts.n == 1 &&
                 evidence_is_mixed(doubts.txn);
    if (mixed)
        command_fail(0,
                     "outcome: it was forced the other way somewhere: see 'assent indoubt TXID'");
    for (int i = 0; doubts.n == 1 && i < doubts.cluster->nodes; i++)
        if (cluster_has_database(&doubts.cluster->node[i]) && doubts.node[i].why[0] != '\0' &&
            !map_is_standby(admin_view(db)->map, doubts.cluster->node[i].id))
            silent = true;
    for (int i = 0; doubts.n == 1 && i < doubts.txn->parts; i++) {
        const struct cluster_node *node = cluster_node(doubts.cluster, doubts.txn->part[i].node);
        if (node == NULL || node->database.dialect == SQL_NONE)
            continue;
        const assent_status applied = admin_finished(db, node->name, id, OUTCOME_ASK_MS);
        mixed |= applied == ASSENT_SQL_FAILED;
        unsure |= applied == ASSENT_UNKNOWN;
        if (applied != ASSENT_OK && applied != ASSENT_SQL_FAILED && applied != ASSENT_UNKNOWN &&
            cluster_has_database(node))
            silent = true;
        if (applied == ASSENT_SQL_FAILED || applied == ASSENT_UNKNOWN)
            command_fail(0, "outcome: %s may not have this outcome: see 'assent status'",
                         cluster_database_name(node));
    }
    admin_doubts_free(&doubts);
    if (status == ASSENT_OK && admin_view(db)->map->number > 1)
        admin_history(db, 0, &history);
    const struct losses_recorded all = loss_read_all(blob_bytes(history));
    for (size_t i = 0; i < all.n; i++)
        if ((all.loss[i].exact || all.loss[i].cause == LOSS_RESTORE) &&
            loss_spans(&all.loss[i], &query.txid, ts)) {
            command_fail(0, "outcome: %s, so check its keys", loss_describe(&all.loss[i]).text);
            discarded |= all.loss[i].cause == LOSS_RESTORE && all.loss[i].exact;
        }
    unsure |= discarded && silent;
    discarded |= history == NULL; /* A cluster without leases cannot record a restore. */
    free(all.loss);
    blob_unref(history);
    return mixed ? EXIT_MIXED : unsure && discarded ? EXIT_MAYBE : 0;
}
