/* A datacenter is lost for a while, and followers take over: whether just that is lost which was
 * said before, of both prefixes the same, and whether all of it is kept apart where it was. Small
 * clusters of their own, as the other runs count on what was committed. */
#ifndef TESTS_SIM_RESCUE_FAILOVERS_H
#define TESTS_SIM_RESCUE_FAILOVERS_H

#include "tests/sim/run.h"

/* One of this seed. The verdict stays in rig.sim. */
void failover_seed(uint64_t seed, FILE *out, unsigned recent);

#endif
