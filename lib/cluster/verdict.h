/* Judges what became of a transaction. The library, the CLI, the shell and the gateway only
 * translate the verdict (docs/guides/retries.md). */
#ifndef LIB_CLUSTER_VERDICT_H
#define LIB_CLUSTER_VERDICT_H

#include "lib/cluster/loss.h"

/* A node that has not answered, or has denied the question, adds nothing to these. */
struct outcome_facts {
    struct txid txid;
    assent_status decision; /* As the coordinators or a receipt have it. */
    hlc_ts commit_ts;
    bool forced;    /* An operator has forced the opposite outcome at some participant. */
    node_id undone; /* This database or service has not ended its part as decided, or 0. */
    node_id unsure; /* This one has lost the evidence of its part, or 0. */
    const struct losses_recorded *losses; /* It is NULL if no coordinator has listed them. */
    enum {
        KEYS_UNKNOWN,
        KEYS_NONE,     /* All present participants have answered, and none with keys took part. */
        KEYS_AFFECTED, /* It wrote a key under each of the losses. */
    } keys;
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
};

struct verdict verdict_of(const struct outcome_facts *facts);

#endif
