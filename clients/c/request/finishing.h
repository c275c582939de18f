/* The end of a commit with databases. Coordinators answer when it is decided; each database's
 * participant is then asked, by a read, to answer when its database has committed. */
#ifndef CLIENTS_C_REQUEST_FINISHING_H
#define CLIENTS_C_REQUEST_FINISHING_H

#include "clients/c/request/engine.h"

/* Of a call that has committed: asks those in c->unfinished, until the commit's deadline, notes the
 * answers there and in c->undone, and then ends the call. */
void finishing_start(struct engine *e, struct pursuit_call *c);
/* Asks the owner of the node's database or service about one transaction. done() is called later,
 * with ASSENT_OK if the part has ended as decided, ASSENT_SQL_FAILED if it has not, and
 * ASSENT_UNKNOWN if the evidence is lost. Any other status says nothing. */
void finishing_ask(struct engine *e, node_id node, const struct txid *txid, uint64_t deadline_us,
                   void (*done)(node_id node, assent_status status, void *arg), void *arg);

#endif
