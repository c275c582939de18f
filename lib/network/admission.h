/* Whether a peer that proved its key is who the cluster file says, and has the same cluster file;
 * and who must go when too many have not proved anything yet. */
#ifndef LIB_NETWORK_ADMISSION_H
#define LIB_NETWORK_ADMISSION_H

#include "lib/cluster/cluster.h"

/* False, with the reason and what to do in `why`. Both ends check: the peer is a node of the file,
 * by id, name, role and one of its keys, or a client by name and key; never this node itself; and
 * epoch and coordinator set are equal; and the peer's protocol is supported. `key` is the peer's,
 * as it proved it. *cause is CONNECT_DISOWNED if the file lacks the peer or that key,
 * CONNECT_OTHER_VERSION if the peer is too old, and otherwise CONNECT_OTHER. */
bool admission_check(const struct cluster *cluster, const struct hello *self,
                     const struct hello *peer, const uint8_t key[NOISE_KEY_BYTES], char *why,
                     size_t why_size, enum connect_cause *cause);

/* How many clients and handshakes so many file descriptors leave room for, when `nodes` others have
 * theirs; at most CONNECTIONS_MAX and HANDSHAKES_MAX. False if it is too few to serve anybody. */
bool admission_room(uint32_t descriptors, uint32_t nodes, uint32_t *clients, uint32_t *handshakes);
/* The descriptors that leave room for all. */
uint32_t admission_descriptors(uint32_t nodes);

/* Which of n > 0 connections that have not authenticated yet, oldest first, gives way to a newer
 * one: the oldest of the network (conn_network) that has the most. So one network can only crowd
 * out itself, and whoever idles makes room for whoever comes after. */
int admission_victim(const uint64_t *network, int n);

/* A node asks whether it is still a member by a handshake with this epoch. Every version refuses
 * that handshake, so it cannot displace a connection, but names an unknown identity first. */
static inline uint32_t admission_probe_epoch(uint32_t epoch)
{
    return ~epoch;
}

#endif
