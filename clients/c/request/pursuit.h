/* The pure logic of one transaction's outcome, from COMMIT on or from a question for it:
 * step(pursuit, event, effects). No clock, socket or loop; time and the roster of connected nodes
 * come in with the event.
 *
 * Invariants
 *
 *   U1  COMMIT leaves at most once per pursuit; the home never changes after it has left. Another
 *       pursuit may use the same id only if the home has refused to lead it, and no coordinator has
 *       been asked for its outcome.
 *   U2  A commit whose COMMIT may have left ends only with the outcome, EXPIRED or UNKNOWN.
 *   U3  A commit whose COMMIT has not left ends with NOT_SENT, CLOSED, or why it could not be
 *       queued.
 *
 * States. A question goes from START to ASKING at once.
 *
 *     START --> SENT     a coordinator is connected: COMMIT is queued for it
 *     SENT --> START     it could not be queued
 *     SENT --> ASKING    the connection is lost, or the answer is PENDING, UNKNOWN or silence
 *     ASKING --> ASKING  likewise: the next coordinator is asked
 *     ASKING --> COMMITTED  another coordinator reports the commit, but the home has the results
 *     any --> DONE       the outcome, the deadline, the end of the handle */
#ifndef CLIENTS_C_REQUEST_PURSUIT_H
#define CLIENTS_C_REQUEST_PURSUIT_H

#include "clients/c/request/roster.h"
#include "clients/c/txn/standbys.h"
#include "lib/protocol/admission/entrance.h"
#include "lib/protocol/msg.h"
#include "lib/base/prng.h"

enum pursuit_state : int {
    PURSUIT_START,
    PURSUIT_SENT,
    PURSUIT_ASKING,
    PURSUIT_COMMITTED,
    PURSUIT_DONE
};

struct pursuit_config {
    struct tx_head head; /* the home is the pursuit's to set; of a question: unknown, node 0 */
    bool question;
    bool judged; /* The answer to the question is a verdict, and not only the decision. */
    uint64_t deadline_us;
    uint64_t seed; /* of the back-off */
    /* of a commit */
    bool has_results; /* It reads keys, runs statements or calls a service. */
    uint64_t priority_ms;
    uint64_t placement_hash;
    const struct participants *participants; /* borrowed, as ops, until the pursuit is done */
    struct blob *const *ops;
    const struct txn_standbys *standbys; /* borrowed likewise; may be NULL */
    uint64_t databases;     /* mask of the participants that are waited for (finishing.h) */
    uint64_t decide_by_us;  /* If not 0, it is sent and decided by then, or not at all. */
    struct assent_txn *txn; /* It is borrowed, and may be NULL. The pursuit does not use it. */
    const struct txn_context *context; /* It is borrowed like ops, and may be NULL. */
    uint64_t submitted_us;             /* When the attempt began, by clock_now_us(). */
    const struct closure *closure;     /* If it is not NULL at the beginning, nothing is sent. */
};

enum call_event_kind {
    CALL_EVENT_BEGIN,
    CALL_EVENT_UP,     /* a connection to `node` was made */
    CALL_EVENT_DOWN,   /* the connection to `node` is gone */
    CALL_EVENT_RESULT, /* `result` from coordinator `node` */
    CALL_EVENT_UNSENT, /* the message of the last effects could not be queued for `node`:
                             `status` */
    CALL_EVENT_TICK,   /* the time of pursuit_deadline() has come, or a node has fallen silent */
    CALL_EVENT_CLOSE,  /* the handle closes */
};

struct call_event {
    enum call_event_kind kind;
    uint64_t now_us;
    hlc_ts ts;                   /* the client's clock */
    const struct roster *roster; /* as of now, the event included */
    node_id node;
    assent_status status;
    const struct msg *result;
};

/* At most one message per step. */
struct call_effects {
    node_id to;
    struct msg *msg; /* owned by the caller; NULL: nothing to send */
};

struct pursuit {
    enum pursuit_state state;
    struct pursuit_config config;
    struct prng prng;
    bool may_have_left; /* COMMIT was queued for the home */
    bool home_owes;     /* The home has not answered, and the connection of the COMMIT is open. */
    uint64_t near_until_us; /* START: until then it waits for the own datacenter's coordinator */
    node_id avoid;          /* START: could not take the COMMIT just now */
    node_id asked;          /* ASKING: the question is there; 0: nowhere */
    uint64_t asked_round; /* ASKING: bit i: coordinator i of the round was asked (see pursuit.c) */
    uint32_t attempt;     /* questions without an outcome so far, for the back-off */
    bool pending;         /* the last answer was PENDING */
    uint64_t wake_us;     /* next step by itself, before the deadline */

    /* DONE */
    assent_status status;
    bool try_elsewhere; /* aborted, and a new attempt would go to a coordinator that can lead it */
    bool id_is_unused;  /* See U1. */
    hlc_ts commit_ts;
    node_id answered; /* the coordinator that gave the outcome */
    node_id culprit;
    struct abort_cause cause;
    char detail[DETAIL_BYTES_MAX + 1];
    bool unconfirmed; /* As in struct verdict, if the outcome has been judged. */
    bool never_seen;  /* The question itself aborted the transaction, which no node had seen. */
    uint32_t total_us;
    uint32_t quorum_us;
    struct participants participants; /* n = 0: times and results are not known */
    struct breakdown breakdown[PARTICIPANTS_MAX];
    struct blob *results[PARTICIPANTS_MAX]; /* owned, until taken */
};

void pursuit_init(struct pursuit *s, const struct pursuit_config *config);
void pursuit_step(struct pursuit *s, const struct call_event *e, struct call_effects *out);
/* When the next TICK is due; UINT64_MAX when done. */
uint64_t pursuit_deadline(const struct pursuit *s);
/* Drops the results. */
void pursuit_free(struct pursuit *s);

/* A part of the time left, for the node that is asked: its answer must still arrive in time. */
uint32_t time_for_node(uint64_t now_us, uint64_t deadline_us, uint32_t rtt_us);
/* The outside bytes of a refusal as text of at most DETAIL_BYTES_MAX bytes. */
void detail_text(const struct blob *detail, char out[DETAIL_BYTES_MAX + 1]);
/* A randomised back-off that grows with `attempt`, within 20..500 ms. */
uint64_t backoff_us(struct prng *prng, uint32_t attempt);

#endif
