/* What the reads of a committed transaction gave: an array with one element for each step. */
#ifndef TOOLS_GATEWAY_API_RESULTS_H
#define TOOLS_GATEWAY_API_RESULTS_H

#include "tools/gateway/api/plan.h"
#include "tools/gateway/http/request.h"

bool results_wanted(const struct plan *p);
/* From the commit's own answer, as a new reference; NULL: they were lost on the way. */
json_t *results_of(const struct plan *p, const assent_txn *t);

struct results_recovery {
    struct request *request; /* is charged for the memory */
    const struct plan *plan;
    struct bytes receipt_key;
    assent_version version; /* of the receipt */
    enum receipt_origin origin;
    uint32_t timeout_ms;
    /* Owns the results, in which those that no longer exist are {"lost": "why"}. If they cannot
     * be read for now, they are NULL and `no` says why. It may be called at once. */
    void (*done)(json_t *results, const struct refusal *no, void *arg);
    void *arg;
};

/* Reads the results again from the versions that participants keep. The request, plan and key must
 * live until done() is called. */
void results_recover(const struct results_recovery *how);

#endif
