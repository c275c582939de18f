/* Answers the requests by which a client takes a consistent point (docs/internals/points.md). */
#ifndef PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_CONSISTENT_POINT_H
#define PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_CONSISTENT_POINT_H

#include "participant/database/adapter/state/context.h"

/* `value` is an encoded struct point_request. */
void consistent_point_request(struct adapter *a, struct bytes value, const struct asker *asker);

#endif
