/* What a handler gets, and how it answers.
 *
 * A handler is called when the request has come whole and was let in. It answers exactly once, at
 * once or from a later callback of the loop, also when the gateway stops. The request lives until
 * then even if its caller has left, and must not be touched afterwards. */
#ifndef TOOLS_GATEWAY_HTTP_REQUEST_H
#define TOOLS_GATEWAY_HTTP_REQUEST_H

#include "tools/gateway/gateway.h"
#include "tools/gateway/http/head.h"
#include "tools/gateway/http/target.h"

#define REQUEST_TIMEOUT_MS_MAX 300000u

struct request {
    uint32_t retry_after_s; /* For a response with status 503 or 504. With 0, it is one second. */
    struct gateway *gateway;
    struct head head;
    struct target target; /* with the headers Assent-NAME as parameters */
    struct bytes rest;    /* of the path, where the route has {...}; a zero follows */
    struct writer body;
};

/* Returns the value without surrounding whitespace, or NULL if there is no such header. */
const char *request_header(const struct request *r, const char *name);
/* Returns true if the request has "If-None-Match: *". */
bool request_only_if_absent(const struct request *r);
/* A header of the answer, before that is given. Copies both. */
void request_set_header(struct request *r, const char *name, const char *value);

/* Counts memory that the handler holds for its response, until it answers. Returns false, with *no
 * filled, if other responses use up the gateway's limit. */
bool request_reserve(struct request *r, size_t bytes, struct refusal *no);

/* These two send status 503 instead if the body does not fit into that limit. */
/* Copies the body. */
void request_answer(struct request *r, unsigned code, const char *content_type, struct bytes body);
/* Takes the reference. */
void request_answer_json(struct request *r, unsigned code, json_t *json);
void request_refuse(struct request *r, const struct refusal *no);

/* An answer without an end. The request lives until closed(), the last call. No callback comes
 * from inside a call below. */
struct request_stream {
    void (*drained)(void *arg); /* all that was written has left */
    void (*probe)(void *arg);   /* must write something, to find out if the reader has left */
    void (*closed)(void *arg);
    void *arg;
};
void request_stream(struct request *r, const char *content_type, struct request_stream stream);
/* Copies the bytes. */
void request_write(struct request *r, struct bytes bytes);
/* Whether so much waits for its reader, or for all together, that no more should be written. */
bool request_backlogged(const struct request *r);
/* The same with a higher threshold, for data that has been fetched already. */
bool request_overfull(const struct request *r);
/* Ends the stream after what was written. */
void request_end(struct request *r);
/* Returns whether the caller has closed its side of the connection. */
bool request_is_abandoned(const struct request *r);

#endif
