/* Lets the owner vote for a branch from before a takeover, so that open blocks survive it.
 *
 *   O4   Only an owner that adopts a fenced branch votes for it. It does so after each former owner
 *        has reported that it is quiet, or has lost its sessions.
 *   O10  A candidate rolls back a branch only as the owner, and only on a connection that was open
 *        while it had a lease (ownership.h). A later session is therefore harmless. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_RECOVERY_ADOPTION_H
#define PARTICIPANT_DATABASE_ADAPTER_RECOVERY_ADOPTION_H

#include "lib/protocol/sql/candidate.h"
#include "participant/database/adapter/state/transaction.h"

/* A transaction has the greatest of its pieces' values. */
enum adoption_state {
    ADOPTION_NEEDLESS, /* The name is this participant's alone. */
    ADOPTION_READY,
    ADOPTION_PENDING, /* The name is not fenced yet, or a former owner may not be quiet. */
    ADOPTION_REFUSED, /* A node does not yield, or a session could not be ended. */
};

enum adoption_state adoption_of_name(const struct adapter *a, node_id node, const struct txid *id);
enum adoption_state adoption_of(const struct adapter *a, struct transaction *t);
/* Returns whether a new transaction has to wait, and asks for the fences that it lacks. */
bool adoption_defers(struct adapter *a, struct transaction *t);
/* Returns false after failing the job of a new transaction. */
bool adoption_admits(const struct adapter *a, struct transaction *t);

void adoption_hear(struct adapter *a, const struct candidate_report *report);
/* Returns whether a rollback of this node may still reach the server. */
bool adoption_awaits(const struct adapter *a, node_id node);
/* Returns whether this peer is running, but cannot vouch for its rollbacks. */
bool adoption_needs_sessions(const struct adapter *a, node_id peer);
/* Gives a scan that has no other work on sessions those of a removed participant. */
void adoption_scan_begins(struct adapter *a, struct scan_job *scan);
/* Takes a successful scan. */
void adoption_scan_ended(struct adapter *a, const struct scan_job *scan);

#endif
