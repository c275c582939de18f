/* The header Assent-Protocol, with which a client package and a gateway recognize each other's
 * release (docs/reference/http-api.md, "Protocol number"). */
#ifndef TOOLS_GATEWAY_HTTP_COMPATIBILITY_H
#define TOOLS_GATEWAY_HTTP_COMPATIBILITY_H

#include "tools/gateway/http/request.h"

#define COMPATIBILITY_HEADER "Assent-Protocol"

/* Returns the gateway's own number, as the header's value. */
const char *compatibility_number(void);
/* Returns false, with *no filled, if the request has a number that the gateway does not serve. */
[[nodiscard]] bool compatibility_check(struct request *r, struct refusal *no);

#endif
