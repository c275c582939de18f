/* The circuit breaker. It is open after several transactions in a row have failed in a service, or
 * while a database answers nothing. Only one transaction at a time, the trial, then gets through,
 * and the others are refused. The leader sends no other PREPARE before this participant's vote
 * (coordinator/core/suspects.c), so a trial holds no locks elsewhere.
 *
 * A synthetic probe would not do, because a service can confirm aborts while its prepares hang. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_BREAKER_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_BREAKER_H

#include "participant/database/adapter/state/transaction.h"

#define BREAKER_SILENT                                                                             \
    "the database has stopped answering, so its transactions are refused until it answers again"

bool breaker_is_open(const struct adapter *a);
/* Returns for how long the database has owed an answer, without giving any other. */
uint64_t breaker_silence_us(const struct adapter *a);
/* Takes note of a job that waits for no lock. */
void breaker_expects_answer(struct adapter *a);
/* Returns true if it takes over the effect, which comes back when the trial ends or is slow. */
bool breaker_defers(struct adapter *a, struct effect *prepare);
void breaker_release(struct adapter *a);
/* Returns false after failing the job of the new transaction. */
bool breaker_admits(struct adapter *a, struct transaction *t);
/* These two take the result in t->job before the vote. Only a service uses the first. */
void breaker_count(struct adapter *a, const struct transaction *t);
void breaker_votes(struct adapter *a, const struct transaction *t);
void breaker_forget(struct adapter *a, const struct transaction *t);
/* Only a database uses these two. */
void breaker_scan_begins(struct adapter *a);
void breaker_job_ended(struct adapter *a, const struct job *job);
void breaker_status(const struct adapter *a, struct status *status);
/* Adds a warning while the breaker is open. */
void breaker_warn(const struct adapter *a, struct status *status);

#endif
