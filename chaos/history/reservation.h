/* What a service of the harness has seen of one reservation
 * (docs/reference/service-contract.md). */
#ifndef CHAOS_HISTORY_RESERVATION_H
#define CHAOS_HISTORY_RESERVATION_H

#include <stdbool.h>
#include <stdint.h>

#define RESERVATION_SERVICES 2
#define RESERVATION_ID_BYTES 65

struct reservation {
    char id[RESERVATION_ID_BYTES];
    int service;
    /* The payload of the first call names the workload, and the operation in its history. */
    int load;
    uint32_t op;

    uint32_t prepares, commits, aborts; /* These count all calls, whatever the response was. */
    bool refused;
    bool promised;     /* The service sent a complete, successful response to a prepare. */
    bool confirmed;    /* It sent a successful status for a commit or an abort. */
    bool early_commit; /* A commit arrived before the reservation was promised. */
    bool altered;      /* A later call had another body, or the client got another result. */
};

/* Returns "seats" or "rooms", which are also the names of the participants. */
static inline const char *reservation_service_name(int service)
{
    return service == 0 ? "seats" : "rooms";
}

#endif
