/* What the pings of one connection tell of its peer: how far it is, and its clock. Pure. */
#ifndef LIB_NETWORK_PINGS_H
#define LIB_NETWORK_PINGS_H

#include "lib/network/transport.h"

/* Pings whose answer may still come; a power of two. */
#define PINGS_WAITING 8u

struct pings {
    uint64_t sent;
    uint64_t sent_ns[PINGS_WAITING];
    uint64_t answered;    /* the token of the last PONG */
    uint64_t vouched_ms;  /* by a roll call the peer lived then; monotonic. 0: never */
    bool rested;          /* the last tick went without a PING */
    uint32_t rests;       /* so many more ticks may go without a PING */
    int64_t wall_over_ms; /* the own wall clock less the monotonic one, at the last PING */
};

/* The token of the next PING, which leaves now. */
uint64_t pings_send(struct pings *p, uint64_t now_ns);
/* A PONG: takes its round trip and clock over into the peer. One that answers no PING which may
 * still be answered tells nothing. */
void pings_hear(struct pings *p, const struct msg_ping *pong, uint64_t now_ns, uint64_t wall_ms,
                struct peer *peer);
/* How far the peer's wall clock is ahead of wall_ms. The estimate runs with the monotonic clock, so
 * a step of the own wall clock does not take it along. */
int64_t pings_ahead_ms(const struct peer *peer, uint64_t now_ns, uint64_t wall_ms);

/* Roll calls tell who lives (docs/internals/reconfiguration.md, "Lease groups"), so a connection
 * for whose peer they vouch is pinged only every two minutes, for round trip and clock. */

/* The peer lived at at_ms. False: that does not count, as it leaves pings unanswered. */
bool pings_vouch(struct pings *p, uint64_t at_ms);
/* At every tick: whether a PING must leave. `chance` is any random number. */
bool pings_due(struct pings *p, uint64_t now_ms, uint64_t wall_ms, uint64_t chance);
/* A PING of the peer: if its clock has stepped, it is measured at the next tick. */
void pings_compare(struct pings *p, const struct msg_ping *ping, uint64_t wall_ms,
                   const struct peer *peer);

#endif
