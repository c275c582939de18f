/* The message catalogue: one struct per message of docs/internals/commit-protocol.md, "Messages".
 *
 * A message is reference counted and belongs to one thread at a time. Bytes in it are blobs, so a
 * message shares its large parts. lib/wire/codec turns messages into frames and back; a decoded
 * message has passed every bound of lib/base/limits.h, and participants_valid() where it carries
 * them. */
#ifndef LIB_PROTOCOL_MSG_H
#define LIB_PROTOCOL_MSG_H

#include "lib/protocol/ops.h"
#include "lib/protocol/protocol.h"

/* X(NAME, number, may be sent by roles, may be received by roles) */
/* clang-format off */
#define MSG_MAP(X)                                                                                 \
    X(COMMIT,       1, ROLE_CLIENT,                    ROLE_COORDINATOR)                           \
    X(PREPARE,      2, ROLE_COORDINATOR,               ROLE_PARTICIPANT)                           \
    X(VOTE,         3, ROLE_PARTICIPANT,               ROLE_COORDINATOR)                           \
    X(ACCEPTED,     4, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(REJECTED,     5, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(DECIDE,       6, ROLE_COORDINATOR,               ROLE_PARTICIPANT | ROLE_COORDINATOR)        \
    X(DECIDED,      7, ROLE_PARTICIPANT,               ROLE_COORDINATOR)                           \
    X(INQUIRE,      8, ROLE_PARTICIPANT,               ROLE_COORDINATOR)                           \
    X(PROMISE_ASK,  9, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(PROMISE,     10, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(PROPOSE,     11, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(OUTCOME,     12, ROLE_CLIENT | ROLE_COORDINATOR, ROLE_COORDINATOR | ROLE_PARTICIPANT)        \
    X(RESULT,      13, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_CLIENT | ROLE_COORDINATOR)        \
    X(FORGET,      14, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(SETTLE_ASK,  15, ROLE_COORDINATOR,               ROLE_PARTICIPANT)                           \
    X(SETTLED,     16, ROLE_PARTICIPANT,               ROLE_COORDINATOR)                           \
    X(EXPIRED,     17, ROLE_PARTICIPANT,               ROLE_COORDINATOR)                           \
    X(READ,        18, ROLE_CLIENT,                    ROLE_PARTICIPANT)                           \
    X(READ_RESULT, 19, ROLE_PARTICIPANT,               ROLE_CLIENT)                                \
    X(STATUS,      20, ROLE_CLIENT,                    ROLE_COORDINATOR | ROLE_PARTICIPANT)        \
    X(STATUS_RESULT, 21, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_CLIENT)                         \
    X(PING,        22, ROLE_COORDINATOR | ROLE_PARTICIPANT | ROLE_CLIENT,                          \
                       ROLE_COORDINATOR | ROLE_PARTICIPANT | ROLE_CLIENT)                          \
    X(PONG,        23, ROLE_COORDINATOR | ROLE_PARTICIPANT | ROLE_CLIENT,                          \
                       ROLE_COORDINATOR | ROLE_PARTICIPANT | ROLE_CLIENT)                          \
    X(WATCH,       24, ROLE_CLIENT,                    ROLE_PARTICIPANT)                           \
    X(WATCH_RESULT, 25, ROLE_PARTICIPANT,              ROLE_CLIENT)                                \
    X(MAP_ASK,     26, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(MAP_PROMISE, 27, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(MAP_PROPOSE, 28, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(MAP_ACCEPTED, 29, ROLE_COORDINATOR,              ROLE_COORDINATOR)                           \
    X(MAP_CHOSEN,  30, ROLE_COORDINATOR,                                                           \
                       ROLE_COORDINATOR | ROLE_PARTICIPANT | ROLE_CLIENT)                          \
    X(MAP_GET,     31, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(LEASE_ASK,   32, ROLE_PARTICIPANT,               ROLE_COORDINATOR)                           \
    X(LEASE,       33, ROLE_COORDINATOR,               ROLE_PARTICIPANT)                           \
    X(FILL_ASK,    34, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(FILL,        35, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(MAP_ORDER,   36, ROLE_CLIENT,                    ROLE_COORDINATOR)                           \
    X(MAP_ORDERED, 37, ROLE_COORDINATOR,               ROLE_CLIENT)                                \
    X(FEED,        38, ROLE_CLIENT,                    ROLE_PARTICIPANT)                           \
    X(FOLLOWED,    39, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(MERGE_ASK,   40, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(MERGED,      41, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(FEED_OLD,    42, ROLE_CLIENT,                    ROLE_PARTICIPANT)                           \
    X(FAILOVER,    43, ROLE_CLIENT,                    ROLE_COORDINATOR)                           \
    X(DOUBT_ASK,   44, ROLE_CLIENT,                    ROLE_COORDINATOR | ROLE_PARTICIPANT)        \
    X(DOUBTS,      45, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_CLIENT | ROLE_PARTICIPANT)        \
    X(FORCE,       46, ROLE_CLIENT,                    ROLE_PARTICIPANT)                           \
    X(RESCUE,      47, ROLE_CLIENT,                    ROLE_COORDINATOR | ROLE_PARTICIPANT)        \
    X(ROLL_CALL,   48, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(ROLL_HERE,   49, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(ROLL,        50, ROLE_PARTICIPANT,               ROLE_COORDINATOR)                           \
    X(ROLL_LEASES, 51, ROLE_COORDINATOR,               ROLE_PARTICIPANT)                           \
    X(MAP_DELTA,   52, ROLE_COORDINATOR,               ROLE_PARTICIPANT)                           \
    X(BASE_ASK,    53, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(BASE,        54, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(FOLLOW_ASK,  55, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(HEALTH,      56, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_COORDINATOR | ROLE_PARTICIPANT)   \
    X(DETOUR,      57, ROLE_COORDINATOR,               ROLE_CLIENT)                                \
    X(VOTE_ASK,    58, ROLE_COORDINATOR,               ROLE_PARTICIPANT)                           \
    X(KEEP,        59, ROLE_COORDINATOR,               ROLE_PARTICIPANT)                           \
    X(RECEIPT,     60, ROLE_PARTICIPANT,               ROLE_COORDINATOR)                           \
    X(STANDING,    61, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(COLLECT,     62, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(COLLECTED,   63, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(SECURE,      64, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(SECURED,     65, ROLE_PARTICIPANT,               ROLE_PARTICIPANT)                           \
    X(MARK,        66, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_COORDINATOR | ROLE_PARTICIPANT)   \
    X(ROLLED_BACK, 67, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_COORDINATOR)                      \
    X(READMIT,     68, ROLE_COORDINATOR,               ROLE_COORDINATOR)                           \
    X(ACCEPT_LOSS, 69, ROLE_CLIENT,                    ROLE_COORDINATOR | ROLE_PARTICIPANT)        \
    X(CONTEXT,     70, ROLE_CLIENT | ROLE_COORDINATOR, ROLE_COORDINATOR | ROLE_PARTICIPANT)        \
    X(ACTIVITY,    71, ROLE_CLIENT,                    ROLE_COORDINATOR | ROLE_PARTICIPANT)        \
    X(NAME_ASK,    72, ROLE_CLIENT | ROLE_PARTICIPANT, ROLE_COORDINATOR)                           \
    X(CANDIDATE,   73, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_COORDINATOR | ROLE_PARTICIPANT)   \
    X(NAME_BOUND,  74, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_COORDINATOR | ROLE_PARTICIPANT)   \
    X(RELAY,       75, ROLE_COORDINATOR | ROLE_PARTICIPANT | ROLE_CLIENT,                          \
                       ROLE_COORDINATOR | ROLE_PARTICIPANT | ROLE_CLIENT)                          \
    X(APPLIED,     76, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_COORDINATOR | ROLE_PARTICIPANT)   \
    X(UNCONFIRMED, 77, ROLE_COORDINATOR | ROLE_PARTICIPANT, ROLE_COORDINATOR | ROLE_PARTICIPANT)
/* clang-format on */

enum msg_type {
#define MSG_ENUM(name, number, from, to) MSG_##name = (number),
    MSG_MAP(MSG_ENUM)
#undef MSG_ENUM
};

/* client -> leader. The home in the head is this leader, in the incarnation of its handshake. */
struct msg_commit {
    uint64_t priority_ms;    /* Unix ms of the first attempt: smaller is older */
    uint32_t timeout_ms;     /* from arrival at the leader */
    hlc_ts ts;               /* the client's clock */
    uint64_t placement_hash; /* of the client's placement view */
    struct participants participants;
    struct blob *ops[PARTICIPANTS_MAX]; /* encoded operations (ops_codec.h), one per participant */
    /* The following are empty unless the transaction writes a majority prefix. */
    struct participants standbys;
    struct blob *writes[PARTICIPANTS_MAX]; /* one per standby */
    struct blob *needs;                    /* as the primaries will state them (majority.h) */
};

/* leader -> participant */
struct msg_prepare {
    struct participants participants;
    uint64_t priority_ms;
    struct client_name client;
    hlc_ts ts; /* as in COMMIT */
    uint32_t time_left_ms;
    uint64_t placement_hash;
    uint32_t pin;      /* the participant's incarnation when the leader first sent this */
    bool refuse;       /* The leader is overloaded: vote to abort before taking any lock. */
    bool one_phase;    /* the only participant decides and applies at once */
    bool has_standbys; /* The leader sends KEEP to standbys. */
    struct blob *ops;
};

/* participant -> acceptors, ballot 0. To the leader also detail, results and the times. */
struct msg_vote {
    struct participants participants;
    struct vote vote;
    bool one_phase;        /* not a vote but the outcome: prepared = applied at prepare_ts */
    struct blob *detail;   /* a sentence for people about an abort, or NULL */
    struct blob *results;  /* encoded read results (lib/wire/ops_codec), or NULL */
    uint32_t lock_wait_us; /* PREPARE's arrival to locks held */
    uint32_t sync_us;      /* locks held to record durable */
    struct blob *needs;    /* the receipts that must precede its acceptance (majority.h), or NULL */
    struct abort_cause cause;
};

/* leader -> standby: store these writes, and send RECEIPT to all coordinators. */
struct msg_keep {
    struct participants participants;
    struct client_name client;
    struct blob *writes;
};

/* STANDING, COLLECT, COLLECTED, SECURE and SECURED, between the replicas of a majority prefix.
 * MARK, ROLLED_BACK, READMIT, CONTEXT and CANDIDATE have the same form. */
struct msg_members {
    struct blob *body; /* majority.h */
};

/* One participant's vote as an acceptor accepted it. */
struct accepted {
    struct ballot ballot;
    struct vote vote; /* VOTE_NONE: nothing accepted for this participant */
};

/* acceptor -> proposer. At ballot 0 only the votes newly durable are set. */
struct msg_accepted {
    struct ballot ballot;
    bool whole_abort;                 /* the proposal "the whole transaction aborted" */
    struct participants participants; /* none for whole_abort without known participants */
    struct vote votes[PARTICIPANTS_MAX];
};

struct msg_rejected {
    struct ballot ballot;   /* the ballot that came too late */
    struct ballot promised; /* the higher one */
};

/* whoever decided -> participants, coordinators that took part; or, to participants only, no
 * outcome but outcome_expired() */
struct msg_decide {
    struct outcome outcome;
    struct participants participants;
};

/* participant -> sender of DECIDE */
struct msg_decided {
    enum outcome_kind outcome;
};

struct msg_inquire {
    struct participants participants;
};

struct msg_promise_ask {
    struct ballot ballot;
};

struct msg_promise {
    struct ballot ballot;
    struct outcome outcome; /* OUTCOME_NONE unless known here */
    bool forgotten;         /* no promise: nothing is known here, for good */
    bool whole_abort;       /* "the whole transaction aborted" was accepted, at whole_ballot */
    struct ballot whole_ballot;
    struct participants participants; /* n = 0: no vote known here */
    struct accepted accepted[PARTICIPANTS_MAX];
};

struct msg_propose {
    struct ballot ballot;
    bool whole_abort; /* then there may be no participants */
    struct participants participants;
    struct vote votes[PARTICIPANTS_MAX];
};

/* client -> any coordinator; coordinator -> home ("do you lead it?"), or -> the only participant of
 * a one-participant transaction. In a client's question the home may be unknown: node 0. */
struct msg_outcome {
    uint32_t wait_ms; /* answer PENDING only after so long */
};

/* How long a part of a commit took, in microseconds, as the leader saw it. */
struct breakdown {
    uint32_t network_us; /* PREPARE sent to VOTE received, less the two below */
    uint32_t lock_wait_us;
    uint32_t sync_us;
};

/* answer to COMMIT and OUTCOME. status: OK = committed at commit_ts; PENDING, EXPIRED, UNKNOWN;
 * anything else = aborted for that reason. From a coordinator asked by a coordinator: PENDING = "I
 * lead it", UNKNOWN = "I do not". */
struct msg_result {
    assent_status status;
    hlc_ts commit_ts;
    node_id culprit;                  /* the participant that refused, or 0 */
    struct blob *detail;              /* a sentence about the abort, or NULL */
    uint32_t total_us;                /* COMMIT received to answer */
    uint32_t quorum_us;               /* last vote received to decision durable */
    struct participants participants; /* n = 0 where times and results are not known */
    struct breakdown breakdown[PARTICIPANTS_MAX];
    struct blob *results[PARTICIPANTS_MAX];
    struct abort_cause cause;
};

struct forget_entry {
    struct txid txid;
    struct outcome outcome;
};

/* The head's txid is zero: FORGET, SETTLE_ASK and SETTLED are about many transactions. */
struct msg_forget {
    uint16_t n;
    struct forget_entry *entry;
};

struct msg_settle_ask {
    uint16_t n;
    struct txid *txid;
};

struct msg_settled {
    hlc_ts floor; /* of the participant */
    uint16_t n;   /* of those asked, the ones without prepared record and below the floor */
    struct txid *txid;
};

struct msg_expired {
    hlc_ts floor;
};

/* client -> participant: a read of keys and ranges (lib/wire/ops_codec, read operations only) */
struct msg_read {
    uint64_t request;
    uint32_t timeout_ms;
    hlc_ts ts;
    enum read_level level;
    hlc_ts at; /* SNAPSHOT: at which; SESSION: at or after which; else 0 */
    /* BOUNDED: how old it may be; SNAPSHOT: for how long it shall stay readable; else 0 */
    uint32_t stale_ms;
    struct blob *ops;
};

#define STALE_UNKNOWN UINT32_MAX

struct msg_read_result {
    uint64_t request;
    assent_status status;
    hlc_ts ts; /* at which it read; STRONG and EVENTUAL: the participant's clock after it */
    /* All that was committed so much earlier, by any client's answer, is in it. Not of SNAPSHOT. */
    uint32_t stale_us;
    struct blob *detail;
    struct blob *results;
};

/* How far the answers of one participant have come: its changes, in the order in which they were
 * applied there. It holds in one incarnation; incarnation 0: none. */
struct watch_cursor {
    uint32_t incarnation;
    uint64_t sequence;
};

/* client -> participant: wait until one of these keys was changed by a commit after `since` and
 * behind the cursor. FEED is the same, but is told every change, in the order of the commits, when
 * none can come before it any more; its cursor counts the changes that it has of the first
 * timestamp after `since`. FEED_OLD is told with each change what the key had before it, too. */
struct msg_watch {
    uint64_t request;
    uint32_t timeout_ms; /* answered by then, if only with a new position */
    hlc_ts ts;           /* the client's clock */
    hlc_ts since;        /* 0: only asks for the present position */
    struct watch_cursor cursor;
    struct blob *ops; /* read operations: the keys and ranges */
};

/* To FEED, too. */
struct msg_watch_result {
    uint64_t request;
    assent_status status;
    hlc_ts since; /* as it was asked for */
    /* The position: all that was committed up to there was told. Of a refusal: the clock. */
    hlc_ts ts;
    struct watch_cursor cursor;
    struct blob *detail;
    struct blob *results; /* the changed keys, newest values, or the changes; NULL: none */
};

/* What a client asks for, or reports, in addition to a node's usual status. */
struct status_options {
    bool figures;
    /* The client asks often. A coordinator does not send its map, and lists the nodes to which it
     * has no working connection. */
    bool links;
    bool inspection; /* The client does not poll, so the participant inspects an idle database. */
    struct overload
        refusal; /* A gateway's own queue has refused. Only `at` and `wait_ms` travel. */
};

#define STATUS_REQUEST_MAX ((UINT64_C(1) << 48) - 1)

struct msg_status {
    uint64_t request; /* It is at most STATUS_REQUEST_MAX. */
    struct status_options options;
    struct blob *outdated; /* It names a package that a gateway has refused, or is NULL. */
};

/* A node's own account of itself: text lines "name value", for `assent status`. */
struct msg_status_result {
    uint64_t request;
    struct blob *text;
};

/* Of MAP_ASK, MAP_PROMISE, MAP_PROPOSE and MAP_CHOSEN: encoded as lib/protocol/map.h says. */
struct msg_map {
    struct ballot ballot; /* MAP_PROPOSE */
    bool oldest;          /* MAP_CHOSEN: the maps before this one are not kept any more */
    struct blob *body;
};

struct msg_map_accepted {
    uint32_t number; /* of the map */
    struct ballot ballot;
};

/* coordinator -> coordinator: the maps from this number on, one after the other */
struct msg_map_get {
    uint32_t number;
};

/* participant -> every coordinator, all the time: it is there; it may answer for replicated keys */
struct msg_lease_ask {
    uint32_t map;     /* the newest that it has */
    uint64_t sent_us; /* its own clock, comes back in LEASE */
    hlc_ts ceiling;   /* up to which it wants to tell what it found */
    /* how far the copies are that it makes: u16 prefix, u8 copy_stage; of COPY_FOLLOWS also u64, up
     * to when it is complete. The primary of a majority prefix reports its state in the same form,
     * as majority.h describes. */
    struct blob *copies;
};

enum copy_stage { COPY_FAR = 0, COPY_NEAR = 1, COPY_WHOLE = 2, COPY_FOLLOWS = 3, COPY_DRAINED = 4 };
/* A participant adds this bit to the stage of all its prefixes if its disk was recently full. */
#define COPY_NO_ROOM 0x80u

struct msg_lease {
    uint32_t map; /* the coordinator's: a lease counts only with the same */
    uint64_t sent_us;
    uint32_t lease_us; /* from sent_us on; 0: none */
    hlc_ts ceiling;
};

/* Leases that are renewed through a caller (participant/core/replication/roll.c).
 *
 *   ROLL_CALL    what the coordinators in `nodes` have granted for the member's last ROLL_HERE
 *   ROLL_HERE    map, sent_us and ceiling as in LEASE_ASK; sent_us 0: it asks by itself
 *   ROLL         the same, by the caller's clock, for the members in `nodes`
 *   ROLL_LEASES  what is granted to the members in `nodes` */
struct msg_roll {
    struct msg_lease lease;
    struct participants nodes;
};

static inline bool msg_is_of_roll(enum msg_type type)
{
    return type >= MSG_ROLL_CALL && type <= MSG_ROLL_LEASES;
}

/* participant that copies -> one that is full: versions of a prefix's keys. A follower that is
 * being promoted sends it as FOLLOW_ASK, to get every version in its last part, too. */
struct msg_fill_ask {
    uint64_t request;
    uint32_t map;
    uint16_t placement; /* index of the prefix */
    bool last;          /* the last part: nothing is prepared without the asker any more */
    hlc_ts from;        /* later than that */
    hlc_ts to;          /* up to that; 0: as late as needs no waiting */
    struct blob *key;   /* from this key on; NULL: the first */
    uint32_t stored;    /* pieces of this request that are durable; 0: it begins */
};

/* FILL, and FOLLOWED to one that follows */
struct msg_fill {
    uint64_t request;
    uint32_t number; /* of the piece, from 1 on */
    assent_status status;
    hlc_ts to;
    uint32_t stale_us; /* FOLLOWED: `to` lacks nothing that was told before so long ago */
    struct blob *rows; /* participant/kv/replication/kv_fill.h */
};

/* client -> coordinator: the cluster shall be as this cluster file says */
struct msg_map_order {
    uint64_t request;
    uint32_t described; /* the map that brought the file which the client compared it with */
    uint32_t timeout_ms;
    struct blob *text; /* MAP_TEXT_MAX. NULL: nothing is ordered, and the history is asked for */
};

/* client -> coordinator: followers shall take over what is lost. Answered by MAP_ORDERED. */
struct msg_failover {
    uint64_t request;
    uint32_t map; /* by which the client was told what would be lost */
    uint32_t timeout_ms;
    hlc_ts cut;      /* all go back to then, as it was told; 0: what would be lost? */
    struct blob *to; /* who may take over: a u16 each */
    /* A u16 each, as in the map: those that shall be taken over, or of which it is asked. NULL,
     * where it is only asked: all. */
    struct blob *prefixes;
};

/* coordinator -> client. OK: `number` is in force; who holds what follows by itself. */
struct msg_map_ordered {
    uint64_t request;
    assent_status status;
    uint32_t number;
    struct blob *detail; /* a sentence for people, or NULL */
    /* where that was asked for, and there is one: lib/protocol/map_history.h; or
     * lib/protocol/failover.h */
    struct blob *history;
};

/* participant -> participant: what have you committed to the prefixes that both of us write? */
struct msg_merge_ask {
    uint64_t request;
    uint64_t after; /* all up to this number is durable here */
    node_id of;     /* not what you have committed, but what you have of this master; or 0 */
    hlc_ts heard;   /* all that any master has committed up to then is here */
};

struct msg_merged {
    uint64_t request;
    uint64_t upto;    /* of these there are no more up to this number */
    hlc_ts settled;   /* nor will there be any from up to this time; 0: not known */
    hlc_ts ts;        /* the sender's clock */
    struct blob *ops; /* MERGE operations, or NULL */
};

/* a new master -> a full one: what are the keys of this prefix? */
struct msg_base_ask {
    uint64_t request;
    uint32_t map;
    uint16_t placement;
    uint32_t keys;    /* at most so many, BASE_KEYS_MAX or fewer */
    struct blob *key; /* from this one on; NULL: from the first */
};

struct msg_base {
    uint64_t request;
    struct blob *piece; /* participant/core/record.h; NULL: ask another one, or later */
};

/* operator -> node. DOUBT_ASK and FORCE: as lib/protocol/doubt.h says; RESCUE: a map. */
struct msg_doubt_ask {
    uint64_t request;
    struct blob *body;
};

/* The answer to all three. */
struct msg_doubts {
    uint64_t request;
    assent_status status;
    struct blob *detail; /* a sentence about a refusal, or NULL */
    struct blob *body;   /* to DOUBT_ASK; else NULL */
};

/* Why a node cannot do its work. The numbers are part of the wire format. */
enum health_failure {
    HEALTH_WORKING = 0,
    HEALTH_STALLED = 1,    /* its log completes no writes */
    HEALTH_UNANSWERED = 2, /* the receiver's answers do not reach it */
};

/* A participant sends its delays and its failure to a coordinator, ahead of a LEASE_ASK. A
 * coordinator sends all but link_us and paused_us to other coordinators, and only `slow` to a
 * participant. */
struct msg_health {
    uint64_t sent_us;   /* on the sender's clock */
    uint64_t echo_us;   /* sent_us of the receiver's last HEALTH, or 0 */
    uint32_t held_us;   /* how long ago that message arrived */
    uint32_t link_us;   /* how much later than usual the receiver has answered */
    uint32_t paused_us; /* how long the sender's process has stood still */
    uint32_t disk_us;   /* how long the sender's log has taken to complete a write */
    enum health_failure failure;
    /* Nodes, as node_set_list() writes them. `unbacked` are the participants that share fewer than
     * F+1 acceptors with the sender. */
    struct blob *unheard, *slow, *unbacked;
};

/* coordinator -> client: send transactions to another coordinator for a while. */
struct msg_detour {
    node_id home; /* 0: any other coordinator */
    uint32_t valid_ms;
    /* Only transactions with one of these, as node_set_list() writes them. NULL: all transactions
     * that need acceptors. */
    struct blob *participants;
};

/* A READ or STATUS, or the answer to one, on its way through a coordinator (lib/wire/relay.h). */
struct msg_relay {
    node_id participant;       /* It is set between the client and the coordinator. */
    uint64_t route;            /* It is set between the coordinator and the participant. */
    struct client_name client; /* It is set from the coordinator to the participant. */
    struct blob *body;         /* The body of the enclosed message's frame. */
};

struct msg_ping {
    uint64_t token;   /* returned by PONG */
    uint64_t wall_ms; /* the sender's wall clock */
};

struct msg {
    uint32_t refs;
    enum msg_type type;
    struct tx_head head; /* zero for messages that are about no transaction */
    /* It can accompany the types of msg_takes_manifest(). */
    struct blob *manifest;
    union {
        struct msg_commit commit;
        struct msg_prepare prepare;
        struct msg_vote vote;
        struct msg_accepted accepted;
        struct msg_rejected rejected;
        struct msg_decide decide;
        struct msg_decided decided;
        struct msg_inquire inquire;
        struct msg_promise_ask promise_ask;
        struct msg_promise promise;
        struct msg_propose propose;
        struct msg_outcome outcome;
        struct msg_result result;
        struct msg_forget forget;
        struct msg_settle_ask settle_ask;
        struct msg_settled settled;
        struct msg_expired expired;
        struct msg_read read;
        struct msg_read_result read_result;
        struct msg_watch watch; /* FEED, FEED_OLD too */
        struct msg_watch_result watch_result;
        struct msg_status status;
        struct msg_status_result status_result;
        struct msg_map map; /* MAP_ASK, MAP_PROMISE, MAP_PROPOSE, MAP_DELTA too */
        struct msg_map_accepted map_accepted;
        struct msg_map_get map_get;
        struct msg_lease_ask lease_ask;
        struct msg_lease lease;
        struct msg_roll roll; /* ROLL_CALL, ROLL_HERE, ROLL_LEASES too */
        struct msg_fill_ask fill_ask;
        struct msg_fill fill; /* FOLLOWED too */
        struct msg_map_order map_order;
        struct msg_map_ordered map_ordered;
        struct msg_merge_ask merge_ask;
        struct msg_merged merged;
        struct msg_base_ask base_ask;
        struct msg_base base;
        struct msg_failover failover;
        struct msg_doubt_ask doubt_ask; /* FORCE, RESCUE, ACCEPT_LOSS, ACTIVITY, NAME_ASK too */
        struct msg_doubts doubts;
        struct msg_health health;
        struct msg_detour detour;
        struct msg_relay relay;
        struct msg_keep keep;
        struct msg_members members;
        struct msg_ping ping; /* PONG and NAME_BOUND too */
    };
};

/* A zeroed message with one reference; only the part of its own type is allocated. */
struct msg *msg_new(enum msg_type type, const struct tx_head *head);
/* The number of bytes that such a message has. */
size_t msg_size(enum msg_type type);
struct msg *msg_ref(struct msg *m);
/* Drops a reference and, with the last, the message and its blobs; NULL is fine. */
void msg_unref(struct msg *m);

/* "COMMIT", or "?". */
const char *msg_name(enum msg_type type);
bool msg_type_known(uint64_t number);
/* Whether a peer of role `from` may send this type to a node of role `to`. */
bool msg_allowed(enum msg_type type, enum role from, enum role to);
/* Whether the message is about one transaction, so that its head must be checked. */
bool msg_has_head(enum msg_type type);
/* Whether the message can report votes, and thus have a manifest (lib/protocol/sql/manifest.h). */
bool msg_takes_manifest(enum msg_type type);
/* Returns the lowest protocol whose nodes can read the message. Others close the connection. */
uint16_t msg_protocol(const struct msg *m);

#endif
