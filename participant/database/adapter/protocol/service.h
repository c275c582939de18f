/* The operations of a service: the retries of a prepare, what an operator sees, and how the
 * operator ends the repetition of a commit or abort call. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_SERVICE_H
#define PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_SERVICE_H

#include "participant/database/adapter/protocol/backend.h"

extern const struct backend_ops service_ops;

void service_abandon(struct adapter *a, const struct txid *txid, const struct asker *asker);
/* Answers with the calls that are being repeated. */
void service_list(struct adapter *a, const struct asker *asker);

#endif
