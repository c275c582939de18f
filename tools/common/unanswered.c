#include "tools/common/unanswered.h"

#include "clients/c/admin.h"

enum unanswered_cause unanswered_cause(const assent_node *nodes, size_t n, size_t i)
{
    static const enum unanswered_cause of[] = {
        [CONNECT_OTHER] = UNANSWERED_DOWN,
        [CONNECT_NOT_ASSENT] = UNANSWERED_OTHER_NODE,
        [CONNECT_OTHER_VERSION] = UNANSWERED_OTHER_VERSION,
        [CONNECT_OTHER_CLUSTER] = UNANSWERED_OTHER_CLUSTER,
        [CONNECT_OTHER_KEY] = UNANSWERED_OTHER_NODE,
        [CONNECT_DISOWNED] = UNANSWERED_REFUSED,
        [CONNECT_REFUSED] = UNANSWERED_REFUSED,
    };
    if (nodes[i].reachable)
        return nodes[i].why[0] == '\0' ? UNANSWERED_NONE : UNANSWERED_LATE;
    return of[admin_node_cause(nodes, n, i)];
}

bool unanswered_is_running(const assent_node *nodes, size_t n, size_t i)
{
    const enum unanswered_cause cause = unanswered_cause(nodes, n, i);
    return cause == UNANSWERED_LATE || cause == UNANSWERED_OTHER_VERSION;
}

size_t unanswered_find_callers_fault(const assent_node *nodes, size_t n)
{
    size_t i = 0;
    while (i < n && !unanswered_blames_caller(unanswered_cause(nodes, n, i)))
        i++;
    return i;
}

const char *unanswered_advice(enum unanswered_cause cause)
{
    static const char *const advice[UNANSWERED_CAUSES] = {
        [UNANSWERED_REFUSED] = "The node is running, but does not accept this client with this key "
                               "and cluster file. " UNANSWERED_GET_THE_FILE,
        [UNANSWERED_OTHER_CLUSTER] =
            "Your cluster file or credentials belong to another cluster than the node at that "
            "address: check --cluster, ASSENT_CREDENTIALS and "
            "ASSENT_CLUSTER. " UNANSWERED_GET_THE_FILE,
        [UNANSWERED_OTHER_NODE] = "Another node or program has that address, so your cluster file "
                                  "may be out of date. " UNANSWERED_GET_THE_FILE,
        [UNANSWERED_OTHER_VERSION] = "The node is running, but a release of Assent works only with "
                                     "the one before it and the one after it: see "
                                     "docs/guides/upgrade.md",
    };
    return advice[cause];
}
