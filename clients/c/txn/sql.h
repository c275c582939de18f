/* What the rest of the library needs of transactions with databases (assent/sql.h). */
#ifndef CLIENTS_C_TXN_SQL_H
#define CLIENTS_C_TXN_SQL_H

#include "clients/c/request/clock.h"
#include "clients/c/request/engine.h"
#include "clients/c/txn/txn.h"
#include "lib/protocol/sql/sql.h"

/* Keeps what the finished call says of databases, for assent_txn_sqlstate() and _finished(). */
void sql_committed(assent_txn *t, const struct pursuit *s, uint64_t unfinished, uint64_t undone);
/* Implements assent_branch_name_within() for this cluster. */
assent_status sql_name_branch(const struct view *v, const struct host_clock *clock,
                              const char *database, uint32_t timeout_ms, char *name);
/* Sets the error message for a transaction that a database has not applied, and returns
 * `status`. */
assent_status sql_mixed(const assent_txn *t, assent_status status);
/* Whether the program has prepared some of it itself, so that it cannot simply be tried again. */
bool sql_has_branch(const assent_txn *t);
/* Replaces the failure of a commit if it only follows from a takeover or from an earlier abort. */
void sql_explain_abort(assent_txn *t, struct pursuit_call *c);

#endif
