/* A participant's state for one transaction, and the table of all such transactions. core.c
 * implements the functions.
 *
 * States (one function moves: branch_move):
 *
 *   NEW ---> LOCKING ---> PREPARING ---> PREPARED ---> COMMITTING ---> COMMITTED
 *     |         |             |  \           \-------> ABORTING --\       ^
 *     |         |             |   \---- one phase -----------------|------/
 *     \---------+-------------+--> ABORTED <----------------------/ */
#ifndef PARTICIPANT_CORE_BRANCH_H
#define PARTICIPANT_CORE_BRANCH_H

#include "lib/base/index.h"
#include "lib/base/timers.h"
#include "lib/protocol/effects.h"
#include "participant/core/resource.h"

struct participant;

enum branch_state {
    BRANCH_NEW,
    BRANCH_LOCKING,
    BRANCH_PREPARING,
    BRANCH_PREPARED,
    BRANCH_COMMITTING,
    BRANCH_ABORTING,
    BRANCH_COMMITTED,
    BRANCH_ABORTED,
};

/* Who owns a claim on the resource. */
enum owner_kind { OWNER_BRANCH, OWNER_READ, OWNER_WATCH };

struct branch {
    enum owner_kind owner; /* first: the resource hands owners back */
    int state;
    struct tx_head head;
    struct participants participants;
    struct client_name client; /* from when it is locked */
    struct claim *claim;
    uint32_t map;        /* by which it was judged */
    struct msg *prepare; /* while LOCKING and PREPARING */
    hlc_ts prepare_ts;
    struct outcome outcome;
    struct abort_cause cause;
    struct blob *detail;       /* of the own refusal */
    struct blob *results;      /* of the reads, for the vote again */
    struct blob *needs;        /* of its vote, if it writes a majority prefix here; or NULL */
    struct uncopied *uncopied; /* while its commit must not be acknowledged; or NULL */
    bool has_standbys;         /* Its vote goes to all coordinators. */
    bool one_phase;
    bool outcome_durable; /* ABORTED: the record is emitted; else only memory knows */
    bool abort_asked;     /* DECIDE aborted came while PREPARING */
    bool asked_outcome;   /* an OUTCOME question waits for the record */
    /* Of one phase: durable when there was no lease any more. A follower may have taken over. */
    bool untold;
    node_id abort_from;
    uint64_t arrived_us, locked_us, prepared_us;
    /* When it was locked, or the first of those that were locked and not settled then; 0: not known
     * after a restart. See read.c. */
    uint64_t fresh_us;
    bool unsettled; /* locked: in the list of these */
    TAILQ_ENTRY(branch) unsettled_link;
    TAILQ_HEAD(, read) readers; /* who waits for its claim to be given up */
    uint32_t lock_wait_us, sync_us;
    uint32_t inquiries;
    uint64_t finished_us;
    TAILQ_ENTRY(branch) link; /* branches.open, or finished */
    struct timer timer;       /* LOCKING: the deadline; PREPARED: in doubt */
};

struct branches {
    struct index by_txid;
    struct txid_hash_key key;
    TAILQ_HEAD(, branch) open; /* all that are not finished */
    TAILQ_HEAD(, branch) finished;
    TAILQ_HEAD(, branch) unsettled; /* in the order in which they were locked */
    uint32_t active;                /* LOCKING to ABORTING */
};

void branch_move(struct participant *p, struct branch *b, enum branch_state to);
struct branch *branch_find(struct participant *p, const struct txid *txid);
struct branch *branch_add(struct participant *p, const struct tx_head *head);
void branch_remove(struct participant *p, struct branch *b);
/* It has its locks: from now on others wait for it. */
void branch_locked(struct participant *p, struct branch *b);
/* Whether it holds a lock for a write to the prefix with this index. */
bool branch_writes(struct participant *p, const struct branch *b, int placement);
/* Gives up its claim; reads that waited for it go on. */
void branch_settled(struct participant *p, struct branch *b);

#endif
