/* The connection between an admin command and a joining machine: one JSON request and one JSON
 * reply over the secure channel, with keys derived from the token. All calls block. */
#ifndef TOOLS_CLI_JOIN_LINK_H
#define TOOLS_CLI_JOIN_LINK_H

#include <jansson.h>

#include "lib/cluster/cluster.h"
#include "tools/cli/join/token.h"

#define LINK_WHY_BYTES 512

enum link_result {
    LINK_OK,
    LINK_FAILED,      /* There was no connection, or it broke. */
    LINK_OTHER_TOKEN, /* The peer speaks this protocol, but has another token. */
    LINK_NODE,        /* The peer is a node or a client of some cluster. */
};

/* Sends the request (borrowed). After LINK_OK the caller owns *reply; otherwise `why` is set. */
enum link_result link_call(const char *host, uint16_t port, const struct join_token *token,
                           const json_t *request, json_t **reply, char why[LINK_WHY_BYTES]);
/* Returns a listening socket, or -1 with the reason in `why`. */
int link_listen(const char *host, uint16_t port, char why[LINK_WHY_BYTES]);
/* Waits up to wait_ms for one connection, and serves it. answer() is called only for a peer that
 * has proved the token; it borrows the request and returns a new reference. */
enum link_result link_serve(int listener, int wait_ms, const struct join_token *token,
                            json_t *(*answer)(const json_t *request, void *arg), void *arg);
/* Returns whether the node runs at this address and proves its key. It needs no client key, because
 * it hangs up before the node would ask who is calling. */
bool link_probe(const uint8_t cluster[CLUSTER_ID_BYTES], const struct cluster_node *node,
                const char *host, uint16_t port, char why[LINK_WHY_BYTES]);

#endif
