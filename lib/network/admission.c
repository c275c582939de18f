/* See lib/network/admission.h. Who the peer is comes first: a stranger learns nothing of this node
 * but that its key is unknown. An epoch that differs is named all the same, since that is the usual
 * cause. */
#include "lib/network/admission.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Descriptors for clients and handshakes: with fewer a node would mostly refuse. */
#define ROOM_MIN   8u
#define NOT_LISTED "is not in this node's cluster file"
#define SAME_FILE  "start both with the same cluster file"

struct refusal {
    char *why;
    size_t size;
    bool disowns;
};

__attribute__((format(printf, 2, 3))) static bool refuse(struct refusal *r, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(r->why, r->size, format, args);
    va_end(args);
    return false;
}

static bool key_listed(const uint8_t (*listed)[NOISE_KEY_BYTES], int n, const uint8_t *key)
{
    for (int i = 0; i < n; i++)
        if (memcmp(listed[i], key, NOISE_KEY_BYTES) == 0)
            return true;
    return false;
}

static bool key_check(const struct hello *self, const struct hello *peer,
                      const uint8_t (*listed)[NOISE_KEY_BYTES], int n, const uint8_t *key,
                      struct refusal *r)
{
    if (key_listed(listed, n, key))
        return true;
    char hex[2 * NOISE_KEY_BYTES + 1], epochs[96] = "";
    bytes_hex(bytes_of(key, NOISE_KEY_BYTES), hex);
    if (self->epoch != peer->epoch && peer->epoch != admission_probe_epoch(self->epoch))
        snprintf(epochs, sizeof epochs, " (this node has epoch %" PRIu32 ", the peer %" PRIu32 ")",
                 self->epoch, peer->epoch);
    const char *advice = "check the peer's key file, and " SAME_FILE;
    if (peer->role == ROLE_CLIENT)
        advice =
            "use its current key. If that is lost, see 'assent help client rotate' and 'assent "
            "help client recover'";
    else if (self->file_came_with_map && self->role != ROLE_CLIENT)
        advice = "either it was replaced, and must stay switched off; or it is the replacement, "
                 "and waits until the change is applied";
    r->disowns = true;
    return refuse(
        r, "the key %.16s... is not one that this node's cluster file gives to %s '%s'%s; %s", hex,
        role_name(peer->role), peer->name, epochs, advice);
}

static bool node_check(const struct cluster *cluster, const struct hello *self,
                       const struct hello *peer, const uint8_t *key, struct refusal *r)
{
    const struct cluster_node *node = cluster_node(cluster, peer->node);
    r->disowns = node == NULL;
    if (node == NULL && self->role != ROLE_CLIENT && self->file_came_with_map)
        return refuse(r,
                      "%s '%s' with id %u " NOT_LISTED ", the active one: "
                      "either it was removed from the cluster, and may be switched off; or it is "
                      "new, and waits for 'assent apply'",
                      role_name(peer->role), peer->name, peer->node);
    if (node == NULL)
        return refuse(r, "%s '%s' with id %u " NOT_LISTED "; " SAME_FILE, role_name(peer->role),
                      peer->name, peer->node);
    if (strcmp(node->name, peer->name) != 0)
        return refuse(r,
                      "name of node %u differs: this node has '%s', the peer has '%s'; " SAME_FILE,
                      peer->node, node->name, peer->name);
    if (node->role != peer->role)
        return refuse(r, "role of '%s' differs: this node has %s, the peer has %s; " SAME_FILE,
                      peer->name, role_name(node->role), role_name(peer->role));
    if (!key_check(self, peer, (const uint8_t (*)[NOISE_KEY_BYTES])node->key, node->keys, key, r))
        return false;
    if (self->role != ROLE_CLIENT && peer->node == self->node)
        return refuse(r,
                      "'%s' is this node itself: either two copies of it are running, or its "
                      "address is wrong",
                      peer->name);
    return true;
}

static bool client_check(const struct cluster *cluster, const struct hello *self,
                         const struct hello *peer, const uint8_t *key, struct refusal *r)
{
    const struct cluster_client *client = cluster_client_named(cluster, peer->name);
    if (peer->node == 0 && strcmp(peer->name, CLUSTER_RECOVERY_CLIENT) == 0)
        return cluster_is_coordinator_key(cluster, key) ||
               refuse(r, "client '%s' needs the key of one of the cluster's current coordinators",
                      peer->name);
    r->disowns = client == NULL;
    if (client == NULL)
        return refuse(
            r, "client '%s' " NOT_LISTED "; an admin can add it with 'assent client add NAME'",
            peer->name);
    if (peer->node != 0)
        return refuse(r, "client '%s' claims node id %u, but clients have no node id", peer->name,
                      peer->node);
    return key_check(self, peer, (const uint8_t (*)[NOISE_KEY_BYTES])client->key, client->keys, key,
                     r);
}

bool admission_check(const struct cluster *cluster, const struct hello *self,
                     const struct hello *peer, const uint8_t key[NOISE_KEY_BYTES], char *why,
                     size_t why_size, enum connect_cause *cause)
{
    struct refusal r = {why, why_size, false};
    bool known = peer->role == ROLE_CLIENT ? client_check(cluster, self, peer, key, &r)
                                           : node_check(cluster, self, peer, key, &r);
    *cause = !known && r.disowns ? CONNECT_DISOWNED : CONNECT_OTHER;
    if (!known)
        return false;
    if (peer->protocol < PROTOCOL_MIN) {
        *cause = CONNECT_OTHER_VERSION;
        return refuse(&r, "%s '%s' " OUTDATED_ADVICE, role_name(peer->role), peer->name);
    }
    if (peer->epoch == admission_probe_epoch(self->epoch))
        return refuse(&r,
                      "'%s' is a member, but reports that the coordinators do not connect to it: "
                      "if this lasts, check its address",
                      peer->name);
    if (peer->epoch != self->epoch)
        return refuse(&r, "epoch differs: this node has %" PRIu32 ", the peer has %" PRIu32 "; %s",
                      self->epoch, peer->epoch,
                      peer->role == ROLE_CLIENT
                          ? "give the client the cluster file that the nodes use"
                          : SAME_FILE);
    if (peer->set_hash != self->set_hash && !peer->file_came_with_map && !self->file_came_with_map)
        return refuse(&r,
                      "coordinator set differs: this node has %016" PRIx64
                      ", the peer has %016" PRIx64 "; " SAME_FILE,
                      self->set_hash, peer->set_hash);
    return true;
}

uint32_t admission_descriptors(uint32_t nodes)
{
    return DESCRIPTORS_OWN + nodes + CONNECTIONS_MAX + HANDSHAKES_MAX;
}

bool admission_room(uint32_t descriptors, uint32_t nodes, uint32_t *clients, uint32_t *handshakes)
{
    uint32_t taken = DESCRIPTORS_OWN + nodes;
    uint32_t left = descriptors > taken ? descriptors - taken : 0;
    *handshakes = left / 4 < HANDSHAKES_MAX ? left / 4 : HANDSHAKES_MAX;
    *clients = left - *handshakes < CONNECTIONS_MAX ? left - *handshakes : CONNECTIONS_MAX;
    return left >= ROOM_MIN;
}

int admission_victim(const uint64_t *network, int n)
{
    int victim = 0, most = 0;
    for (int i = 0; i < n; i++) {
        int same = 0;
        for (int k = i; k < n; k++) /* from the oldest of a network on: all of it */
            same += network[k] == network[i];
        if (same > most) {
            most = same;
            victim = i;
        }
    }
    return victim;
}
