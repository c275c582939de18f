/* HTTP: libmicrohttpd on the gateway's loop. */
#ifndef GATEWAY_SERVER_H
#define GATEWAY_SERVER_H

#include "gateway/listener.h"
#include "gateway/request.h"

/* Listens, and has its URL in `said`; or NULL, and there why not. */
struct server *server_start(struct gateway *g, char said[LISTENER_TEXT]);
/* Calls stopped() and frees the server once every handler has answered and all streams ended. */
void server_stop(struct server *s, void (*stopped)(struct gateway *g));
/* That of Basic authentication, for free(); NULL: none. */
char *server_password(const struct request *r);

#endif
