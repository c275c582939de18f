/* The socket that --listen names. */
#ifndef GATEWAY_LISTENER_H
#define GATEWAY_LISTENER_H

#include "gateway/gateway.h"

#define LISTENER_TEXT 512

/* The PATH of "unix:PATH"; NULL for any other address. */
const char *listener_path(const char *address);
/* A listening descriptor, and its URL in `said`; or -1, and there why not. */
int listener_open(const struct gateway *g, char said[LISTENER_TEXT]);

#endif
