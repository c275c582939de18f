#include "tools/gateway/http/admit.h"

#include "tools/gateway/http/access.h"
#include "tools/gateway/http/compatibility.h"

#define METHODS "GET HEAD POST PUT DELETE OPTIONS TRACE PATCH" /* known, if not always allowed */

static bool take_parameter(struct request *r, const char *name, const char *value,
                           struct refusal *no)
{
    static const char *const known[] = {"level", "bound", "session", "timestamp", "timeout"};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcasecmp(name + strlen("Assent-"), known[i]) == 0)
            return target_add(&r->target, known[i], bytes_of(value, strlen(value)), no);
    if (strcasecmp(name, "Assent-Combine") == 0)
        return true; /* See api/preferences.h. */
    if (strcasecmp(name, "Assent-Label") == 0 || strcasecmp(name, COMPATIBILITY_HEADER) == 0)
        return true;
    return refuse_invalid(no,
                          "unknown header %.64s; the gateway accepts Assent-Level, Assent-Bound, "
                          "Assent-Session, Assent-Timestamp, Assent-Timeout, Assent-Label, "
                          "Assent-Combine and Assent-Protocol",
                          name);
}

/* Ignoring one of these headers could commit something that the caller did not ask for. */
static bool take_field(struct request *r, const char *name, const char *value, struct refusal *no)
{
    const bool writes = !head_is_read(&r->head);
    if (strcasecmp(name, "Content-Encoding") == 0 && *value != '\0' &&
        strcasecmp(value, "identity") != 0) {
        request_set_header(r, "Accept-Encoding", "identity");
        return refuse_invalid(
            no, "Content-Encoding %.32s is not supported; send the body uncompressed", value);
    }
    if (writes && strcasecmp(name, "Content-Range") == 0)
        return refuse_invalid(no, "Content-Range is not supported; send the whole body");
    if (writes &&
        (strcasecmp(name, "If-Match") == 0 || strcasecmp(name, "If-Unmodified-Since") == 0))
        return refuse_invalid(
            no, "%s is not supported on writes; add a 'check' or 'unchanged' operation instead",
            name);
    if (strcasecmp(name, "Expect") == 0 && *value != '\0' && strcasecmp(value, "100-continue") != 0)
        return refuse(no, 417, "EXPECTATION", "Expect must be 100-continue, not '%.64s'", value);
    return strncasecmp(name, "Assent-", strlen("Assent-")) != 0 ||
           take_parameter(r, name, value, no);
}

static bool take_fields(struct request *r, struct refusal *no)
{
    const struct head *h = &r->head;
    for (const char *name = head_next(h, NULL); name != NULL; name = head_next(h, name))
        if (!take_field(r, name, head_value(name), no))
            return false;
    return true;
}

static bool find_route(struct exchange *x)
{
    struct request *r = &x->request;
    struct refusal *no = &x->refusal;
    if (!word_among(r->head.method, METHODS))
        return refuse(no, 501, "NOT_IMPLEMENTED", "the gateway does not implement the method %.16s",
                      r->head.method);
    char *target = head_take_target(&r->head, x->target, no);
    if (target == NULL || !target_parse(target, &r->target, no) || !compatibility_check(r, no) ||
        !take_fields(r, no))
        return false;
    x->route = routes_find(r, no);
    return x->route != NULL;
}

static bool has(const struct exchange *x, enum route_trait trait)
{
    return x->route != NULL && (x->route->traits & trait) != 0;
}

void admit_request(struct exchange *x)
{
    struct request *r = &x->request;
    struct refusal *no = &x->refusal;
    const bool found = find_route(x);
    /* These checks also run for a request that is refused already. Their refusal takes precedence,
     * and an allowed origin needs the CORS headers to read the other one. */
    if ((!has(x, ROUTE_OPEN) && !access_check_host(r, no)) ||
        (!has(x, ROUTE_STATIC) && !access_check_origin(r, no)) || !found)
        return;
    x->tokens_loaded = r->gateway->tokens_loaded;
    if (!has(x, ROUTE_OPEN))
        access_check_token(r, x->route->scope, no);
}

void admit_again(struct exchange *x)
{
    const struct gateway *g = x->request.gateway;
    if (x->refusal.code == 0 && g->stopping && has(x, ROUTE_UNTIL_STOP))
        refuse_stopping(&x->refusal);
    if (x->refusal.code == 0 && x->tokens_loaded != g->tokens_loaded && !has(x, ROUTE_OPEN))
        access_check_token(&x->request, x->route->scope, &x->refusal);
}
