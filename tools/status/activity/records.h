/* The decoded answers of all nodes to one ACTIVITY query, and the words that describe them. */
#ifndef TOOLS_STATUS_ACTIVITY_RECORDS_H
#define TOOLS_STATUS_ACTIVITY_RECORDS_H

#include <jansson.h>

#include "clients/c/admin.h"
#include "lib/protocol/activity/activity.h"

struct node_item {
    node_id node;
    struct activity_item item;
};

struct records {
    const struct cluster *cluster; /* It lives as long as the handle. */
    size_t n;
    struct node_item *all;
    struct node_set down; /* These nodes have not answered, and not because of their version. */
    json_t *silent;       /* It has {node, why} for each node without a usable answer. */
};

/* Borrows the answers. Free the result with records_free(), which also accepts zeros. */
struct records records_read(const struct node_answers *answers);
void records_free(struct records *r);
/* Returns the first transaction record with this role at this node, or at any for 0, or NULL. */
const struct node_item *records_find(const struct records *r, enum activity_role role,
                                     node_id node);

/* Returns a name even if the cluster has no such node. */
const char *records_name(const struct records *r, node_id node);
enum sql_dialect records_dialect(const struct records *r, node_id node);

/* All of the following return new references, whose texts are safe to display. */
/* Returns the words that complete "it waited for". */
json_t *records_wait_text(const struct records *r, node_id node, const struct activity *a,
                          enum stage stage);
/* Returns JSON's null if there is no blocker. */
json_t *blocker_json(const struct blocker *b);
/* Each returns JSON's null for an empty text or an invalid txid. */
json_t *text_or_null(const char *text);
json_t *txid_or_null(const struct txid *txid);

#endif
