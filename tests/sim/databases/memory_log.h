/* A node's log in memory, which is much faster than the real storage on a simulated disk. The
 * driver and the role's store are the real ones. No record is ever applied to the tables, so each
 * start replays the whole log. */
#ifndef TESTS_SIM_DATABASES_MEMORY_LOG_H
#define TESTS_SIM_DATABASES_MEMORY_LOG_H

#include "lib/daemon/driver.h"
#include "lib/storage/log/log_store_inner.h"

struct memory_log {
    struct log_store store; /* Its pending rows are the log. */
    struct storage_jobs queued, finished;
    struct node_role role;
};

/* Begins the next incarnation in a log that was zeroed at first, as driver_open() does. The caller
 * then opens the role. */
void memory_log_open(struct memory_log *log, struct node_role *role, const struct store_role *store,
                     struct node_start *start);
/* Makes the queued jobs durable. If the disk is `full`, it refuses those that may be refused. */
void memory_log_turn(struct memory_log *log, bool full);
void memory_log_poll(struct memory_log *log);
/* Drops the jobs of a process that has ended. */
void memory_log_drop(struct memory_log *log);
/* The log may be NULL. */
void memory_log_free(struct memory_log *log);

#endif
