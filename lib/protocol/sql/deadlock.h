/* Decides from the databases' answers to one report whether that block is the victim of a deadlock.
 * It is pure, and keeps nothing between two reports (docs/internals/deadlocks.md).
 *
 *   L3  A cycle counts only if all its waits have existed at one instant.
 *   L4  Its victim is the youngest of its blocks that have reported.
 *   L5  A cycle within one database is left to that server. */
#ifndef LIB_PROTOCOL_SQL_DEADLOCK_H
#define LIB_PROTOCOL_SQL_DEADLOCK_H

#include "lib/protocol/sql/waits.h"

/* Set `block`, and begin with zeros otherwise. */
struct deadlock_search {
    struct txid block;
    bool may_wait, may_hold;
    uint32_t last_seen_us;
    struct writer edges;
};

/* Takes the answer of a database, for which any number other than 0 stands. It has arrived this
 * long after the first request of the search was sent. Returns its stamp, or 0 if it is
 * malformed. */
uint64_t deadlock_add(struct deadlock_search *s, node_id database, struct bytes answer,
                      uint64_t elapsed_us);
/* Returns the database in which the block waits if it is a victim, and otherwise 0. */
node_id deadlock_find(struct deadlock_search *s);
/* Returns whether the next report should ask all databases for their edges. */
bool deadlock_is_possible(const struct deadlock_search *s);
/* Returns how long the block should wait before its next report. */
uint32_t deadlock_pause_ms(const struct deadlock_search *s);
void deadlock_free(struct deadlock_search *s);

#endif
