/* Who is let in (docs/reference/http-api.md, "Access"). */
#ifndef TOOLS_GATEWAY_HTTP_ACCESS_H
#define TOOLS_GATEWAY_HTTP_ACCESS_H

#include "tools/gateway/http/request.h"

/* What a token may do. Each scope includes the ones after it, and the default needs the most. */
enum scope { SCOPE_WRITE, SCOPE_READ, SCOPE_MONITOR, SCOPE_NONE };

/* Reads a token file; the caller frees the result with free(). A file without tokens is valid and
 * admits no caller. Returns NULL on failure, with the error in `why` (512 bytes or more). */
struct access *access_load(const char *token_file, char *why, size_t why_size);
int access_token_count(const struct access *a);

/* These two keep out other sites' pages, which a browser would allow to reach loopback. */
bool access_check_host(const struct request *r, struct refusal *no);
bool access_check_origin(struct request *r, struct refusal *no);
/* True as well if the gateway has no token file. */
bool access_check_token(struct request *r, enum scope needed, struct refusal *no);
/* Adds the headers that answer a CORS preflight, if the request comes from a browser. */
void access_allow_preflight(struct request *r);

#endif
