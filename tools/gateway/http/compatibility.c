#include "tools/gateway/http/compatibility.h"

#include <inttypes.h>

#include "clients/c/admin.h"
#include "lib/base/number.h"
#include "lib/protocol/protocol.h"
#include "lib/system/log.h"

#define QUOTED(number)  #number
#define TEXT_OF(number) QUOTED(number)

static constexpr uint64_t LOG_PAUSE_MS = 60'000;
static constexpr uint32_t REPORT_MS = 5'000;

const char *compatibility_number(void)
{
    return TEXT_OF(PROTOCOL_NUMBER);
}

/* An application repeats its requests, so only one refusal a minute is logged, and reported to the
 * nodes for `assent status`. */
static void report_outdated(struct gateway *g, const char *package, const char *message)
{
    g->counts.outdated++;
    if (uv_now(g->loop) < g->next_outdated_log_ms)
        return;
    g->next_outdated_log_ms = uv_now(g->loop) + LOG_PAUSE_MS;
    LOG(LOGGER_WARN, "gateway.outdated_package", message);
    if (g->db == NULL)
        return;
    struct blob *name = blob_new(bytes_of(package, strnlen(package, NAME_BYTES_MAX)));
    admin_ask_uv(g->db, &(struct nodes_question){.type = MSG_STATUS, .body = name}, REPORT_MS,
                 admin_answers_discard, NULL);
    blob_unref(name);
}

bool compatibility_check(struct request *r, struct refusal *no)
{
    const char *text = request_header(r, COMPATIBILITY_HEADER);
    int64_t number;
    if (text == NULL)
        return true;
    if (!number_parse(bytes_of_text(text), &number) || number < 0)
        return refuse_invalid(no,
                              "the header " COMPATIBILITY_HEADER " must be a number, such as %d",
                              PROTOCOL_NUMBER);
    if (number > PROTOCOL_NUMBER)
        return refuse(no, 400, "OUTDATED_GATEWAY",
                      "the gateway is older than this package; upgrade all gateways before the "
                      "packages");
    if (number >= PROTOCOL_MIN)
        return true;
    const char *package = request_header(r, "User-Agent");
    if (package == NULL)
        package = "without a name";
    refuse(no, 400, "OUTDATED_PACKAGE",
           "the package %.64s uses protocol %" PRId64 ", but this gateway needs at least %d; "
           "install release " PROTOCOL_MIN_RELEASE " of the package, or a later one",
           package, number, PROTOCOL_MIN);
    report_outdated(r->gateway, package, no->message);
    return false;
}
