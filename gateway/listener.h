/* The socket that --listen names. */
#ifndef GATEWAY_LISTENER_H
#define GATEWAY_LISTENER_H

#include <sysexits.h>

#include "gateway/gateway.h"

#define LISTENER_TEXT 512

/* The PATH of "unix:PATH"; NULL for any other address. */
const char *listener_path(const char *address);
/* A listening descriptor, and its URL in `said`. Else there is why not, and it gives -EX_CONFIG, or
 * -EX_UNAVAILABLE if a later start may succeed. */
int listener_open(const struct gateway *g, char said[LISTENER_TEXT]);

#endif
