/* The records that nodes keep about transactions, and the ACTIVITY query that fetches them
 * (docs/internals/recorder.md). All numbers of enumerations are part of the wire format. */
#ifndef LIB_PROTOCOL_ACTIVITY_ACTIVITY_H
#define LIB_PROTOCOL_ACTIVITY_ACTIVITY_H

#include "lib/protocol/activity/context.h"

#define BLOCKER_KEY_BYTES     96u
#define BLOCKER_SESSION_BYTES 160u

/* The things that a transaction can wait for at one node, in their usual order. */
enum stage {
    STAGE_QUEUE,
    STAGE_TAKEOVER,
    STAGE_LOCK,
    STAGE_CONNECTION,
    STAGE_WORK, /* A database runs its statements, or a service its prepare call. */
    STAGE_ROW_LOCK,
    STAGE_VOTES,
    STAGE_STANDBYS,
    STAGE_DISK,
    STAGE_ACCEPTORS,
    STAGE_RECOVERY,
    STAGE_DECISION,
    STAGE_COMMIT, /* A database or service carries out the decision. */
    STAGES,
    STAGE_OVER = STAGES
};

enum blocker_kind { BLOCKER_NONE, BLOCKER_HIDDEN, BLOCKER_KEY, BLOCKER_GUARD, BLOCKER_ROW };

/* The other party of a lock conflict. Fields that are not known are zero. */
struct blocker {
    enum blocker_kind kind;
    bool cut; /* The key is longer than BLOCKER_KEY_BYTES. */
    uint8_t key_len, key[BLOCKER_KEY_BYTES];
    struct txid txid; /* For a key, zeros mean a strong read. */
    uint32_t age_ms;  /* In an answer, it includes the wait. */
    struct client_name client;
    char label[LABEL_BYTES_MAX + 1];
    char session[BLOCKER_SESSION_BYTES + 1];
};

/* One participant as the leader saw it. The first two times count from the arrival of COMMIT. */
struct vote_times {
    node_id node;
    bool asked, voted;
    uint32_t asked_us, voted_us, lock_us, work_us;
};

enum activity_role { ACTIVITY_LEADER, ACTIVITY_PARTICIPANT, ACTIVITY_ACCEPTOR, ACTIVITY_RECOVERER };

/* One node's record of one transaction. */
struct activity {
    struct txid txid;
    enum activity_role role;
    enum stage stage;
    assent_status status; /* It is ASSENT_PENDING until the node knows the outcome. */
    node_id home, culprit;
    node_id peer; /* A leader's last acceptor, or the sender of a participant's decision. */
    bool sampled; /* The database has revealed whether the statements waited for a lock. */
    uint8_t votes;
    struct client_name client;
    uint32_t spent_us[STAGES];
    struct txn_context context;
    struct blocker blocker;
    struct vote_times vote[PARTICIPANTS_MAX];
};

struct contended_key {
    struct blocker last;
    uint32_t conflicts, aborts;
    uint64_t wait_us;
};

struct vote_totals {
    node_id node;
    uint32_t votes, max_us;
    uint64_t sum_us;
};

enum activity_topic { ACTIVITY_BY_TXID, ACTIVITY_BY_ID, ACTIVITY_TOP };

struct activity_query {
    enum activity_topic topic;
    struct txid txid;
    uint64_t id_hash;
};

enum activity_item_kind { ITEM_TRANSACTION, ITEM_KEY, ITEM_VOTES };

/* An answer is a sequence of these. */
struct activity_item {
    enum activity_item_kind kind;
    union {
        struct activity transaction;
        struct contended_key key;
        struct vote_totals votes;
    };
};

/* Returns a constant name such as "row_lock". `service` selects the name of STAGE_WORK. */
const char *stage_name(enum stage stage, bool service);
/* Returns the microseconds spent in all stages before `end`. */
uint64_t activity_before_us(const struct activity *a, enum stage end);
/* Returns the participant whose vote the leader awaited longest, or NULL. It points into `a`. */
const struct vote_times *activity_last_vote(const struct activity *a);

/* Appends the thing that is locked, such as "key 'a'". The text is safe to display. */
void blocker_write_subject(struct writer *text, const struct blocker *b);
/* Appends the other party, such as "transaction TXID (client app, 20 ms old)", likewise. */
void blocker_write_holder(struct writer *text, const struct blocker *b);

/* The caller owns the result. */
struct blob *activity_query_encode(const struct activity_query *q);
/* Returns false if the body is malformed. */
bool activity_query_decode(struct bytes body, struct activity_query *out);
void activity_item_write(struct writer *w, const struct activity_item *item);
/* Returns false at the end of the answer, or after setting r->bad. */
bool activity_item_read(struct reader *r, struct activity_item *out);

#endif
