/* What a coordinator remembers of one transaction, shared by the parts of the core:
 *
 *   core.c      the table of transactions, dispatch, timers, memory, the watermark
 *   leader.c    home of a transaction: PREPARE, votes, the decision at ballot 0
 *   suspects.c  participants that have just failed, and must vote before the others
 *   acceptor.c  votes and proposals accepted, promises
 *   receipts.c  the standbys of majority prefixes, and the votes that wait for them
 *   recovery.c  asking the home; a ballot of one's own
 *   settle.c    decided: DECIDE until every participant has settled, FINISHED
 *   answer.c    what clients and coordinators are told who ask for an outcome
 *   rows.c      the answer to a commit whose rows have not arrived yet
 *   forget.c    FORGET: the coordinators tell each other what is finished
 *   overdue.c   records that nobody has finished
 *   members.c   who the coordinators are
 *   names.c     what is told to the successor of a database participant
 *   operator.c  what is told to an operator; a rescue
 *
 * States (one function moves: txn_move):
 *
 *   KNOWN ------ COMMIT at home ------> COLLECTING -- quorum or an abort vote --> DECIDED
 *     |  \                                  |  \---- a higher ballot ---> WAITING    ^
 *     |   INQUIRE, OUTCOME, overdue         |deadline                       |        |
 *     |    \--> ASKING --home is silent--> PROMISING <------its turn--------/        |
 *     |           \--home leads--> KNOWN    |  ^ \--> BACKOFF (REJECTED, silence)    |
 *     |<--F+1 have forgotten it, below W----|--|                                     |
 *     |                                     v  |                                     |
 *     |                                  PROPOSING ------ F+1 ACCEPTED --------------|
 *     +---- DECIDE or FORGET from elsewhere (any state) -----------------------------+
 *   DECIDED -- all participants DECIDED, or FORGET --> FINISHED <-- old record -- KNOWN
 *   ONE_PHASE, ONE_ASKING: a transaction with one participant, which alone decides. */
#ifndef COORDINATOR_CORE_TXN_H
#define COORDINATOR_CORE_TXN_H

#include "lib/base/index.h"
#include "lib/protocol/admission/backlog.h"
#include "lib/protocol/inquest.h"
#include "lib/base/mutant.h"
#include "lib/protocol/past.h"
#include "lib/base/prng.h"
#include "lib/protocol/sm.h"
#include "lib/base/timers.h"
#include "coordinator/core/admission.h"
#include "coordinator/core/core.h"
#include "coordinator/core/health/health.h"
#include "coordinator/core/map/maps.h"
#include "coordinator/core/map/rollbacks.h"
#include "coordinator/core/names.h"
#include "coordinator/core/receipts.h"
#include "coordinator/core/record.h"

enum txn_state {
    TXN_KNOWN,
    TXN_COLLECTING,
    TXN_WAITING,
    TXN_ASKING,
    TXN_PROMISING,
    TXN_PROPOSING,
    TXN_BACKOFF,
    TXN_ONE_PHASE,
    TXN_ONE_ASKING,
    TXN_DECIDED,
    TXN_FINISHED,
};

/* One participant, as its leader sees it. */
struct lead_part {
    uint64_t asked_us; /* When its PREPARE was first sent. */
    struct blob *ops;
    uint32_t pin;
    bool refuses;       /* A queue has refused the transaction, and this part is to abort it. */
    struct vote vote;   /* as it came from the participant itself */
    uint64_t acceptors; /* who accepted this vote at ballot 0, a bit per coordinator */
    struct blob *results;
    struct breakdown breakdown;
};

struct lead {
    struct applicant *applicant;
    uint64_t conn; /* the client */
    uint64_t received_us;
    uint64_t deadline_us;
    uint64_t last_vote_us;
    uint64_t withheld; /* A bit for each participant whose PREPARE waits for the suspects. */
    uint64_t ignored;  /* A bit for each participant whose vote came while a map was awaited. */
    uint64_t priority_ms;
    uint64_t placement_hash;
    struct client_name client;
    hlc_ts ts;
    struct blob *detail; /* of the abort vote */
    struct abort_cause cause;
    node_id culprit;
    assent_status gave_up;   /* why the leader gave up before the deadline, or ASSENT_OK */
    bool lacks_map;          /* The client has placed the operations by a newer map. */
    struct msg *commit;      /* The client's message if the transaction has standbys, or NULL. */
    struct lead_part part[]; /* one per participant */
};

struct recovery {
    struct ballot ballot;
    uint64_t promised, forgotten, accepted; /* masks of coordinators */
    uint64_t asked, not_leading;            /* masks, while ASKING */
    bool in_doubt;                          /* a participant asked; since this ballot, if any */
    bool unasked;                           /* nobody did: recovery_wonder */
    uint32_t tries;
    uint32_t doublings;       /* How often late answers have doubled the timeouts. */
    uint32_t round_timed_out; /* The first round that has timed out since then, or 0. */
    bool whole_abort;
    struct ballot whole_ballot;
    bool any_vote;
    struct accepted best[PARTICIPANTS_MAX];
};

/* Someone who waits for the outcome. */
struct waiter {
    TAILQ_ENTRY(waiter) link;
    struct addr to;
    struct txn *txn;
    struct timer timer;
};

struct txn {
    TAILQ_ENTRY(txn) all_link;
    int state;
    struct tx_head head;
    struct participants participants; /* n = 0: not known */
    /* acceptor: mirrors the records emitted */
    struct ballot promised;
    bool whole_abort;
    struct ballot whole_ballot;
    struct accepted *accepted; /* one per participant, or NULL */
    struct blob *manifest;     /* Those of its votes until FINISHED is durable, or NULL. */
    LIST_ENTRY(txn) names_link;
    bool has_record;
    uint32_t storing;          /* records emitted and not durable yet */
    bool listed;               /* a map has decided it, which is as good as a record */
    bool others_forgot;        /* F+1 acceptors have forgotten it, so nothing can decide it. */
    bool stays_open;           /* a map has closed it, and left it to the commit protocol */
    struct receipts *receipts; /* of standbys, with the votes that wait for them; or NULL */
    node_id standby_asks;      /* the last standby that inquired, or 0 */
    /* decided */
    struct outcome outcome;
    bool decider;       /* repeats DECIDE until DECIDED */
    uint64_t settled;   /* mask of participants */
    uint64_t audited;   /* The owners have audited the parts of these replaced participants. */
    uint64_t took_part; /* mask of coordinators that may hold a record */
    uint32_t repeats;
    uint64_t overdue_us; /* not finished by then: overdue.c */
    uint32_t overdue_n;
    bool closed; /* FINISHED, as every participant has settled: the others may forget it too */
    uint64_t finished_us;
    TAILQ_ENTRY(txn) link; /* coordinator.open, or finished */
    /* roles */
    struct lead *lead;
    struct recovery *recovery;
    uint32_t round_seen; /* greatest round of any ballot seen */
    struct timer timer;
    uint32_t waiters_n;
    TAILQ_HEAD(, waiter) waiters;
};

enum core_timer {
    TIMER_TXN = 1,
    TIMER_WAITER,
    TIMER_SECOND,
    TIMER_FORGET,
    TIMER_MAP,
    TIMER_ROWS,
    TIMER_APPLICANT,
    TIMER_HOT_KEY
};

struct coordinator {
    struct coordinator_config config;
    int f;
    int self_index;
    uint64_t now_us;         /* of the event in progress */
    uint64_t wall_ms;        /* likewise, as far as the other coordinators bear it out */
    struct effects *effects; /* of the event in progress */
    struct prng prng;
    TAILQ_HEAD(, txn) txns;
    struct index by_txid;
    struct txid_hash_key txns_key;
    struct past past;
    struct timers timers;
    struct timer second, forget_timer;
    TAILQ_HEAD(, txn) open;                  /* not finished */
    TAILQ_HEAD(finished_list, txn) finished; /* oldest first */
    /* Below: this start may have led them and dropped them from memory. */
    uint64_t evicted_floor_ms;
    /* Below: this start may have led them, and the participant has restarted since. */
    uint64_t restarted_floor_ms[NODES_MAX + 1];
    uint64_t led_floor_ms;               /* above all txids that this start has led */
    uint32_t incarnation[NODES_MAX + 1]; /* of nodes that were ever connected */
    uint32_t up[NODES_MAX + 1];          /* incarnation of connected nodes, 0: not connected */
    uint64_t down_us[COORDINATORS_MAX];  /* when it was lost; 0: it never was connected */
    bool silent[COORDINATORS_MAX];       /* connected, but not heard for PEER_AWAY_MS */
    bool is_participant[NODES_MAX + 1];
    struct suspect {
        bool is_suspected;
        uint64_t until_us; /* No earlier vote ends the suspicion. */
    } suspect[NODES_MAX + 1];
    struct clocks clocks;
    struct maps maps;
    struct health health;
    struct rollbacks rollbacks;
    struct inquests inquests;
    struct held_answer *held_answers;
    struct names names;
    struct admission admission;
    struct forget_entry forget[FORGET_MAX];
    uint16_t forget_n;
    uint32_t leading;
    uint32_t open_n;
    uint32_t round_removed; /* greatest of what left memory and may come back: no ballot twice */
    bool stopping;
    bool seated; /* It has not been replaced, and knows its place if it replaces another one. */
    bool member; /* It takes part: it is seated, and not in quarantine. */
    struct coordinator_stats stats;
};

/* How many acceptors decide: F+1 of 2F+1. */
static inline int quorum(const struct coordinator *c)
{
    return c->f + 1;
}

/* members.c */
/* How many acceptors who were there when the transaction began must say the same of it before that
 * is more than their own word. */
int quorum_of(const struct coordinator *c, const struct txn *t);
/* Whether the transaction began before the map, which was made at made_ms. */
bool members_older(const struct coordinator *c, const struct txn *t, uint32_t map,
                   uint64_t made_ms);
/* Whether the coordinator was added or replaced after the transaction began. */
bool members_joined_later(const struct coordinator *c, const struct txn *t, node_id node);
/* For one that is no coordinator, or does not know yet that it is: whether it takes the message. */
bool members_listen(struct coordinator *c, const struct event *e);
/* A map has brought other coordinators, or none that is this one: what was under way with the ones
 * before ends. */
void members_changed(struct coordinator *c);

static inline uint32_t elapsed_us(uint64_t from_us, uint64_t to_us)
{
    return to_us <= from_us               ? 0
           : to_us - from_us > UINT32_MAX ? UINT32_MAX
                                          : (uint32_t)(to_us - from_us);
}

/* core.c */
/* Handles a message as if it had just arrived. */
void coordinator_receive(struct coordinator *c, const struct event *e);
void txn_move(struct txn *t, enum txn_state to);
struct txn *txn_find(struct coordinator *c, const struct txid *txid);
/* The transaction of a message: t, or a new one if it is not known here (t is NULL) and the message
 * may make it known. Else NULL, and who asked has an answer. */
struct txn *txn_asked(struct coordinator *c, const struct event *e, struct txn *t);
struct txn *txn_add(struct coordinator *c, const struct tx_head *head);
void txn_remove(struct coordinator *c, struct txn *t);
/* Forgets a transaction that was only asked about, and that nobody asks about any more. */
void txn_drop_if_empty(struct coordinator *c, struct txn *t);
/* Moves to FINISHED: nothing is under way any more. */
void txn_finish(struct coordinator *c, struct txn *t);
/* Learns the participants, if they were not known; false if they differ from those known. */
bool txn_participants(struct txn *t, const struct participants *p);
/* Sets the transaction's timer to `in_us` from now, plus the time that the backlog may take. */
void txn_timer(struct coordinator *c, struct txn *t, uint64_t in_us);
/* Index of a coordinator, or -1. */
int coordinator_index(const struct coordinator *c, node_id node);
bool below_watermark(const struct coordinator *c, const struct txid *txid);
/* Whether only the disk may know a transaction that is not in memory. */
bool coordinator_may_have_finished(const struct coordinator *c, const struct txid *txid);
/* Whether another coordinator may have forgotten it: its watermark may be ahead of this one's. */
bool below_others_watermark(const struct coordinator *c, const struct txid *txid);
void coordinator_send(struct coordinator *c, node_id to, struct msg *m);
/* To every coordinator but this one. */
void coordinator_broadcast(struct coordinator *c, struct msg *m);
/* A random time in [us, 2 us). */
uint64_t coordinator_jitter(struct coordinator *c, uint64_t us);

/* leader.c */
/* t: NULL if it is not known here. */
void leader_commit(struct coordinator *c, const struct event *e, struct txn *t);
void leader_vote(struct coordinator *c, struct txn *t, int i, const struct msg *m);
void leader_accepted(struct coordinator *c, struct txn *t, const struct msg *m, int acceptor);
void leader_own_accept_stored(struct coordinator *c, struct txn *t);
void leader_higher_ballot(struct coordinator *c, struct txn *t, struct ballot promised);
/* Before anything is sent to a node that has connected. */
void leader_meets(struct coordinator *c, node_id node, uint32_t incarnation);
void leader_peer_up(struct coordinator *c, struct txn *t, node_id node);
/* A map has been adopted that leaves the transaction to its leader. */
void leader_thaw(struct coordinator *c, struct txn *t);
/* The acceptances are overdue, or the deadline has come. */
void leader_timer(struct coordinator *c, struct txn *t);
/* Gives up leading: the client was answered, or another coordinator decides. NULL lead is fine. */
void lead_free(struct coordinator *c, struct txn *t);

/* suspects.c */
/* Returns a bit for each participant that must wait for the votes of the others. */
uint64_t suspects_withheld(const struct coordinator *c, const struct participants *participants);
void suspects_hear(struct coordinator *c, node_id node, const struct vote *vote, uint64_t took_us);
bool suspects_have_prepared(const struct txn *t);

/* acceptor.c */
void acceptor_vote(struct coordinator *c, const struct event *e, struct txn *t);
/* Emits the acceptance of these ballot-0 votes (VOTE_NONE: none) in one record. */
struct effect *acceptor_accept0(struct coordinator *c, struct txn *t, const struct vote *votes);
void acceptor_promise_ask(struct coordinator *c, struct txn *t, struct ballot b, node_id from);
void acceptor_propose(struct coordinator *c, struct txn *t, const struct msg *m, node_id from);
/* Another coordinator with this one's id, which was lost, may have had a part in the transaction:
 * this one must be silent about it, as that one is, and not say that it knows nothing. */
bool acceptor_is_blind(const struct coordinator *c, const struct txn *t);
/* Below W, and without a record: this acceptor has no part in the transaction any more. */
bool acceptor_forgotten(const struct coordinator *c, const struct txn *t);
void acceptor_fill_promise(const struct txn *t, struct msg *promise);

/* recovery.c */
/* A participant in doubt, or a client, asks for an outcome that is not known here. */
void recovery_asked(struct coordinator *c, struct txn *t, bool in_doubt);
/* A question of this acceptor's own: what has become of a transaction whose record it has kept for
 * long? False if there is nobody to ask. */
bool recovery_wonder(struct coordinator *c, struct txn *t);
void recovery_home_answer(struct coordinator *c, struct txn *t, const struct msg *m, node_id from);
void recovery_start(struct coordinator *c, struct txn *t);
/* The same after a second or two, unless something is under way already. */
void recovery_soon(struct coordinator *c, struct txn *t);
/* Whether a recovery has too few promises so far, and the participants are known. */
bool recovery_lacks_quorum(const struct txn *t);
/* Ends the recovery without a decision. Clients that wait are told EXPIRED. */
void recovery_give_up(struct coordinator *c, struct txn *t);
void recovery_promise(struct coordinator *c, struct txn *t, const struct msg *m, node_id from);
void recovery_own_promise_stored(struct coordinator *c, struct txn *t, struct ballot b);
void recovery_accepted(struct coordinator *c, struct txn *t, struct ballot b, int acceptor);
void recovery_rejected(struct coordinator *c, struct txn *t, const struct msg *m);
void recovery_timer(struct coordinator *c, struct txn *t);

/* settle.c */
/* The outcome is known. decider: this node decided, and makes sure that everyone settles. */
void txn_decided(struct coordinator *c, struct txn *t, struct outcome outcome, bool decider);
void send_decide(struct coordinator *c, struct txn *t, node_id to);
/* "Abort it if you are in doubt": no outcome, but it cannot have committed then. */
void send_abort_if_in_doubt(struct coordinator *c, const struct txn *t, node_id to);
/* Sends DECIDE again to who has not settled: to all, or to one participant that came back. */
void settle_repeat(struct coordinator *c, struct txn *t, node_id only);
void settle_decided(struct coordinator *c, struct txn *t, node_id participant);
/* Of one that is decided: participants that the cluster has no more need nothing. True: that
 * finishes it. */
bool settle_gone(struct coordinator *c, struct txn *t);
void settle_finish(struct coordinator *c, struct txn *t);
/* Below W: forgets a record, although its outcome may never have been learnt here. */
void settle_finish_old(struct coordinator *c, struct txn *t);

/* rows.c: the first sends a leader's RESULT now or soon, and takes over its reference. */
void rows_answer(struct coordinator *c, struct addr client, struct msg *result);
bool rows_are_awaited(const struct coordinator *c, const struct txid *txid, struct addr client);
void rows_take_vote(struct coordinator *c, const struct event *e);
void rows_release(struct coordinator *c, struct held_answer *held);
void rows_forget(struct coordinator *c);

/* unconfirmed.c */
/* Sends the list of unconfirmed parts to the owners that have yet to audit it, once a second. */
void unconfirmed_tell(struct coordinator *c);
/* Takes an owner's request for the list, or its acknowledgement. */
void unconfirmed_hear(struct coordinator *c, const struct event *e);
/* Returns the mask of the participants whose parts must not count as settled yet (N7). */
uint64_t unconfirmed_awaited(const struct coordinator *c, const struct txn *t);
/* Returns whether the record has to stay although another coordinator has finished it (N7). */
bool unconfirmed_keeps(const struct coordinator *c, const struct txn *t, node_id finisher);

/* applied.c */
void applied_pass_on(struct coordinator *c, const struct event *e);

/* answer.c */
/* A question about a transaction of which nothing is known here, and which is not to be remembered
 * for it; other messages get no answer. */
void answer_unknown(struct coordinator *c, const struct event *e);
/* A question for the outcome: answers at once if it can, else remembers who asked. */
void answer_outcome(struct coordinator *c, struct txn *t, struct addr to, uint32_t wait_ms);
/* The client whose COMMIT is led here, and all who wait, get the outcome. */
void answer_decided(struct coordinator *c, struct txn *t);
/* The same are told to ask another coordinator. */
void answer_elsewhere(struct coordinator *c, struct txn *t);
/* The same are told that nobody knows it any more. */
void answer_expired(struct coordinator *c, struct txn *t);
/* One has waited for long enough. */
void answer_pending(struct coordinator *c, struct waiter *w);
/* Forgets who waits. */
void answer_nobody(struct coordinator *c, struct txn *t);

/* forget.c */
/* Every participant has settled: the other coordinators are told soon, in a batch. */
void forget_later(struct coordinator *c, const struct txn *t);
void forget_flush(struct coordinator *c);
/* Tells one coordinator that it may forget this transaction; false if that is not known here. */
bool forget_tell(struct coordinator *c, const struct txn *t, node_id to);
/* A coordinator was not connected, and has missed what was finished meanwhile. What is too much, or
 * has left memory, it will ask about. */
void forget_peer_up(struct coordinator *c, node_id node);
void forget_message(struct coordinator *c, const struct msg *m, node_id from);

/* overdue.c */
/* Sets when to look whether it is finished, if nobody says so before. */
void overdue_later(struct coordinator *c, struct txn *t);
/* A coordinator came back: it may know, or be the last one that had to be asked. */
void overdue_soon(struct coordinator *c, struct txn *t);
/* Once a second: records above W whose time has come. */
void overdue_look(struct coordinator *c);
/* Once a second: records below W. */
void overdue_ask_participants(struct coordinator *c);
/* Sends SETTLE_ASK. False: it is away, and must not use up a batch. */
bool overdue_ask_settled(struct coordinator *c, const struct txid *txid, node_id participant);
void overdue_settled(struct coordinator *c, const struct msg *m, node_id from);

/* operator.c */
void operator_ask(struct coordinator *c, const struct event *e);
/* What the disk had of it is in memory. */
void operator_loaded(struct coordinator *c, const struct txid *txid);
void operator_rescue(struct coordinator *c, const struct event *e);

#endif
