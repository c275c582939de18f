/* Background verification: the gateway periodically compares the replicas, as `assent verify` does.
 * A pass blocks, so it runs on a worker thread with its own client handle. */
#ifndef TOOLS_GATEWAY_MONITOR_VERIFIER_H
#define TOOLS_GATEWAY_MONITOR_VERIFIER_H

#include "tools/gateway/gateway.h"

struct verifier *verifier_start(struct gateway *g);
/* Frees the verifier on a later turn of the loop, after its current request has ended. */
void verifier_stop(struct verifier *v);
void verifier_write_metrics(const struct verifier *v, struct writer *out);

#endif
