/* Why a node has not answered, and what to do about it. A node that turns the caller away is
 * running, so the advice must not be to start or replace it. */
#ifndef TOOLS_COMMON_UNANSWERED_H
#define TOOLS_COMMON_UNANSWERED_H

#include <assent/assent.h>

/* This advice works even if no node accepts the caller. */
#define UNANSWERED_GET_THE_FILE                                                                    \
    "On the machine of a node, 'assent map --save FILE --data DIR' saves the active cluster file"

enum unanswered_cause {
    UNANSWERED_NONE,          /* The node has answered. */
    UNANSWERED_DOWN,          /* Nothing responds at its address. */
    UNANSWERED_LATE,          /* It is connected, but did not answer in time. */
    UNANSWERED_REFUSED,       /* It does not admit this client. */
    UNANSWERED_OTHER_CLUSTER, /* A node of another cluster has its address. */
    UNANSWERED_OTHER_NODE,    /* Another node, or another program, has its address. */
    UNANSWERED_OTHER_VERSION, /* Its release is too far from the caller's. */
    UNANSWERED_CAUSES,
};

/* `nodes` come from assent_nodes(). */
enum unanswered_cause unanswered_cause(const assent_node *nodes, size_t n, size_t i);

/* Whether the cause lies in the caller's cluster file, key or program. */
static inline bool unanswered_blames_caller(enum unanswered_cause cause)
{
    return cause >= UNANSWERED_REFUSED;
}

/* Returns whether the node runs, although it has not answered or has refused the question. */
bool unanswered_is_running(const assent_node *nodes, size_t n, size_t i);
/* Returns the index of the first node with such a cause, or n if there is none. */
size_t unanswered_find_callers_fault(const assent_node *nodes, size_t n);
/* What is wrong and what to do, for a cause that blames the caller. */
const char *unanswered_advice(enum unanswered_cause cause);

#endif
