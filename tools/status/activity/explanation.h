/* Names the main cause of a transaction's duration or abort, for `assent explain` and the page. */
#ifndef TOOLS_STATUS_ACTIVITY_EXPLANATION_H
#define TOOLS_STATUS_ACTIVITY_EXPLANATION_H

#include "tools/status/activity/records.h"

#define EXPLANATION_MISSING                                                                        \
    "no node that answered has a record of this transaction; nodes keep only recent, slow and "    \
    "aborted transactions, and only until they restart"

/* Returns whether the explanation needs the records of an earlier attempt, and sets *txid. */
bool explanation_needs(const struct records *records, struct txid *txid);
/* Returns a new object, or NULL if there is no record. `earlier` may be zeros. */
json_t *explanation_json(const struct records *records, const struct records *earlier);

#endif
