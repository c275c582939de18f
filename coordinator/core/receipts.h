/* A transaction that writes a majority prefix, at its leader and its acceptors
 * (docs/internals/majority-prefixes.md, "Writing").
 *
 *   W3  An acceptor accepts a primary's vote only when it has the receipts that the vote needs.
 *   W4  Until then the vote has not arrived: it is in memory only, no promise reports it, and it is
 *       judged when it is released. */
#ifndef COORDINATOR_CORE_RECEIPTS_H
#define COORDINATOR_CORE_RECEIPTS_H

#include "lib/protocol/effects.h"

struct coordinator;
struct txn;

/* ---- the acceptor ---- */

/* Holds back the vote in this event if receipts are missing, and returns whether it did. */
bool receipts_hold(struct txn *t, const struct event *e);
/* Handles RECEIPT, and passes the votes that it completes to acceptor_vote(). */
void receipts_message(struct coordinator *c, const struct event *e, struct txn *t);
/* Drops the receipts and the held votes. Their senders repeat them while they are in doubt. */
void receipts_free(struct txn *t);

/* ---- the leader ---- */

/* Returns a standby without which the COMMIT could not get enough receipts, or 0. */
node_id standbys_missing(const struct coordinator *c, const struct msg_commit *m);
/* Sends KEEP to the node if it is a standby of the transaction, or to all standbys for 0. */
void standbys_keep(struct coordinator *c, const struct txn *t, node_id only);
/* Sends the outcome to the standbys that this coordinator knows. Call it before lead_free(). */
void standbys_decide(struct coordinator *c, struct txn *t);

#endif
