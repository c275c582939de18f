/* The commit and abort calls that service participants are repeating, for `assent indoubt`. */
#ifndef TOOLS_CLI_REPAIR_UNCONFIRMED_H
#define TOOLS_CLI_REPAIR_UNCONFIRMED_H

#include <jansson.h>

#include "clients/c/admin.h"

/* Asks each service participant that has answered the query `d`, for at most `limit` calls each, or
 * for that of one transaction if `txid` is not NULL. Returns a new array, or NULL if the cluster
 * has no service. A participant that cannot list its calls has one element with only "service" and
 * "error". */
json_t *unconfirmed_ask(assent *db, const struct doubts *d, const struct txid *txid, uint32_t limit,
                        uint32_t timeout_ms);
/* Accepts NULL. */
void unconfirmed_print(const json_t *calls);

#endif
