/* A pure state machine between a participant's core and its driver, through which a database or a
 * service takes part in transactions. To the core it is a slow disk: it delays a PREPARED record
 * until the database has prepared, and a COMMITTED or ABORTED record until it has finished.
 * participant/README.md has its layers, and docs/internals/databases.md its rules D1 to D14. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_ADAPTER_H
#define PARTICIPANT_DATABASE_ADAPTER_ADAPTER_H

#include "participant/database/adapter/host.h"

struct adapter;

/* Copies both arguments. */
struct adapter *adapter_new(const struct adapter_config *config, const struct adapter_host *host);
/* Also frees the jobs that it has lent, so the host must have stopped. `a` may be NULL. */
void adapter_free(struct adapter *a);
/* Takes each record of the log before the start. Returns false if the record is damaged. */
bool adapter_restore(struct adapter *a, const struct record *record);
/* Follows the core's start, whose effects it finds in `effects`. */
void adapter_start(struct adapter *a, uint32_t branch_timeout_ms, uint64_t now_us, uint64_t wall_ms,
                   struct effects *effects);
/* Replaces the core's step. With EVENT_TICK, it fetches the jobs that have ended. */
void adapter_step(struct adapter *a, const struct event *event, struct effects *effects);
/* Offers the database to a standby, from the next EVENT_TICK on. The participant must then stop. */
void adapter_stop(struct adapter *a);
/* After adapter_stop(), returns whether a standby has taken over, or none is going to. */
bool adapter_has_handed_over(const struct adapter *a);
/* Returns whether the database is drained, and nothing of this participant is prepared there. */
bool adapter_is_drained(const struct adapter *a);
/* Returns when the adapter itself needs EVENT_TICK, in microseconds. */
uint64_t adapter_deadline(const struct adapter *a);
/* Returns the journal's row for statements that are prepared at this timestamp. */
struct proof adapter_journal_key(const struct adapter *a, hlc_ts prepare_ts);
/* Returns the transaction that has this name in the database, or NULL. It is valid in this step. */
const struct txid *adapter_txid_of(struct adapter *a, const struct sql_name *name);
/* Asks for a JOB_SAMPLE soon. Call it right after a step. */
void adapter_sample(struct adapter *a);
/* Makes the next recovery scan a full one, even if the database is idle. */
void adapter_inspect(struct adapter *a);
/* Describes the next lock wait in which a running block takes part, or returns false. Begin with
 * an index of 0. */
bool adapter_next_wait(const struct adapter *a, size_t *index, struct activity *out);
/* Appends lines "name value". */
void adapter_status(const struct adapter *a, struct writer *text);

#endif
