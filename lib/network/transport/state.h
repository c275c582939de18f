/* The state that the parts of the transport share. lib/network/transport.c lists its invariants. */
#ifndef LIB_NETWORK_TRANSPORT_STATE_H
#define LIB_NETWORK_TRANSPORT_STATE_H

#define uthash_malloc(size) xmalloc(size) /* its own way is exit() */
#include <uthash.h>

#include "lib/base/prng.h"
#include "lib/network/conn.h"
#include "lib/network/dialer.h"
#include "lib/network/limiter.h"
#include "lib/network/pings.h"
#include "lib/network/transport.h"

enum limited { LIMITED_BOUND, LIMITED_HANDSHAKE, LIMITED_HEAD, LIMITED_BROKEN, LIMITED_KINDS };

struct dial {
    struct dialer dialer; /* first: a dialer is its dial */
    struct transport *t;
    node_id node;
    bool wanted;
    uint32_t failures;
    int key; /* which of the node's keys the next attempt expects */
    struct contact *contact;
    struct limiter limiter;
};

struct contact {
    struct conn conn; /* first: a conn is its contact */
    struct transport *t;
    struct dial *dial; /* NULL for an accepted connection, and once it no longer matters */
    bool up;
    bool handshaking; /* accepted; counted in t->handshakes */
    bool over_bound;
    struct peer peer;
    struct pings pings;
    char refusal[CONN_WHY_BYTES];
    TAILQ_ENTRY(contact) link;
    TAILQ_ENTRY(contact) handshake_link;
    UT_hash_handle hh; /* t->by_conn */
};

struct transport {
    uv_loop_t *loop;
    struct transport_config config;
    struct transport_handlers handlers;
    struct conn_group group;
    struct prng prng;
    uv_prepare_t flush;
    bool closing, drained;
    bool quiet;
    void (*closed)(void *arg);
    void *closed_arg;
    uint32_t handles;
    uv_tcp_t *listener;
    uv_tcp_t
        *moved; /* It listens at the node's new address, if that has changed since the start. */
    bool listens_by_file; /* No option has overridden the address in the cluster file. */
    uint32_t handshakes;
    TAILQ_HEAD(, contact) contacts;
    /* accepted, and neither up nor closed: unproven, or being told why not; oldest first */
    TAILQ_HEAD(, contact) handshaking;
    struct contact *by_conn; /* clients */
    struct contact *by_node[NODES_MAX + 1];
    struct dial *dial[NODES_MAX + 1];
    uint32_t incarnation[NODES_MAX + 1]; /* highest seen */
    struct limiter limiter[LIMITED_KINDS];
    uint64_t messages_in, messages_out, refused, connections;
};

static inline struct contact *contact_of(struct conn *c)
{
    return (struct contact *)(void *)c;
}

/* transport.c */
void transport_log_limited(struct transport *t, struct limiter *l, const char *event,
                           const char *why, const char *peer, const char *address);
void transport_released(struct transport *t);
/* Once no contact is left nothing needs the flush handle. */
void transport_drained(struct transport *t);

/* contact.c */
struct contact *contact_new(struct transport *t, struct dial *dial);
void contact_handshake_over(struct contact *s);
void contact_gone(struct conn *c);
/* The contact no longer speaks for its dial. */
struct dial *contact_detach(struct contact *s);
/* Takes it off the tables; true if it was up, so that down() is due. */
bool contact_off(struct contact *s);
/* An open contact ends: closed already, or about to be by the caller. It may have been on its way
 * to be up. */
void contact_down(struct contact *s, const char *why);
/* The peer broke a rule. */
__attribute__((format(printf, 2, 3))) void contact_break(struct contact *s, const char *format,
                                                         ...);
void contact_failed(struct conn *c, const char *why);
const char *contact_verdict(struct conn *c);
void contact_open(struct conn *c);

/* messages.c */
assent_status contact_send(struct contact *s, const struct msg *m);
void contact_ping(struct contact *s);
void contact_frame(struct conn *c, struct bytes body);
void contact_tick(struct conn *c);

/* dial.c */
/* The attempt to reach the node ends, if there is one. */
void dial_drop_attempt(struct dial *dial);
/* A client's name is none of a place. */
const char *dial_host(const struct transport *t, const struct cluster_node *node, uint16_t *port);
void dial_failed(struct dial *dial, enum connect_cause cause, const char *why);
void dial_no_more(struct dial *dial);

/* accept.c */
void listener_close(struct transport *t);
/* Also listens at the node's address in the current cluster file, if `before` had another. */
void listener_follow(struct transport *t, const struct cluster *before);

#endif
