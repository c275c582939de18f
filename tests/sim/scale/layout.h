/* Large clusters, all of one pattern. Coordinators c1... have the first ids, one in a datacenter as
 * far as there are any. Participants p1... fill one datacenter after the other. Participant N holds
 * "pNNNN/" alone; each of the first third shares "rNNNN/" with one of the second and one of the
 * last third. Times are those that `assent init` writes. The client is "app". */
#ifndef TESTS_SIM_SCALE_LAYOUT_H
#define TESTS_SIM_SCALE_LAYOUT_H

#include "lib/cluster/cluster.h"

struct layout {
    int participants, datacenters, coordinators;
    uint16_t port; /* of all nodes: each has a loopback address of its own */
};

/* From three words in this order. False: there is no such cluster. */
bool layout_parse(struct layout *l, char *const word[3]);
/* Returns the cluster file, with the caller's reference. */
struct blob *layout_text(const struct layout *l);
/* Of a node, or with 0 of the client. No secret: the same in every run. */
struct noise_keypair layout_keys(node_id node);

#endif
