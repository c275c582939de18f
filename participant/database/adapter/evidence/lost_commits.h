/* Detects a server that has lost commits after confirming them, as a promoted asynchronous standby
 * or a restored server has. Such a server lacks the end of its history, so it is enough to look for
 * the latest commits. Each connection may lead to another server, so each has its own witness. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_EVIDENCE_LOST_COMMITS_H
#define PARTICIPANT_DATABASE_ADAPTER_EVIDENCE_LOST_COMMITS_H

#include "participant/database/adapter/state/transaction.h"

/* Adds the record to the log batch, if it has changed. Returns whether it did. */
bool lost_commits_store(struct adapter *a);

/* Returns the number of commits that the server has confirmed. */
uint64_t lost_commits_confirmations(const struct adapter *a);
/* Takes a commit that the piece's job has confirmed. `sent` was that number at its decision. */
void lost_commits_add(struct adapter *a, const struct piece *piece, uint64_t sent);
bool lost_commits_has_witness(const struct adapter *a);
/* Returns the Unix time from which the witnesses need the journal's rows. */
uint64_t lost_commits_needed_ms(const struct adapter *a);

void lost_commits_job_ended(struct adapter *a, const struct job *job);
/* Returns whether a connection may lead to a server that has not been checked. */
bool lost_commits_check_is_due(const struct adapter *a);
void lost_commits_scan_begins(struct adapter *a, struct job *scan);
/* Takes a successful scan. */
void lost_commits_scan_ended(struct adapter *a, const struct job *scan);

/* Returns false after failing the job of a new transaction. A standby that has taken over may have
 * reached an old primary or a copy, so it needs its predecessor's last commits there (D14). */
bool lost_commits_admit(const struct adapter *a, struct transaction *t);
/* Returns whether the operator is being warned of a loss, and whether that may include `txid`. */
bool lost_commits_exist(const struct adapter *a);
bool lost_commits_may_include(const struct adapter *a, const struct txid *txid);
/* Ends the warning with this txid. Returns ASSENT_NOT_FOUND if there is none, and ASSENT_OVERLOADED
 * while its record is being written. */
assent_status lost_commits_acknowledge(struct adapter *a, const struct txid *txid);
void lost_commits_forget(struct adapter *a);
void lost_commits_status(const struct adapter *a, struct status *status);

/* These two are like heuristic_write() and heuristic_merge(), and come last in the notes. */
void lost_commits_write(const struct adapter *a, struct writer *w);
void lost_commits_merge(struct adapter *a, struct reader *r);
/* Takes a change of the role. A standby drops the witnesses, but not a warning. */
void lost_commits_follow_role(struct adapter *a);

#endif
