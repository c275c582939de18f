/* Checks that a node's log continues the history which its peers remember
 * (docs/internals/restored-disks.md). It stands between the driver's host and the core. */
#ifndef LIB_DAEMON_CONTINUITY_H
#define LIB_DAEMON_CONTINUITY_H

#include "lib/daemon/driver.h"

/* Enters the start in the file of marks. deliver() passes a deferred event to the core. */
struct continuity *continuity_new(struct driver *d, const struct node_start *start,
                                  void (*deliver)(struct driver *d, struct event *e));
/* Call it when the storage has stopped. NULL is allowed. */
void continuity_free(struct continuity *c);
/* Takes an event from the host, and returns whether the core should see it now. */
bool continuity_admits(struct continuity *c, struct event *e);
/* Call it when a record is durable, before any message that depends on it. `seq` is the last row
 * of its batch. */
void continuity_stored(struct continuity *c, enum record_kind kind, uint64_t seq);
/* From now on, marks are saved without delay. */
void continuity_stop(struct continuity *c);
/* Appends lines "name value". */
void continuity_status(const struct continuity *c, struct writer *text);
/* Returns whether the job is one of these, which need no freeing. */
bool continuity_owns(const struct storage_job *job);

#endif
