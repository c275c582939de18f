/* Which handler answers which request. tools/gateway/openapi.json describes those for
 * applications. */
#ifndef TOOLS_GATEWAY_ROUTES_H
#define TOOLS_GATEWAY_ROUTES_H

#include "tools/gateway/http/access.h"

enum route_trait {
    ROUTE_BODY = 1,        /* takes a body */
    ROUTE_OPEN = 2,        /* needs no token and accepts any Host: it reveals no data */
    ROUTE_STATIC = 4,      /* a file of the live page, which any Origin may fetch */
    ROUTE_WHEN_FULL = 8,   /* is also served beyond the connection limit */
    ROUTE_UNTIL_STOP = 16, /* gets status 503 while the gateway is stopping */
    ROUTE_PROBE = ROUTE_OPEN | ROUTE_WHEN_FULL | ROUTE_UNTIL_STOP
};

struct route {
    const char *method;     /* GET answers HEAD as well */
    const char *path;       /* "{...}" at its end stands for all the rest */
    const char *parameters; /* separated by spaces; others are refused */
    void (*handler)(struct request *r);
    unsigned traits;
    enum scope scope; /* A token needs it, unless the route is open. */
};

/* Sets r->rest. NULL: there is none, or it does not take these parameters. */
const struct route *routes_find(struct request *r, struct refusal *no);

#endif
