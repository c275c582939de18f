/* An orphan is prepared in the database under a name of this cluster, but belongs to none of the
 * adapter's transactions. Nothing commits without this participant's vote, so its log decides (D5):
 *
 *   The log has                    Statements are           A branch is
 *   a commit                       committed again          listed, because its name may be reused
 *   an abort, or nothing           rolled back              rolled back after its timeout
 *   nothing, below the watermark   listed, and inherited    the same
 *
 * To list an orphan is to leave it to the operator. The owner also inherits the orphans of a
 * removed participant or a former owner, and its own fenced branches, which another owner may have
 * adopted. It asks the coordinators about them (D10):
 *
 *   One coordinator says COMMITTED.   It is committed, unless its name has been used again.
 *   A quorum says UNUSED.             It is rolled back, after its timeout if it can be adopted.
 *   A quorum says anything else.      It is listed after a while, and the question is repeated.
 *
 * A branch that is named for any other participant is listed after its timeout, because that
 * participant may share the server. A standby only rolls back its own statements. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_RECOVERY_ORPHANS_H
#define PARTICIPANT_DATABASE_ADAPTER_RECOVERY_ORPHANS_H

#include "participant/database/adapter/state/context.h"

/* Takes a successful scan. Returns the number of slots that orphans and other programs occupy. */
uint32_t orphans_scanned(struct adapter *a, const struct scan_job *scan);
/* Gives the name to a new transaction. Returns false if it is too late for that. */
bool orphans_yield(struct adapter *a, const struct sql_name *name);
bool orphans_include(const struct adapter *a, const struct sql_name *name);
/* Takes the log's outcome, or NULL. Returns false if no orphan was waiting for it. */
bool orphans_loaded(struct adapter *a, const struct sql_name *name, const struct record *outcome);
/* Takes a coordinator's answer to NAME_ASK. Returns whether it has decided an orphan. */
bool orphans_hear(struct adapter *a, const struct event *e);
/* Ends the wait of this transaction's orphans for another database (D11). Returns whether there
 * was one. */
bool orphans_may_commit(struct adapter *a, const struct txid *txid);
/* Frees the job. */
void orphans_job_ended(struct adapter *a, struct job *job);

/* Returns whether the database may lack a part of a committed transaction. */
bool orphans_may_have_committed(const struct adapter *a);
/* Returns whether an unfinished orphan belongs to this committed transaction, or may. */
bool orphans_may_include(const struct adapter *a, const struct txid *txid);
/* Returns whether the participant may yet commit an inherited orphan without an operator. */
bool orphans_await_commit(const struct adapter *a);
/* Passes each running job to ownership_limit_rollback(). */
void orphans_limit_rollbacks(struct adapter *a);
/* Counts those of this database. A move waits only for those that will go away, and not for those
 * that applications have just prepared. */
uint32_t orphans_count(const struct adapter *a, bool for_move);
void orphans_status(const struct adapter *a, struct status *status);

#endif
