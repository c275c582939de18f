/* People who change the cluster while it works: now and then one of them orders another cluster
 * file (docs/internals/reconfiguration.md, "Online changes"), made from the one that is in force as
 * far as they know. */
#ifndef TESTS_SIM_CHANGE_ORDERS_H
#define TESTS_SIM_CHANGE_ORDERS_H

#include "tests/sim/config.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/oracle.h"

/* Nobody orders anything if rig.config.order_every_us is 0. */
void orders_start(void);
void orders_free(void);
/* Whether a replacement is under way. Until all coordinators know the successor, the cluster
 * tolerates no further loss. */
bool orders_need_all_coordinators(void);
/* An operator forces what the coordinators can never decide. False: there is no such thing. */
bool orders_force_stranded(void);
bool orders_idle(void);
/* See targets_check(). */
bool orders_reached(void);

struct orders_stats {
    uint64_t accepted, refused, unknown; /* unknown: no answer, or none in time */
    uint64_t steps; /* The coordinators have activated these files by themselves. */
};
struct orders_stats orders_stats(void);

#endif
