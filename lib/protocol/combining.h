/* What a handle counts about combining (docs/guides/combining.md). */
#ifndef LIB_PROTOCOL_COMBINING_H
#define LIB_PROTOCOL_COMBINING_H

#include <stdint.h>

#include <assent/status.h>

#define GROUP_MEMBERS_MAX 32u

/* Why a transaction was sent alone. Programs and metrics see the words. */
#define ALONE_MAP(X)                                                                               \
    X(NOT_REQUESTED, "not-requested")                                                              \
    X(NEVER, "never")                                                                              \
    X(STATEMENT, "statement")                                                                      \
    X(OPERATION, "operation")                                                                      \
    X(TXID, "txid")                                                                                \
    X(SIZE, "size")                                                                                \
    X(SHARED_KEY, "shared-key")                                                                    \
    X(DEADLINE, "deadline")                                                                        \
    X(IDLE, "idle")                                                                                \
    X(FAILURES, "failures")                                                                        \
    X(SPLIT, "split")                                                                              \
    X(TABLE, "table")

enum alone_reason {
#define ALONE_ENUM(name, word) ALONE_##name,
    ALONE_MAP(ALONE_ENUM)
#undef ALONE_ENUM
        ALONE_REASONS
};

static inline const char *alone_reason_name(enum alone_reason reason)
{
#define ALONE_WORD(name, word) word,
    static const char *const words[] = {ALONE_MAP(ALONE_WORD) ""};
#undef ALONE_WORD
    return words[reason];
}

enum split_reason { SPLIT_MEMBER, SPLIT_UNATTRIBUTED, SPLIT_SLOW, SPLIT_CLUSTER, SPLIT_REASONS };

struct combining_counts {
    uint64_t groups, members; /* These count the attempts with several members. */
    uint64_t splits[SPLIT_REASONS];
    uint64_t alone[ALONE_REASONS];
};

#endif
