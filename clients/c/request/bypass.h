/* Decides when a request to a participant is also sent through coordinators, and through which
 * (docs/internals/partial-failures.md, "Relayed requests"). It is pure. */
#ifndef CLIENTS_C_REQUEST_BYPASS_H
#define CLIENTS_C_REQUEST_BYPASS_H

#include "clients/c/request/roster.h"

/* The state of one call. Zero it at the start, and whenever the participant has answered. */
struct bypass {
    node_id participant;
    uint32_t attempts;
    uint64_t since_us; /* When the call began to wait for that participant. */
    uint64_t due_us;   /* When bypass_step() must be called again, or UINT64_MAX. */
};

/* Call it after each step of a call, with the participant for which that waits, or 0. Returns the
 * coordinators through which to send the request now: bit n is the roster's n-th coordinator. */
uint64_t bypass_step(struct bypass *b, const struct roster *r, node_id participant,
                     uint64_t now_us);
/* Returns whether some coordinator might relay a request to this node. */
bool bypass_is_possible(const struct roster *r, node_id node);

#endif
