/* Authenticated connections to the other nodes and to clients, over libuv TCP
 * (docs/internals/architecture.md). One loop, one thread. Nodes listen; coordinators dial
 * participants, and coordinators of a higher id; clients dial whom they need. A dialled peer is
 * dialled again with a randomised back-off, 50 ms to 1 s, for as long as the transport lives.
 * Messages sent in one loop turn are sealed and written together. Sends are not acknowledged: a
 * message is lost with its connection, as the protocol allows.
 *
 * What is sent leaves before the loop waits for events again, unless it was sent from a uv_prepare
 * callback. A client's transport writes no log lines: a library keeps quiet. SIGPIPE must be
 * ignored by the process or blocked in the loop's thread: libuv writes to sockets that peers have
 * closed. */
#ifndef LIB_NETWORK_TRANSPORT_H
#define LIB_NETWORK_TRANSPORT_H

#include <uv.h>

#include "lib/protocol/msg.h"
#include "lib/cluster/cluster.h"

struct transport;

/* An authenticated connection. Valid until `down` returns. */
struct peer {
    uint64_t conn; /* unique within the process */
    enum role role;
    node_id node; /* 0 for clients */
    uint32_t incarnation;
    uint16_t protocol; /* This and the next field are those of its hello. */
    bool file_came_with_map;
    struct client_name name;
    uint32_t rtt_us; /* from pings, 0 = not known yet */
    /* The peer's wall clock less ours, and ours less the monotonic clock, when a ping measured
     * them. Ours may have stepped since, so use transport_clock_ahead_ms(). */
    int64_t clock_ahead_ms, own_over_ms;
};

struct transport_handlers {
    void *arg;
    void (*up)(void *arg, const struct peer *peer);
    void (*down)(void *arg, const struct peer *peer, const char *why);
    /* m is borrowed: msg_ref to keep it. Roles were checked (msg_allowed), and for messages with a
     * head the epoch and set hash; PING and PONG never get here. */
    void (*message)(void *arg, const struct peer *peer, struct msg *m);
    /* A dialled peer could not be reached, or refused; for clients' error messages. May be NULL.
     * Called for every attempt. */
    void (*dial_failed)(void *arg, node_id node, enum connect_cause cause, const char *why);
    /* A client of the cluster file was refused, because its protocol is too old. May be NULL. */
    void (*outdated)(void *arg, const struct client_name *client);
};

/* Zero means the value of lib/base/limits.h; tests set less. */
struct transport_bounds {
    uint32_t handshake_timeout_ms;
    uint32_t ping_interval_ms;
    uint32_t peer_silent_ms;
    uint32_t handshakes;
    uint32_t clients;
    size_t send_queue_bytes;
};

struct transport_config {
    const struct cluster *cluster; /* borrowed, outlives the transport */
    /* The cluster file that was read, if another one is in force: who is not found at the address
     * in force, which may be wrong, is looked for at the one that is there. Borrowed; or NULL. */
    const struct cluster *file;
    struct noise_keypair keys; /* copied */
    struct hello self;
    const char *datacenter; /* where this is, for cluster_reach(); borrowed; NULL: not said */
    struct transport_bounds bounds;
    uint64_t (*wall_ms)(void); /* Unix milliseconds, for pings; NULL: the system's clock */
    /* If this is set, it may give a local address for a node that has the same host as this one. */
    bool (*find_neighbor)(const char *data_dir, const struct cluster_node *node,
                          struct sockaddr_storage *out);
    const char *data_dir; /* It is borrowed, and only passed to find_neighbor(). */
};

struct transport *transport_new(uv_loop_t *loop, const struct transport_config *config,
                                const struct transport_handlers *handlers);
/* Nodes: listens on its own address of the cluster file, or host and port if given. 0, or -1 with
 * `why` (256 bytes). port 0 takes a free one; *bound is the port taken. */
int transport_listen(struct transport *t, const char *host, uint16_t port, uint16_t *bound,
                     char *why, size_t why_size);
/* From now on this cluster file counts (borrowed, outlives the transport; the one before stays
 * needed, too). Connections with those whom it does not have, or under another key, are closed, and
 * `down` is called before this returns; who has another address is dialled there, once it is not
 * connected. Dialling new nodes is the owner's. */
void transport_change(struct transport *t, const struct cluster *cluster);
/* In place of the config's `file`, which is not needed any more. Borrowed. */
void transport_file(struct transport *t, const struct cluster *file);
/* Keeps a connection to a node from now on: dials unless the node has dialled us. Calling it again
 * does nothing; so does a node that the cluster file does not have. */
void transport_dial(struct transport *t, node_id node);
/* Stops dialling it and closes the connection, after what is queued; `down` is called before this
 * returns. */
void transport_hang_up(struct transport *t, node_id node);
/* Makes one handshake that the node will refuse (admission.h), unless it is dialled anyway. */
void transport_probe(struct transport *t, node_id node);
/* Copies the keys, and reconnects with them. */
void transport_rekey(struct transport *t, const struct noise_keypair *keys);
/* Queues the message (borrowed; it is encoded at once). ASSENT_UNREACHABLE: not connected, or to a
 * peer whose protocol is below msg_protocol();
 * ASSENT_OVERLOADED: the queue of that connection is full, nothing was queued; ASSENT_TOO_LARGE. */
assent_status transport_send(struct transport *t, struct addr to, const struct msg *m);
/* The connected peer of a node, or NULL. */
const struct peer *transport_peer(const struct transport *t, node_id node);
/* The peer's wall clock less ours, give or take rtt/2. It is valid once rtt_us is known. */
int64_t transport_clock_ahead_ms(const struct transport *t, const struct peer *peer);
/* Whether a connected node has said nothing for PEER_AWAY_MS: then others are asked first. */
bool transport_is_silent(const struct transport *t, node_id node);
/* Closes everything; `closed` is called on a later loop turn, when no handle is left, and the
 * transport is freed after it. Unsent bytes get up to drain_ms to leave. No handler is called any
 * more, and sends find nobody connected. May be called from a handler. */
void transport_close(struct transport *t, uint32_t drain_ms, void (*closed)(void *arg), void *arg);

/* Returns the addresses of all connected clients. The caller frees the array. */
struct addr *transport_client_addresses(const struct transport *t, size_t *n);

/* The clients that are connected, once for each key that they have proved. The caller frees it. */
struct transport_client {
    uint8_t key[NOISE_KEY_BYTES];
    struct client_name name;
    uint32_t connections;
};
struct transport_client *transport_clients(const struct transport *t, size_t *n);

/* Since transport_new, but `connections`: authenticated ones now. Bytes are those on the wire. */
struct transport_stats {
    uint64_t messages_in, messages_out; /* pings included */
    uint64_t bytes_in, bytes_out, writes;
    uint64_t refused; /* peers that were not admitted, and connections over a bound */
    uint64_t connections;
};
void transport_stats(const struct transport *t, struct transport_stats *out);

#endif
