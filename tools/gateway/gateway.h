/* assent-gateway: one Assent client that speaks HTTP and JSON (docs/reference/http-api.md). Server,
 * handlers and libassent share one thread and its libuv loop, so nothing here may block. */
#ifndef TOOLS_GATEWAY_GATEWAY_H
#define TOOLS_GATEWAY_GATEWAY_H

#include <assent/uv.h>

#include "lib/protocol/admission/intake.h"
#include "tools/gateway/ids/machine.h"
#include "tools/gateway/options.h"

#define GATEWAY_CODES 600

struct gateway_counts {
    uint64_t answers[GATEWAY_CODES]; /* by HTTP status, since the start */
    uint64_t overloads[BOTTLENECK_KINDS];
    uint64_t deadlocks; /* The reports of blocks that were answered with a deadlock. */
    uint64_t outdated;  /* The requests that were refused for their low protocol number. */
    uint32_t watchers;
    size_t unsent_bytes; /* of all streams */
    size_t answer_bytes; /* of all other responses that are being built or sent */
};

struct gateway {
    struct options options;
    uv_loop_t *loop;
    assent *db;    /* of assent_open_uv; NULL once it is closed */
    bool stopping; /* running requests are finished, and no new watch begins */
    struct gateway_counts counts;
    struct access *access;
    uint32_t tokens_loaded; /* how often the token file has been read */
    /* These are the stamps of the secret files at the last load and at the last poll. */
    struct {
        uint64_t loaded, seen;
    } tokens, certificate;
    uint64_t overloaded_until_ms;  /* By uv_now(). It has recently turned a request away. */
    uint64_t next_report_ms;       /* By uv_now(). It may then tell the nodes of a refusal. */
    uint64_t next_outdated_log_ms; /* By uv_now(). It may then log an outdated package. */
    bool revoked;                  /* It has logged that the cluster refuses its key. */
    struct monitor *monitor;
    struct writer top_requests; /* It has pointers to the requests that wait for /top.json. */
    struct exporter *exporter;  /* It is NULL unless spans are exported. */
    bool probing;               /* A readiness probe is asking the nodes. */
    struct known_losses losses;
    struct once *unsent_fetch; /* This request is about to ask for them, or it is NULL. */
    struct intake intake;
    uv_idle_t intake_turn; /* It is active while the intake is spent. */
    struct liveness *liveness;
    struct slots *slots;
    struct server *server;
    struct sweeper *sweeper;
    struct verifier *verifier;
    struct watchers *watchers;
};

#endif
