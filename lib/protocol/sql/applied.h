/* The body of APPLIED, with which one database participant waits for the commit of another
 * (docs/internals/databases.md, "The order of commits"). Coordinators pass it on. */
#ifndef LIB_PROTOCOL_SQL_APPLIED_H
#define LIB_PROTOCOL_SQL_APPLIED_H

#include "lib/protocol/msg.h"

/* The numbers are part of the wire format. */
enum applied_step {
    APPLIED_ASK_EARLY = 0, /* The transaction may still abort. */
    APPLIED_ASK = 1,       /* It has committed. */
    APPLIED_DONE = 2,      /* The waiter has no reason to wait any longer. */
};

struct applied {
    enum applied_step step;
    struct txid txid;
    node_id waiter;
    node_id awaited; /* This participant has voted for the database that commits first. */
};

/* Returns the caller's reference. */
struct msg *applied_msg(const struct applied *body);
/* Returns false if the body is malformed. */
bool applied_decode(struct bytes body, struct applied *out);

#endif
