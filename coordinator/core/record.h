/* Bodies of the coordinator's records (docs/internals/disk-format.md). ACCEPT and PROMISE carry the
 * acceptor's whole state for the transaction as it is after them, so the newest one alone tells
 * everything. The body of FINISHED is the outcome: u8 kind, u16 reason; its ts is the commit
 * timestamp. */
#ifndef COORDINATOR_CORE_RECORD_H
#define COORDINATOR_CORE_RECORD_H

#include "lib/protocol/sql/manifest.h"
#include "lib/protocol/msg.h"
#include "lib/protocol/record.h"

struct acceptor_record {
    struct tx_head head;
    struct ballot promised;
    bool whole_abort; /* "the whole transaction aborted" was accepted, at whole_ballot */
    struct ballot whole_ballot;
    struct participants participants; /* n = 0: no vote known */
    struct accepted accepted[PARTICIPANTS_MAX];
    struct bytes manifest; /* It is the rest of the body, and points into it. */
};

struct blob *acceptor_record_encode(const struct tx_head *head, struct ballot promised,
                                    bool whole_abort, struct ballot whole_ballot,
                                    const struct participants *participants,
                                    const struct accepted *accepted);
bool acceptor_record_decode(struct bytes body, struct acceptor_record *out);

struct blob *finished_record_encode(const struct outcome *outcome);
bool finished_record_decode(const struct record *record, struct outcome *out);

/* The body of NAMES is a u8 name_fate and a manifest. The reader is for manifest_next(). */
struct blob *names_record_encode(enum name_fate fate, struct bytes manifest);
struct reader names_record_decode(struct bytes body, enum name_fate *fate);
/* The body of NAMES_GAP is the Unix time in milliseconds before which names may be deleted. */
struct blob *names_gap_record_encode(uint64_t prune_ms);
uint64_t names_gap_record_decode(struct bytes body);
/* Returns the txid with which the core looks up a name: its id, with the node as the route. */
struct txid names_key(node_id node, const struct txid *id);

#endif
