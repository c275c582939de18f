/* Translates the answer of machine.h into HTTP. */
#ifndef TOOLS_GATEWAY_IDS_ANSWER_H
#define TOOLS_GATEWAY_IDS_ANSWER_H

#include "tools/gateway/api/plan.h"
#include "tools/gateway/api/preferences.h"
#include "tools/gateway/blocks/slots.h"
#include "tools/gateway/ids/attempts.h"
#include "tools/gateway/ids/machine.h"
#include "tools/gateway/tracing/commit_trace.h"

struct once_error {
    assent_status status;
    assent_txid txid;
    char sqlstate[6];
    uint32_t hot_op;
    node_id culprit; /* The participant that has refused the attempt, or 0. */
    bool is_final;   /* See ABORT_FINAL. */
    bool no_branch;  /* See ABORT_NO_BRANCH. */
    char why[512];
};

/* One request: its machine, and the texts and handles that the machine does not know. */
struct once {
    struct id_machine machine;
    struct request *request;
    assent *db;
    struct writer key;
    struct attempts attempts;
    struct sql_id id;
    struct plan plan;       /* It has no steps if the request has no body. */
    struct receipt receipt; /* What attempts write, or what was found. */
    enum receipt_origin origin;
    json_t *results; /* Those that this request's own commit has returned, or NULL. */
    struct preferences preferences;
    struct commit_trace trace;
    struct once_error attempt, read; /* The last of each that has failed. */
    struct once_error earlier;       /* The attempt that has failed before the last one. */
    struct loss_text loss;           /* That of the verdict. */
    struct once *fetches_too;        /* The next request that shares its question about losses. */
    int questions;                   /* So many participants have yet to answer. */
    bool forced;                     /* As in struct id_result. */
    struct slot_claim *slots;
    struct pass pass; /* That of the gateway's intake. */
    uv_timer_t pause;
};

bool once_check_id(struct bytes id, struct refusal *no);
/* Returns the id that the request is about at present. It lives until the key changes. */
struct bytes once_id(const struct once *o);

/* Each of these five ends the request and frees *o. */
void answer_earlier_abort(struct once *o); /* It reports o->attempts.abort. */
void answer_machine(struct once *o);
void answer_refusal(struct once *o, const struct refusal *no);
void answer_error(struct once *o, assent_status status, const char *why);
void answer_unusable_receipts(struct once *o, assent_status status, const char *why);

/* Puts the reason and the message of the machine's abort into o->receipt. */
void answer_describe_abort(struct once *o);

#endif
