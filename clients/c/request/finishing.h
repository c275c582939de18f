/* The end of a commit with databases. Coordinators answer when it is decided; each database's
 * participant is then asked, by a read, to answer when its database has committed. */
#ifndef CLIENTS_C_REQUEST_FINISHING_H
#define CLIENTS_C_REQUEST_FINISHING_H

#include "clients/c/request/engine.h"

/* Of a call that has committed: asks those in c->unfinished, until the commit's deadline, notes the
 * answers there and in c->undone, and then ends the call. */
void finishing_start(struct engine *e, struct pursuit_call *c);
/* Ends a question whose answer was ASSENT_RECOVERED. A restored cluster gives that answer for the
 * transactions of the cluster that it replaces, so the status can become ASSENT_EXPIRED. */
void finishing_check_abort(struct engine *e, struct pursuit_call *c);

#endif
