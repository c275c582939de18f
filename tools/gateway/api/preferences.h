/* How a caller wants its transaction to be committed. This is not part of the body, so a repeat may
 * differ in it. The client packages send these settings in the header Prefer (RFC 7240). */
#ifndef TOOLS_GATEWAY_API_PREFERENCES_H
#define TOOLS_GATEWAY_API_PREFERENCES_H

#include "lib/cluster/cluster.h"
#include "tools/gateway/api/plan.h"
#include "tools/gateway/http/request.h"

struct preferences {
    enum combine combine;
    bool next_names;     /* The answer to a commit should name the branches of the next one. */
    bool brief_evidence; /* The caller has generated the id, so its rows may be deleted early. */
};

bool preferences_read(const struct request *r, struct preferences *out, struct refusal *no);
/* Call it before the transaction gets its operations. */
void preferences_apply(const struct preferences *p, assent_txn *t);
/* Describes a committed transaction's group in a header of the response. */
void preferences_report(const struct preferences *p, const assent_txn *t, struct request *r);

#endif
