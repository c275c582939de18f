/* Judges what became of a transaction. The library, the CLI, the shell and the gateway only
 * translate the verdict (docs/guides/retries.md). */
#ifndef LIB_CLUSTER_VERDICT_H
#define LIB_CLUSTER_VERDICT_H

#include "lib/cluster/loss.h"

/* What a database or a service has said about its part. Each overrides those before it. */
enum part_report {
    REPORT_MISSING, /* It has not answered, cannot tell yet, or has denied the question. */
    REPORT_APPLIED,
    REPORT_UNDONE, /* It has not ended its part as decided. */
    /* It has lost the evidence of its part. A question without an id gets the report above. */
    REPORT_UNSURE,
};

struct outcome_facts {
    struct txid txid;
    assent_status decision;
    hlc_ts commit_ts;
    uint32_t later_ms; /* If that is only a lower bound, the commit can be this much later. */
    enum {
        SOURCE_COORDINATORS,
        SOURCE_RECEIPT,
        SOURCE_COPY,     /* A receipt whose txid and timestamp may be those of a restore. */
        SOURCE_EVIDENCE, /* The receipt is lost, but a database or a service has the commit. */
    } source;            /* Where the decision comes from. */
    bool is_branch;      /* `txid` is the id of a branch, and not that of its transaction. */
    bool forced;         /* An operator has forced the opposite outcome at some participant. */
    struct participants parts;
    enum part_report report[PARTICIPANTS_MAX];
    const struct losses_recorded *losses; /* It is NULL if the coordinators have not listed them. */
    enum {
        KEYS_UNKNOWN,
        KEYS_NONE,   /* All present participants have answered, and none with keys took part. */
        KEYS_LISTED, /* It has written exactly the following keys. */
    } keys;
    size_t writes;
    const struct bytes *write;
    const struct cluster *cluster; /* It places those keys. */
};

enum verdict_kind {
    VERDICT_UNKNOWN, /* Asking again can help, unless the decision is ASSENT_EXPIRED. */
    VERDICT_COMMITTED,
    VERDICT_ABORTED,
    VERDICT_MIXED,
    VERDICT_PART_MAY_BE_LOST, /* It has committed, but a database cannot show its part. */
    VERDICT_KEYS_MAY_BE_LOST, /* It has committed within a loss. */
    VERDICT_FORGOTTEN,        /* Its abort was presumed by a cluster that has been restored. */
};

struct verdict {
    enum verdict_kind kind;
    node_id node;            /* The participant that is the cause, or 0. */
    const struct loss *loss; /* The loss among the facts that is the cause, or NULL. */
    bool unconfirmed;        /* Not every database and service has shown its part. */
};

/* Translates a participant's answer to OP_FINISHED. */
enum part_report verdict_report_of(assent_status answer);
/* Adds a participant's report to the facts. If they are full, it replaces a lower one. */
void verdict_add_report(struct outcome_facts *facts, node_id node, enum part_report report);
struct verdict verdict_of(const struct outcome_facts *facts);

#endif
