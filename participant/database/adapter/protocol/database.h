/* The operations of a database. Its part is either statements or an application's branches. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_DATABASE_H
#define PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_DATABASE_H

#include "participant/database/adapter/protocol/backend.h"

extern const struct backend_ops database_ops;

#endif
