/* This database's part of the wait-for graph (docs/internals/deadlocks.md). The module samples the
 * server's lock waits while blocks report or statements are slow, and answers each report at once
 * from the last sample. It never cancels anything.
 *
 *   L2  A wait has lasted between two samples only if the server identifies it as the same. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_WAIT_GRAPH_H
#define PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_WAIT_GRAPH_H

#include "participant/database/adapter/state/context.h"

/* Answers the value of OP_WAITS. `client` may be NULL. */
void wait_graph_report(struct adapter *a, struct bytes value, const struct client_name *client,
                       const struct asker *asker);
void wait_graph_want_sample(struct adapter *a);
/* Call it when the server has answered. It takes the sample of `tries_sample`. */
void wait_graph_try_sample(struct adapter *a);
/* These handle TIMER_SAMPLE, and the end of its job. */
void wait_graph_sample(struct adapter *a);
void wait_graph_sampled(struct adapter *a);
/* As adapter_next_wait(). */
bool wait_graph_next_wait(const struct adapter *a, size_t *index, struct activity *out);
void wait_graph_status(const struct adapter *a, struct status *status);

#endif
