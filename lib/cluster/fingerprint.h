/* Fingerprints by which a command can tell whether a node has the same cluster file. They are part
 * of a participant's status, so they must not change between versions. */
#ifndef LIB_CLUSTER_FINGERPRINT_H
#define LIB_CLUSTER_FINGERPRINT_H

#include "lib/cluster/cluster.h"

struct fingerprint {
    char text[24];
};

/* Covers the prefixes and their participants. */
struct fingerprint fingerprint_of_placement(const struct cluster *c);
/* Covers what a client needs to reach the coordinators: their addresses and keys. */
struct fingerprint fingerprint_of_coordinators(const struct cluster *c);

#endif
