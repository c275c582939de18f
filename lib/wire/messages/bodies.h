/* The bodies of messages. Each message has one function that packs it and one that unpacks it,
 * side by side in a file of this folder. BODIES assigns them to the message types. */
#ifndef LIB_WIRE_MESSAGES_BODIES_H
#define LIB_WIRE_MESSAGES_BODIES_H

#include "lib/wire/pack.h"
#include "lib/wire/parts.h"
#include "lib/wire/unpack.h"

/* Opens the array of a message with so many fields after the head. */
static inline void message_pack(struct pack *p, const struct msg *m, uint32_t fields)
{
    bool has_head = msg_has_head(m->type);
    pack_array(p, 1 + (has_head ? HEAD_FIELDS : 0) + fields);
    pack_uint(p, m->type);
    if (has_head)
        head_pack(p, &m->head);
}

static inline uint32_t u32_unpack(struct unpack *u, const char *field)
{
    return (uint32_t)unpack_uint(u, UINT32_MAX, field);
}

static inline uint64_t u64_unpack(struct unpack *u, const char *field)
{
    return unpack_uint(u, UINT64_MAX, field);
}

/* X(TYPE, functions) */
#define BODIES(X)                                                                                  \
    X(COMMIT, commit)                                                                              \
    X(PREPARE, prepare)                                                                            \
    X(VOTE, vote_message)                                                                          \
    X(ACCEPTED, accepted)                                                                          \
    X(REJECTED, rejected)                                                                          \
    X(DECIDE, decide)                                                                              \
    X(DECIDED, decided)                                                                            \
    X(INQUIRE, inquire)                                                                            \
    X(PROMISE_ASK, promise_ask)                                                                    \
    X(PROMISE, promise)                                                                            \
    X(PROPOSE, propose)                                                                            \
    X(OUTCOME, outcome_message)                                                                    \
    X(RESULT, result)                                                                              \
    X(FORGET, forget)                                                                              \
    X(SETTLE_ASK, settle_ask)                                                                      \
    X(SETTLED, settled)                                                                            \
    X(EXPIRED, expired)                                                                            \
    X(READ, read)                                                                                  \
    X(READ_RESULT, read_result)                                                                    \
    X(STATUS, status_message)                                                                      \
    X(STATUS_RESULT, status_result)                                                                \
    X(PING, ping)                                                                                  \
    X(PONG, ping)                                                                                  \
    X(WATCH, watch)                                                                                \
    X(WATCH_RESULT, watch_result)                                                                  \
    X(MAP_ASK, map)                                                                                \
    X(MAP_PROMISE, map)                                                                            \
    X(MAP_PROPOSE, map_propose)                                                                    \
    X(MAP_ACCEPTED, map_accepted)                                                                  \
    X(MAP_CHOSEN, map_chosen)                                                                      \
    X(MAP_GET, map_get)                                                                            \
    X(LEASE_ASK, lease_ask)                                                                        \
    X(LEASE, lease)                                                                                \
    X(ROLL_CALL, roll)                                                                             \
    X(ROLL_HERE, roll)                                                                             \
    X(ROLL, roll)                                                                                  \
    X(ROLL_LEASES, roll)                                                                           \
    X(MAP_DELTA, map)                                                                              \
    X(FOLLOW_ASK, fill_ask)                                                                        \
    X(FILL_ASK, fill_ask)                                                                          \
    X(FILL, fill)                                                                                  \
    X(MAP_ORDER, map_order)                                                                        \
    X(MAP_ORDERED, map_ordered)                                                                    \
    X(FEED, watch)                                                                                 \
    X(MERGE_ASK, merge_ask)                                                                        \
    X(MERGED, merged)                                                                              \
    X(BASE_ASK, base_ask)                                                                          \
    X(BASE, base)                                                                                  \
    X(FEED_OLD, watch)                                                                             \
    X(FOLLOWED, followed)                                                                          \
    X(FAILOVER, failover)                                                                          \
    X(DOUBT_ASK, doubt_ask)                                                                        \
    X(DOUBTS, doubts)                                                                              \
    X(FORCE, doubt_ask)                                                                            \
    X(RESCUE, doubt_ask)                                                                           \
    X(HEALTH, health)                                                                              \
    X(DETOUR, detour)                                                                              \
    X(RELAY, relay)                                                                                \
    X(VOTE_ASK, head_only)                                                                         \
    X(KEEP, keep)                                                                                  \
    X(RECEIPT, head_only)                                                                          \
    X(STANDING, members)                                                                           \
    X(COLLECT, members)                                                                            \
    X(COLLECTED, members)                                                                          \
    X(SECURE, members)                                                                             \
    X(SECURED, members)                                                                            \
    X(MARK, members)                                                                               \
    X(ROLLED_BACK, members)                                                                        \
    X(READMIT, members)                                                                            \
    X(ACCEPT_LOSS, doubt_ask)                                                                      \
    X(CANDIDATE, members)                                                                          \
    X(UNCONFIRMED, members)                                                                        \
    X(APPLIED, members)                                                                            \
    X(NAME_BOUND, ping)                                                                            \
    X(CONTEXT, members)                                                                            \
    X(ACTIVITY, doubt_ask)                                                                         \
    X(NAME_ASK, doubt_ask)

#define BODY_FUNCTIONS(type, functions)                                                            \
    void functions##_pack(struct pack *p, const struct msg *m);                                    \
    void functions##_unpack(struct unpack *u, struct msg *m);
BODIES(BODY_FUNCTIONS)
#undef BODY_FUNCTIONS

#endif
