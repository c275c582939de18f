/* The operations of a mini-transaction on one participant, and the results of its reads. To the
 * commit protocol they are opaque bytes (struct blob); lib/wire/ops_codec turns them into these. */
#ifndef LIB_PROTOCOL_OPS_H
#define LIB_PROTOCOL_OPS_H

#include "lib/base/bytes.h"
#include "lib/protocol/hlc.h"
#include "lib/protocol/read_level.h"
#include "lib/protocol/txid.h"

/* X(NAME, number). Numbers are part of the wire and disk formats and never change. */
#define OP_MAP(X)                                                                                  \
    X(CHECK_EXISTS, 1)                                                                             \
    X(CHECK_ABSENT, 2)                                                                             \
    X(CHECK_VALUE, 3)    /* value */                                                               \
    X(CHECK_VERSION, 4)  /* version */                                                             \
    X(CHECK_AT_LEAST, 5) /* number */                                                              \
    X(CHECK_RANGE, 6)    /* key..end unchanged since version.ts */                                 \
    X(READ_KEY, 10)                                                                                \
    X(READ_RANGE, 11)     /* key..end, at most limit keys */                                       \
    X(READ_CHANGED, 12)   /* of key..end what was written after version.ts, at most limit keys */  \
    X(READ_CONFLICTS, 13) /* of key..end writes that another master lost to; limit */              \
    X(READ_LEFT, 14)      /* of key..end what is kept apart; version.ts: behind this one; limit */ \
    X(PUT, 20)            /* value */                                                              \
    X(DELETE, 21)                                                                                  \
    X(ADD, 22)   /* number, bounds; an absent key counts as 0 */                                   \
    X(MERGE, 23) /* a put, delete or plain add of one of several masters (merge_stamp) */          \
    /* for a participant with a database (sql.h) */                                                \
    X(SQL, 30)      /* value: a statement */                                                       \
    X(BRANCH, 31)   /* value: the id of what the program has prepared */                           \
    X(GUARD, 32)    /* key: a lock */                                                              \
    X(FINISHED, 33) /* a read that waits until the database has committed; value: txid */          \
    X(MENDED, 34)   /* a read that ends a warning; value: txid */                                  \
    /* for a participant with a service, which also takes FINISHED and MENDED */                   \
    X(CALL, 35)        /* value: the payload */                                                    \
    X(ABANDON, 36)     /* a read that ends the repetition of a call; value: txid */                \
    X(UNCONFIRMED, 37) /* a read that lists the calls being repeated; value: empty */              \
    X(POINT, 38)       /* a read for a consistent point; value: see lib/protocol/sql/point.h */    \
    X(WAITS, 39)       /* a read that reports a block; value: see lib/protocol/sql/waits.h */      \
    X(HAND_OVER, 40)   /* a read that asks the owner of a database to give way to a standby */

enum op_kind {
#define OP_ENUM(name, number) OP_##name = (number),
    OP_MAP(OP_ENUM)
#undef OP_ENUM
};

/* Which write a value came from: adds applied out of order make the count part of it. */
struct version {
    hlc_ts ts;
    struct txid txid;
    uint32_t applies;
};

/* Of a write to a prefix with several masters: which master made it, and what else places it among
 * the others (participant/kv/replication/merge.h). Such an operation is a PUT, DELETE or ADD here,
 * and a MERGE in bytes. */
struct merge_stamp {
    uint16_t node;   /* the master; 0: none, this is no such write */
    uint64_t number; /* of its transactions that write such prefixes; 0: not committed yet */
    hlc_ts ts;       /* since when it holds, with a number */
    hlc_ts over;     /* the master had all earlier writes of the key up to then */
};

struct op {
    enum op_kind kind;
    struct bytes key;   /* 1..KEY_BYTES_MAX bytes; for a range the first key */
    struct bytes end;   /* range: the first key after it; empty = no end */
    struct bytes value; /* at most VALUE_BYTES_MAX; an integer is its canonical decimal text */
    int64_t number;
    int64_t lower; /* bounds of ADD, where has_lower, has_upper */
    int64_t upper;
    bool has_lower;
    bool has_upper;
    bool returns_value; /* ADD gives its result back: exclusive, no escrow */
    uint32_t limit;     /* READ_RANGE, READ_CHANGED: 0 = as many as fit RESULTS_BYTES_MAX */
    bool descending;    /* READ_RANGE: the last keys first */
    struct version version;
    struct merge_stamp merge;
};

/* Decoded operations; bytes point into the blob that they were decoded from, which they keep. */
struct ops {
    uint32_t n;
    struct op *op;
    struct blob *source;
};

/* One key that a read found or did not find. */
struct result {
    uint32_t op;    /* index of the operation that asked */
    bool found;     /* false only for an absent key, of READ_KEY and READ_CHANGED */
    bool truncated; /* the last of a range that was cut at its limit */
    struct bytes key;
    struct bytes value;
    struct version version;
};

struct results {
    uint32_t n;
    struct result *result;
    struct blob *source;
};

#define READ_NEWEST UINT64_MAX

struct merge_point {
    bool on;
    uint64_t after; /* the last number that the other one has */
    /* What nobody needs any more: writes up to a time, of this node up to a number only. */
    uint16_t self;
    hlc_ts settled;
    uint64_t taken;
    uint16_t of; /* the master whose writes are asked for; 0: this one */
};

/* What a resource reads: the versions at `at`, or at READ_NEWEST the newest. With `since`, which
 * goes with READ_NEWEST only, keys that were written or deleted after it: no result at all if there
 * is none, ASSENT_PRUNED if that is not known any more, ASSENT_TOO_LARGE if it takes too long. */
struct read_point {
    enum read_level level;
    hlc_ts at;
    hlc_ts since; /* 0: all keys */
    hlc_ts clock; /* nothing was committed later, at the time of the question; a copy has none */
    /* For a copy (participant/kv/replication/kv_fill.h): the last version at `at` of keys written
     * after `since`, deletions too, as many as fit. */
    bool copy;
    bool resumes;  /* a copy that goes by keys goes on */
    bool urgent;   /* The storage thread does not throttle this read of a copy. */
    bool versions; /* of each key all of them, not only the last */
    bool txids;    /* with `versions`: each names its commit. */
    hlc_ts then;   /* of keys that were written after `since` what they were then; 0: as they are */
    /* For a feed (participant/kv/replication/feed.h): every change that was committed after `since`
     * and up to `at`, as many as fit, but for the first `told` of them, which are of one
     * timestamp. */
    bool feed;
    bool
        old; /* each change is followed by what the key had before it, as a result of operation 1 */
    uint64_t told;
    /* For another master (participant/kv/replication/merge.h): what this one has committed since,
     * as MERGE operations. */
    struct merge_point merge;
    /* For a new master (participant/kv/replication/kv_base.h): a piece of at most so many keys; 0:
     * none. */
    uint32_t base;
};

/* How far a feed has come: it has all that was committed up to `ts`, and so many of the changes
 * that were committed at the next timestamp. For another master see kv_merge_read(). */
struct read_reached {
    hlc_ts ts;
    uint64_t told;
};

static inline bool op_is_write(enum op_kind kind)
{
    return kind == OP_PUT || kind == OP_DELETE || kind == OP_ADD;
}

static inline bool op_is_for_database(enum op_kind kind)
{
    return kind >= OP_SQL && kind <= OP_HAND_OVER;
}

static inline bool op_is_range(enum op_kind kind)
{
    return kind == OP_CHECK_RANGE || kind == OP_READ_RANGE || kind == OP_READ_CHANGED ||
           kind == OP_READ_CONFLICTS || kind == OP_READ_LEFT;
}

#endif
