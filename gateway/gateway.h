/* assent-gateway: one Assent client that speaks HTTP and JSON (docs/http.md). Server, handlers and
 * libassent share one thread and its libuv loop, so nothing here may block. */
#ifndef GATEWAY_GATEWAY_H
#define GATEWAY_GATEWAY_H

#include <assent/uv.h>

#include "gateway/options.h"

struct gateway {
    struct options options;
    uv_loop_t *loop;
    assent *db;    /* of assent_open_uv; NULL once it is closed */
    bool stopping; /* no new request reaches a handler */
    struct access *access;
    struct server *server;
    struct sweeper *sweeper;
    struct watchers *watchers;
};

#endif
