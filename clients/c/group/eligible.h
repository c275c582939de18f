/* Which transactions may share an attempt with others (docs/guides/combining.md). */
#ifndef CLIENTS_C_GROUP_ELIGIBLE_H
#define CLIENTS_C_GROUP_ELIGIBLE_H

#include "clients/c/group/combiner.h"
#include "clients/c/request/roster.h"
#include "clients/c/txn/txn.h"

/* Returns why a sealed transaction has to be sent alone, or ALONE_REASONS if it does not. */
enum alone_reason eligible_obstacle(const assent_txn *t);
/* Sets the member's keys, and the size of group that its participants are known to accept. */
void eligible_describe(const assent_txn *t, const struct roster *roster, struct member *m);

#endif
