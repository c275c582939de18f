/* The nouns of the commit protocol (docs/internals/commit-protocol.md): nodes, ballots, votes,
 * outcomes. */
#ifndef LIB_PROTOCOL_PROTOCOL_H
#define LIB_PROTOCOL_PROTOCOL_H

#include <assent/status.h>

#include "lib/base/bytes.h"
#include "lib/protocol/causes/cause.h"
#include "lib/protocol/hlc.h"
#include "lib/base/limits.h"
#include "lib/protocol/txid.h"

/* 1..NODES_MAX; 0 is "no node", which is how a client appears. */
typedef uint16_t node_id;

enum role { ROLE_NONE = 0, ROLE_COORDINATOR = 1, ROLE_PARTICIPANT = 2, ROLE_CLIENT = 4 };

/* "coordinator", "participant", "client" or "?". */
const char *role_name(enum role role);

/* The protocol of this build, and the oldest one that it works with, which is that of the release
 * before it. Both numbers apply to the nodes, to libassent and to the gateway's HTTP API. */
#define PROTOCOL_VERSION     7
#define PROTOCOL_MIN         6
#define PROTOCOL_MIN_RELEASE "0.6.0"

/* What a build can do, as its hello says: a bit each, never given again. */
#define UNDERSTANDS_MAPS        (1u << 0) /* maps that bring a cluster file, and leases */
#define UNDERSTANDS_FEED        (1u << 1)
#define UNDERSTANDS_FOLLOWERS   (1u << 2) /* maps with replicas that follow */
#define UNDERSTANDS_MERGE       (1u << 3) /* prefixes with several masters */
#define UNDERSTANDS_FEED_OLD    (1u << 4)
#define UNDERSTANDS_DOUBTS      (1u << 5)  /* what is in doubt, forced outcomes, rescues */
#define UNDERSTANDS_ROLLS       (1u << 6)  /* leases that are renewed through a caller */
#define UNDERSTANDS_DELTAS      (1u << 7)  /* a map as its difference from the one before */
#define UNDERSTANDS_NEW_MASTERS (1u << 8)  /* masters that are added while the cluster works */
#define UNDERSTANDS_FOLLOW_ASK  (1u << 9)  /* a last part with every version */
#define UNDERSTANDS_HEALTH      (1u << 10) /* HEALTH, DETOUR, VOTE_ASK and evictions */
#define UNDERSTANDS_MAJORITY    (1u << 11) /* prefixes with `writes: majority` */
#define UNDERSTANDS_MARKS       (1u << 12) /* the detection and repair of restored disks */
#define UNDERSTANDS_GROUPS      (1u << 13) /* combined transactions, and the setting `combine` */
#define UNDERSTANDS_TARGETS     (1u << 14) /* the target in the active cluster file */
#define UNDERSTANDS_CALL_RIGHTS (1u << 15) /* the rights `call` and `no-call` */
#define UNDERSTANDS_ACTIVITY    (1u << 16) /* CONTEXT and ACTIVITY */
#define UNDERSTANDS_NAMES       (1u << 17) /* manifests and NAME_ASK */
#define UNDERSTANDS_STANDBYS    (1u << 18) /* `standby-of`, CANDIDATE and NAME_BOUND */
#define UNDERSTANDS_CAUSES      (1u << 19) /* typed causes in VOTE, RESULT and the greeting */
#define UNDERSTANDS_OVERLOAD    (1u << 20) /* the bottleneck in such a cause */
#define UNDERSTANDS_DRAINS      (1u << 21) /* the setting `drained` */
#define UNDERSTANDS_RELAYS      (1u << 22) /* RELAY */
#define UNDERSTANDS_ADOPTION    (1u << 23) /* owners that vote for a former owner's branches */
#define UNDERSTANDS_ORDER       (1u << 24) /* APPLIED and UNCONFIRMED */
#define UNDERSTANDS_ALL                                                                            \
    (UNDERSTANDS_CALL_RIGHTS | UNDERSTANDS_MAPS | UNDERSTANDS_FEED | UNDERSTANDS_FOLLOWERS |       \
     UNDERSTANDS_MERGE | UNDERSTANDS_FEED_OLD | UNDERSTANDS_DOUBTS | UNDERSTANDS_ROLLS |           \
     UNDERSTANDS_DELTAS | UNDERSTANDS_NEW_MASTERS | UNDERSTANDS_FOLLOW_ASK | UNDERSTANDS_HEALTH |  \
     UNDERSTANDS_MAJORITY | UNDERSTANDS_MARKS | UNDERSTANDS_GROUPS | UNDERSTANDS_TARGETS |         \
     UNDERSTANDS_ACTIVITY | UNDERSTANDS_NAMES | UNDERSTANDS_STANDBYS | UNDERSTANDS_CAUSES |        \
     UNDERSTANDS_OVERLOAD | UNDERSTANDS_DRAINS | UNDERSTANDS_RELAYS | UNDERSTANDS_ADOPTION |       \
     UNDERSTANDS_ORDER)
/* Beside these: its cluster file came with a map. Coordinators may be others than in the file of
 * the start, which another node or a client still has: the map's number says who decides. */
#define FILE_CAME_WITH_MAP (1u << 31)

/* Where a message goes or came from: a node, or (node 0) one client connection. */
struct addr {
    node_id node;
    uint64_t conn;
};

static inline struct addr addr_node(node_id node)
{
    return (struct addr){node, 0};
}

/* The coordinator, in the incarnation, to which the client first sent COMMIT. */
struct home {
    node_id node;
    uint32_t incarnation;
};

/* What every message of a transaction carries. */
struct tx_head {
    struct txid txid;
    struct home home;
    uint32_t epoch;
    uint64_t set_hash; /* of the epoch's coordinator set: cluster.h */
};

/* Ordered by round, node, incarnation; round 0 is the participants' own ballot. */
struct ballot {
    uint32_t round;
    node_id node;
    uint32_t incarnation;
};

int ballot_compare(struct ballot a, struct ballot b);
bool ballot_equal(struct ballot a, struct ballot b);

enum vote_kind { VOTE_NONE = 0, VOTE_PREPARED = 1, VOTE_ABORTED = 2 };

struct vote {
    enum vote_kind kind;
    hlc_ts prepare_ts;    /* of VOTE_PREPARED */
    assent_status reason; /* of VOTE_ABORTED */
};

enum outcome_kind { OUTCOME_NONE = 0, OUTCOME_COMMITTED = 1, OUTCOME_ABORTED = 2 };

struct outcome {
    enum outcome_kind kind;
    hlc_ts commit_ts;     /* of OUTCOME_COMMITTED */
    assent_status reason; /* of OUTCOME_ABORTED */
};

/* Of DECIDE: no outcome, but "F+1 coordinators have forgotten it: abort if you are in doubt". */
static inline bool outcome_expired(const struct outcome *outcome)
{
    return outcome->kind == OUTCOME_ABORTED && outcome->reason == ASSENT_EXPIRED;
}

/* The participants of one transaction, ascending, no duplicates. */
struct participants {
    uint16_t n;
    node_id id[PARTICIPANTS_MAX];
};

/* Index of a node among the participants, or -1. */
int participants_index(const struct participants *p, node_id node);
/* Ascending, without duplicates, 1..PARTICIPANTS_MAX of them, ids in range. */
bool participants_valid(const struct participants *p);
bool participants_equal(const struct participants *a, const struct participants *b);
/* The mask with one bit per participant. */
uint64_t participants_all(const struct participants *p);

/* Of coordinators, ascending, whose number is the place in the list: from[i] is the place that
 * now[i] had before, or COORDINATORS_MAX. False: they are the same, and `from` is not filled. */
bool coordinators_moved(const node_id *before, int n_before, const node_id *now, int n, int *from);

/* The name of a client, as in the cluster file; zero-padded. */
struct client_name {
    char text[NAME_BYTES_MAX + 1];
};

#endif
