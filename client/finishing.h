/* The end of a commit with databases. Coordinators answer when it is decided; each database's
 * participant is then asked, by a read, to answer when its database has committed. */
#ifndef CLIENT_FINISHING_H
#define CLIENT_FINISHING_H

#include "client/engine.h"

/* Of a call that has committed: asks those in c->unfinished, until the commit's deadline, notes the
 * answers there and in c->undone, and then ends the call. */
void finishing_start(struct engine *e, struct pursuit_call *c);

#endif
