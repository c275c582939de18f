/* Joins the nodes' records of one transaction into one timeline. It compares no clocks: a link's
 * time is the leader's round trip less the participant's own time, half in each direction. */
#ifndef TOOLS_STATUS_ACTIVITY_TIMELINE_H
#define TOOLS_STATUS_ACTIVITY_TIMELINE_H

#include "tools/status/activity/records.h"

struct interval {
    node_id node;     /* It is 0 for the client. */
    const char *kind; /* A constant name, such as "lock" or "link". */
    uint64_t start_us, duration_us;
    uint64_t weight_us; /* How much it delayed the transaction, or 0 if another wait hid it. */
    json_t *text;       /* It completes "it waited for". */
    const struct blocker *blocker; /* It can be NULL. */
};

/* It points into its records. */
struct timeline {
    const struct records *records;
    const struct activity
        *main; /* The leader's record or else another, or NULL if there is none. */
    const struct node_item *leader;    /* It can be NULL. */
    const struct node_item *recoverer; /* It is NULL unless it decided in place of the leader. */
    assent_status status;
    node_id home, culprit;
    uint64_t total_us;
    size_t n;
    struct interval *interval;
};

/* Free the result with timeline_free(). */
struct timeline timeline_build(const struct records *records);
void timeline_free(struct timeline *t);

#endif
