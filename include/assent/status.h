/* Assent's status codes, which describe call results, abort reasons and refusals by nodes.
 *
 * Each entry of ASSENT_STATUS_MAP is X(NAME, number, retry, maybe, text):
 *   retry  1 if the same transaction may succeed under a new id, with no other change
 *   maybe  1 if the transaction may have committed; call assent_outcome() to find out
 * The numbers are part of the wire and disk formats, and never change. */
#ifndef ASSENT_STATUS_H
#define ASSENT_STATUS_H

#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

#define ASSENT_API __attribute__((visibility("default")))

/* clang-format off */
#define ASSENT_STATUS_MAP(X)                                                                       \
    X(OK,              0, 0, 0, "ok")                                                              \
    /* reasons for an abort */                                                                     \
    X(CONFLICT,        1, 1, 0, "another transaction holds a lock on one of the keys")             \
    X(CHECK_FAILED,    2, 0, 0, "a check of the transaction does not hold")                        \
    X(NOT_INTEGER,     3, 0, 0, "the value is not an integer")                                     \
    X(OUT_OF_BOUNDS,   4, 0, 0, "the add would cross its bound")                                   \
    X(OVERFLOW,        5, 0, 0, "the add would overflow 64 bits")                                  \
    X(DENIED,          6, 0, 0, "the client has no grant for this key")                            \
    X(WRONG_PLACEMENT, 7, 0, 0, "the placement does not match the cluster file")                   \
    X(TOO_LARGE,       8, 0, 0, "a size limit was exceeded")                                       \
    X(MALFORMED,       9, 0, 0, "malformed")                                                       \
    X(TIMED_OUT,      10, 1, 0, "aborted: not every vote arrived before the deadline")             \
    X(RESTARTED,      11, 1, 0, "aborted: a participant restarted before it had prepared")         \
    X(RECOVERED,      12, 1, 0, "aborted by a recovering coordinator")                             \
    X(UNREACHABLE,    13, 1, 0, "a node that the transaction needs is not connected")              \
    X(OVERLOADED,     14, 1, 0, "too many requests are in flight")                                 \
    X(DISK_FULL,      15, 0, 0, "the disk of a node is full")                                      \
    X(CLOCK_AHEAD,    16, 0, 0, "a clock is too far ahead")                                        \
    X(STALE_TXID,     17, 1, 0, "the id's time is too far from the coordinator's clock")           \
    X(PRUNED,         18, 0, 0, "history before that timestamp is no longer kept")                 \
    X(STOPPING,       19, 1, 0, "the node is shutting down")                                       \
    X(ROLLED_BACK,    20, 0, 0, "rolled back by the application")                                  \
    X(MISMATCH,       21, 0, 0, "epoch or coordinator set differs")                                \
    X(CHANGED,        22, 1, 0, "a key that the transaction read was written since")               \
    X(MAP_CHANGED,    23, 1, 0, "a key's replicas or a database's owner changed meanwhile")        \
    X(NO_LEASE,       24, 1, 0, "the replica cannot confirm that its data is current")             \
    X(SQL_FAILED,     25, 0, 0, "a database rejected its part of the transaction")                 \
    X(SERVICE_REFUSED, 26, 0, 0, "a service refused its part of the transaction")                  \
    X(SERVICE_FAILED, 27, 0, 0, "aborted: a service gave no clear answer")                         \
    /* the outcome is not known */                                                                 \
    X(PENDING,        30, 0, 1, "not decided yet")                                                 \
    X(EXPIRED,        31, 0, 1, "older than the retention time: the outcome is no longer kept")    \
    X(UNKNOWN,        32, 0, 1, "the outcome could not be determined in time: query it again")     \
    X(MIXED,          33, 0, 1, "committed, but a database did not apply its part")                \
    /* errors of a library call or a node */                                                       \
    X(NOT_FOUND,      40, 0, 0, "no such key")                                                     \
    X(INVALID,        41, 0, 0, "invalid argument")                                                \
    X(SEALED,         42, 0, 0, "the transaction is sealed: its id was read or it was sent")       \
    X(CLOSED,         43, 0, 0, "the handle is closed")                                            \
    X(NO_MEMORY,      44, 0, 0, "out of memory")                                                   \
    X(CONFIG,         45, 0, 0, "the cluster file is not usable")                                  \
    X(KEY_FILE,       46, 0, 0, "the key file is not usable")                                      \
    X(NOT_SENT,       47, 1, 0, "no coordinator could be reached: nothing was sent")               \
    X(READ_TIMED_OUT, 48, 1, 0, "the read was not answered before its deadline")                   \
    X(REFUSED,        49, 0, 0, "the node refused the connection")                                 \
    X(STORAGE,        50, 0, 0, "the database could not be used")                                  \
    X(CORRUPT,        51, 0, 0, "the database is damaged")                                         \
    X(FOREIGN,        52, 0, 0, "the data directory belongs to another node, cluster or program")  \
    X(SYSTEM,         53, 0, 0, "a system call failed")                                            \
    X(TOO_STALE,      54, 1, 0, "every replica is more stale than the read allows")                \
    X(BEHIND,         55, 0, 0, "changes were missed: scan again, then watch from there")         \
    X(NO_POINT,       56, 1, 0, "the databases could not be held at one consistent point")
/* clang-format on */

typedef enum assent_status {
#define ASSENT_STATUS_ENUM(name, number, retry, maybe, text) ASSENT_##name = (number),
    ASSENT_STATUS_MAP(ASSENT_STATUS_ENUM)
#undef ASSENT_STATUS_ENUM
} assent_status;

/* Returns the static description of a status, or "unknown status". Thread-safe. */
ASSENT_API const char *assent_status_text(assent_status status);

/* Returns the static name of a status, such as "CONFLICT", or "?". Thread-safe. */
ASSENT_API const char *assent_status_name(assent_status status);

/* Returns true if the transaction did not commit and a retry may succeed. Thread-safe. */
ASSENT_API bool assent_retryable(assent_status status);

/* Returns true if the transaction may have committed despite this status. Thread-safe. */
ASSENT_API bool assent_maybe_committed(assent_status status);

#ifdef __cplusplus
}
#endif
#endif
