/* Decides what a client may request and see, from one table (docs/internals/rights.md). The
 * functions are pure, and borrow their arguments. */
#ifndef LIB_DAEMON_RIGHTS_H
#define LIB_DAEMON_RIGHTS_H

#include "lib/cluster/cluster.h"
#include "lib/protocol/msg.h"

struct requester {
    const struct cluster *cluster;   /* The active cluster file. */
    const struct cluster_node *node; /* The node that received the request. */
    const char *client;              /* The client's authenticated name. */
};

/* The parts of answers that a node omits for some clients. */
enum disclosure {
    DISCLOSE_LOCKED_KEYS,      /* The keys of an in-doubt transaction. */
    DISCLOSE_FOREIGN_CONTEXT,  /* The label, trace and id of another client's transaction. */
    DISCLOSE_KEY_BLOCKER,      /* A contended key, and its holder. */
    DISCLOSE_DATABASE_BLOCKER, /* A contended row or guard, and its holder. */
    DISCLOSURES,
};

/* Each returns whether the client has the right. If it does not, they write the detail of the
 * denial, which may be empty, to why[DETAIL_BYTES_MAX]. */
bool rights_allow_request(const struct requester *by, const struct msg *request, char *why);
bool rights_allow_operation(const struct requester *by, const struct op *op, char *why);

/* Returns whether an answer may include that part. For DISCLOSE_KEY_BLOCKER, `keys` is a read of
 * the key or range. The other parts ignore it, and it may then be NULL. */
bool rights_disclose(const struct requester *by, enum disclosure part, const struct op *keys);

#endif
