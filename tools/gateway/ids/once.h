/* The handlers of /v1/txn: a transaction happens at most once for each id that callers choose. */
#ifndef TOOLS_GATEWAY_IDS_ONCE_H
#define TOOLS_GATEWAY_IDS_ONCE_H

#include "tools/gateway/http/request.h"

/* Chooses an id and redirects there. So the caller has the id before anything is committed. */
void once_choose(struct request *r);
void once_commit(struct request *r);
void once_outcome(struct request *r);
/* Aborts the id unless it has an outcome. */
void once_cancel(struct request *r);

#endif
