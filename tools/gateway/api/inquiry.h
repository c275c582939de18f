/* Finds out what a missing receipt means, from the recorded losses and from the evidence in
 * databases and services (docs/internals/outcomes.md). */
#ifndef TOOLS_GATEWAY_API_INQUIRY_H
#define TOOLS_GATEWAY_API_INQUIRY_H

#include "lib/wire/sql_id.h"
#include "tools/gateway/api/plan.h"
#include "tools/gateway/http/request.h"

/* What the gateway will do if the id is unused. */
enum inquiry_purpose { INQUIRY_TO_COMMIT, INQUIRY_TO_ABORT, INQUIRY_TO_CANCEL, INQUIRY_TO_LOOK };

enum inquiry_finding {
    INQUIRY_UNUSED,
    INQUIRY_COMMITTED,
    INQUIRY_OUTDATED,  /* It has not committed, and must not, because its abort may be lost. */
    INQUIRY_LATER,     /* Another inquiry may find out more. */
    INQUIRY_FORGOTTEN, /* Nothing can tell whether the id has committed. */
};

struct inquiry {
    struct gateway *gateway;
    const struct plan *plan;
    struct bytes key; /* That of the receipt. */
    struct sql_id id;
    /* These Unix times are UINT64_MAX if they are not known. The id was generated at `made_ms`, and
     * the request existed at `seen_ms`. */
    uint64_t made_ms, seen_ms;
    bool may_be_repeat; /* The request is old enough to have been sent before a loss. */

    enum inquiry_purpose purpose;
    uint32_t timeout_ms;
    void (*done)(enum inquiry_finding finding, void *arg);
    void *arg;
    struct loss loss; /* The last that may have taken the receipt. Its to_ms is 0 if none has. */
    int waiting;
    node_id silent;     /* A participant that cannot tell for now, or 0. */
    bool has_committed; /* An earlier inquiry has found evidence, but not all answers. */
    bool disproved;     /* A participant would have evidence of this request, and has none. */

    struct sql_evidence evidence;  /* For INQUIRY_COMMITTED. */
    struct participants databases; /* Those that are known to have had a part in that commit. */
    node_id undone;                /* One of them that has not applied its part, or 0. */
    node_id lacking;               /* One of them that has no evidence of its part, or 0. */
    char why[768];                 /* For the last three findings. */
};

/* Fills a zeroed *q. The plan, which can be empty, and the key must live as long as *q. */
void inquiry_init(struct inquiry *q, const struct request *r, const struct plan *plan,
                  struct bytes key);
/* Each of its two steps takes at most timeout_ms. done() can be called at once. */
void inquiry_start(struct inquiry *q, enum inquiry_purpose purpose, uint32_t timeout_ms,
                   void (*done)(enum inquiry_finding finding, void *arg), void *arg);
/* Returns a loss that may have discarded writes of the id's commit with this version, or NULL. With
 * a plan, the loss has certainly done so. The pointer lives until the next turn of the loop. */
const struct loss *inquiry_discarded(const struct inquiry *q, const assent_version *commit);

#endif
