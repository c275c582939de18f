#include "tools/common/unanswered.h"

#include <string.h>

#include "clients/c/admin.h"
#include "lib/wire/channel.h"

enum unanswered_cause unanswered_cause(const assent_node *nodes, size_t n, size_t i)
{
    const char *why = nodes[i].why;
    if (nodes[i].reachable)
        return why[0] == '\0' ? UNANSWERED_NONE : UNANSWERED_LATE;
    if (admin_node_refused(nodes, n, i))
        return UNANSWERED_REFUSED;
    if (strstr(why, CHANNEL_OTHER_CLUSTER) != NULL)
        return UNANSWERED_OTHER_CLUSTER;
    if (strstr(why, CHANNEL_OTHER_KEY) != NULL || strstr(why, CHANNEL_NOT_ASSENT) != NULL)
        return UNANSWERED_OTHER_NODE;
    return strstr(why, CHANNEL_OTHER_VERSION) != NULL ? UNANSWERED_OTHER_VERSION : UNANSWERED_DOWN;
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
        [UNANSWERED_OTHER_VERSION] = "The node is running, but this program cannot talk to its "
                                     "version of Assent",
    };
    return advice[cause];
}
