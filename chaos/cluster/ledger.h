/* The behavior of the harness's services, without HTTP: the ledger records each call and chooses
 * its response, which is sometimes a mishap. Any thread may use it. */
#ifndef CHAOS_CLUSTER_LEDGER_H
#define CHAOS_CLUSTER_LEDGER_H

#include <stdio.h>

#include "chaos/history/reservation.h"
#include "lib/base/bytes.h"

/* The participants of the harness wait this long for a response. */
#define LEDGER_CALL_TIMEOUT_MS 1000

enum mishap {
    MISHAP_NONE,
    MISHAP_SLOW,      /* The response is delayed, sometimes beyond the timeout. */
    MISHAP_STATUS,    /* Its status is neither a success nor a refusal. */
    MISHAP_HANG_UP,   /* The connection closes without a response. */
    MISHAP_GARBAGE,   /* The response is not HTTP. */
    MISHAP_CUT_SHORT, /* The connection closes inside the body. */
    MISHAP_OVERSIZED, /* The body exceeds the contract's limit. */
    MISHAPS
};

struct ledger_response {
    enum mishap mishap;
    unsigned status; /* It is 0 if the mishap leaves no status. */
    uint32_t delay_ms;
    char body[32];

    /* These are for ledger_responding(). */
    struct reservation *reservation;
    bool is_prepare;
};

struct ledger;

struct ledger *ledger_new(uint64_t seed);
/* From now on, each call is a line in `log`, which the ledger closes. */
void ledger_log_to(struct ledger *l, FILE *log);
void ledger_free(struct ledger *l);
void ledger_allow_mishaps(struct ledger *l, bool allowed);

/* Records a call with this body. A body that no workload can have caused gets status 400. */
struct ledger_response ledger_call(struct ledger *l, int service, struct bytes body);
/* Records the response. Call it after the delay and before sending the first byte. */
void ledger_responding(struct ledger *l, const struct ledger_response *response);

/* Writes the payload with which an operation of a workload calls a service, and returns `out`. */
const char *ledger_payload(int load, uint32_t op, char out[64]);
/* Records the result that the operation's client received from a service. */
void ledger_result(struct ledger *l, int service, int load, uint32_t op, struct bytes result);
/* Returns a copy of the reservations of one workload, which the caller frees. */
struct reservation *ledger_reservations(struct ledger *l, int load, size_t *n);

#endif
