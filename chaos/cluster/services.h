/* The HTTP services that the harness hosts for the workload `services`. They listen on loopback,
 * and ledger.h decides their responses. They do not verify signatures. */
#ifndef CHAOS_CLUSTER_SERVICES_H
#define CHAOS_CLUSTER_SERVICES_H

#include "chaos/cluster/ledger.h"

struct services;

/* Starts all services. Returns NULL after printing an error. */
struct services *services_start(uint64_t seed);
/* Stops them and frees the ledger. Accepts NULL. */
void services_free(struct services *s);

int services_port(const struct services *s, int service);
struct ledger *services_ledger(const struct services *s);

/* Between these two calls, some responses are mishaps, and each service is sometimes down. When
 * the second returns, all services are up. Both accept NULL. */
void services_begin_faults(struct services *s);
void services_end_faults(struct services *s);

#endif
