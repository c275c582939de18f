/* The participant's side of coordinator/core/names.c. Each vote names its prepared transactions, so
 * that a successor can ask the coordinators about those that it finds in the database (D10). */
#ifndef PARTICIPANT_DATABASE_ADAPTER_RECOVERY_NAME_QUERY_H
#define PARTICIPANT_DATABASE_ADAPTER_RECOVERY_NAME_QUERY_H

#include "lib/protocol/sql/manifest.h"
#include "participant/database/adapter/state/transaction.h"

/* What the vote for a committed name has told a successor. */
struct inherited_commit {
    char number[PROOF_TEXT_BYTES]; /* PostgreSQL's id of the branch that had the vote, or "". */
    struct sql_id_row row;         /* The commit has to write this row, unless it is empty. */
    struct order_wait order;
};

/* What a vote has told a successor about the evidence of its part. */
struct inherited_proof {
    node_id node;        /* The participant in the name. */
    uint32_t voter_hash; /* See name_query_hash_name(). */
    bool partial;        /* It is a member of a group of branches. */
    struct proof proof;
};

void name_query_track(struct adapter *a, const struct transaction *t);
void name_query_forget(struct transaction *t);
void name_query_add_manifest(struct adapter *a, struct msg *vote);
struct inherited_commit name_query_read_entry(const struct manifest_entry *entry);
/* Returns false if the entry has no proof, which a stored manifest may lack. */
bool name_query_read_proof(const struct adapter *a, const struct manifest_entry *entry,
                           struct inherited_proof *out);
/* Returns a hash of the name that the node has in the cluster file. It is stored in manifests. */
uint32_t name_query_hash_name(const struct adapter *a, node_id node);
/* Answers NAME_BOUND (rule N5 in coordinator/core/names.c). */
void name_query_bound(struct adapter *a, const struct event *e);
/* Sends NAME_ASK to all coordinators. The number of the request is the present term. */
void name_query_ask(struct adapter *a, node_id node, const struct txid *id);
bool name_query_is_quorum(const struct adapter *a, const struct node_set *heard);

#endif
