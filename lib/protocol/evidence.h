/* What the accounts of all nodes together say of one transaction, and what may be forced by that
 * (docs/internals/quorum-loss.md, "Heuristic decisions"). Pure. */
#ifndef LIB_PROTOCOL_EVIDENCE_H
#define LIB_PROTOCOL_EVIDENCE_H

#include "lib/protocol/doubt.h"
#include "lib/protocol/map.h"

/* The answer of one node. */
struct testimony {
    node_id node;
    enum role role;
    struct doubt_head head;
    struct doubt_account account;
};

/* One participant of the transaction. */
struct evidence_part {
    node_id node;
    bool answered;
    bool hears_majority;
    struct doubt_account account; /* its own, if it has answered */
    hlc_ts prepare_ts;            /* of its vote *prepared*, whoever has that; else 0 */
};

struct evidence {
    struct tx_head head;              /* epoch 0: only its id is known */
    struct participants participants; /* n = 0: not known */
    struct client_name client;        /* empty: not known */
    int parts;
    struct evidence_part *part; /* ascending; without `participants`, those who know it */
    int in_doubt;               /* of these */
    struct outcome outcome;     /* a coordinator's, else a participant's, else none */
    node_id committed_at;       /* a node that has it so, or was told so; 0: none */
    node_id aborted_at;
    node_id unprepared_at; /* a participant that has not voted *prepared* */
    bool all_prepared;
    hlc_ts commit_ts; /* the known one; else the greatest prepare_ts */
    bool majority;    /* F+1 coordinators answer, or are heard by somebody who does */
    bool orphan;      /* it is older than a rescue, or stranded: coordinators cannot decide it */
    /* It is older than the retention, and in doubt only at databases and services that hear a
     * majority. They ignore the coordinators and accept FORCE if their disks were restored. */
    bool maybe_restored;
};

/* Of n nodes, in ascending order, of a cluster with so many coordinators. Keys stay where they
 * are. */
void evidence_weigh(struct evidence *e, const struct txid *txid, const struct testimony *all,
                    size_t n, int coordinators);
/* Notes whether it is stranded: older than a coordinator of the map, and than `forgotten_ms`. */
void evidence_date(struct evidence *e, const struct map *map, uint64_t forgotten_ms);
void evidence_free(struct evidence *e);

/* Committed somewhere, and aborted elsewhere. */
static inline bool evidence_is_mixed(const struct evidence *e)
{
    return e->committed_at != 0 && e->aborted_at != 0;
}

/* Whether coordinators will end the doubt. */
static inline bool evidence_is_decidable(const struct evidence *e)
{
    return e->majority && !e->orphan;
}

/* The node whose account forbids forcing this outcome, or 0. What is mixed already may end in
 * either way. */
node_id evidence_against(const struct evidence *e, enum outcome_kind outcome);
/* The outcome to force: the only one that is allowed, or that which the votes give. OUTCOME_NONE:
 * the nodes cannot tell. */
enum outcome_kind evidence_advice(const struct evidence *e);
/* Appends to the list of a rescue's map those of n transactions whose outcome is known. They
 * must be in the order of their ids, and follow those that are listed. */
void evidence_hand_on(const struct evidence *open, uint32_t n, struct map *rescue);
/* Constant text: why it is in doubt, and what would decide it. */
const char *evidence_remedy(const struct evidence *e);
/* Constant text: "in doubt", "committed", "aborted", "preparing", "never prepared", "forgotten";
 * of one that did not answer "prepared" or "unknown". */
const char *evidence_part_word(const struct evidence_part *part);

#endif
