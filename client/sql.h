/* What the rest of the library needs of transactions with databases (assent/sql.h). */
#ifndef CLIENT_SQL_H
#define CLIENT_SQL_H

#include "client/handle.h"
#include "common/sql.h"

/* Keeps what the finished call says of databases, for assent_txn_sqlstate() and _finished(). */
void sql_committed(assent_txn *t, const struct pursuit_call *c);
/* Whether the program has prepared some of it itself, so that it cannot simply be tried again. */
bool sql_has_branch(const assent_txn *t);

#endif
