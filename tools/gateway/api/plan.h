/* The body of a transaction's request (docs/reference/http-api.md, "Operations"): read and checked
 * once, and built into a transaction for every attempt. */
#ifndef TOOLS_GATEWAY_API_PLAN_H
#define TOOLS_GATEWAY_API_PLAN_H

#include "tools/common/receipt.h"
#include "tools/gateway/api/span.h"
#include "tools/gateway/api/statement.h"
#include "lib/cluster/view.h"

#define PLAN_STEPS_MAX 16384u

enum step_kind {
    STEP_PUT,
    STEP_DELETE,
    STEP_ADD,
    STEP_GET,
    STEP_SCAN,
    STEP_EXISTS,
    STEP_ABSENT,
    STEP_VALUE,
    STEP_VERSION,
    STEP_AT_LEAST,
    STEP_UNCHANGED,
    STEP_EVENT,
    STEP_SQL,
    STEP_GUARD,
    STEP_BRANCH,
    STEP_CALL
};

struct step {
    enum step_kind kind;
    struct bytes key, value; /* of an event: its key and payload; of a call: its payload */
    struct span span;
    int64_t number; /* by, at_least, limit or since */
    assent_bounds bounds;
    assent_version version;
    const char *topic, *type, *branch, *service;
    struct statement statement;
};

struct cluster;

struct plan {
    json_t *json;           /* owns the steps' bytes */
    struct writer payloads; /* It owns the payloads of calls. */
    /* The same for bodies that differ only in spacing, escapes and the order of members. */
    char fingerprint[RECEIPT_FINGERPRINT_TEXT];
    size_t steps;
    struct step *step;
    bool no_wait;
    bool has_sql; /* a statement, a branch or a call */
    bool has_branch;
};

/* Fills a zeroed *out, which is to be freed either way. Refuses writes under `reserved`. */
bool plan_parse(struct bytes body, struct bytes reserved, struct plan *out, struct refusal *no);
void plan_free(struct plan *p);
/* Adds one operation for each step, in their order. */
bool plan_build(const struct plan *p, assent_txn *t, struct refusal *no);
/* Returns whether a branch was named for a participant that is no longer in the cluster. */
bool plan_is_outdated(const struct plan *p, const struct view *v);

/* Returns the participant in the name of a branch of this cluster, or 0 for any other step. */
node_id step_branch_node(const struct step *s, const struct view *v);
bool step_writes(const struct step *s);
bool step_has_result(const struct step *s);

#endif
