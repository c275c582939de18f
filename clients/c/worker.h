/* The thread of a handle from assent_open(). It runs the engine while calling threads wait. */
#ifndef CLIENTS_C_WORKER_H
#define CLIENTS_C_WORKER_H

#include "clients/c/handle.h"
#include "clients/c/request/doubts.h"

/* Counts the thread in, so that assent_close waits for it. Fails, with its sentence, on a handle
 * that is NULL, closing or on the program's own loop. */
assent_status worker_enter(assent *db);
/* The last touch of the handle by this call. */
void worker_leave(assent *db);
/* False, early, when the handle closes. */
bool worker_sleep(assent *db, uint64_t us);

/* Each of these runs one call in the engine and waits for its end. Use them between worker_enter()
 * and worker_leave(). If the handle is closing, they start nothing, set the error and return false.
 */
bool worker_pursue(assent *db, struct pursuit_call *c, const struct pursuit_config *config);
bool worker_read(assent *db, struct read_call *c, const struct read_config *config);
bool worker_order(assent *db, struct order_call *c, const struct order_config *config);
bool worker_ask(assent *db, struct nodes_call *c, const struct nodes_question *question,
                uint64_t deadline_us);
bool worker_doubts(assent *db, struct doubts_call *c);
bool worker_point(assent_point *point);

#endif
