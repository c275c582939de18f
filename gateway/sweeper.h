/* Deletes receipts whose time is over. Every gateway does, a few times within --keep-ids. */
#ifndef GATEWAY_SWEEPER_H
#define GATEWAY_SWEEPER_H

#include "gateway/gateway.h"

struct sweeper *sweeper_start(struct gateway *g);
/* Frees it, when the call that it waits for has ended. */
void sweeper_stop(struct sweeper *s);

#endif
