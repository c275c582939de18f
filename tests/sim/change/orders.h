/* People who change the cluster while it works: now and then one of them orders another cluster
 * file (docs/internals/reconfiguration.md, "Online changes"), made from the one that is in force as
 * far as they know. */
#ifndef TESTS_SIM_CHANGE_ORDERS_H
#define TESTS_SIM_CHANGE_ORDERS_H

#include "tests/sim/config.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/oracle.h"

struct orders;

/* With rig.config.order_every_us > 0, else NULL; the functions below take NULL, too. */
struct orders *orders_start(void);
void orders_free(struct orders *o);
/* Whether a replacement is under way. Until all coordinators know the successor, the cluster
 * tolerates no further loss. */
bool orders_need_all_coordinators(const struct orders *o);
/* An operator forces what the coordinators can never decide. False: there is no such thing. */
bool orders_force_stranded(struct orders *o);
bool orders_idle(const struct orders *o);
/* See targets_check(). */
bool orders_reached(struct orders *o);

struct orders_stats {
    uint64_t accepted, refused, unknown; /* unknown: no answer, or none in time */
    uint64_t steps; /* The coordinators have activated these files by themselves. */
};
void orders_stats(const struct orders *o, struct orders_stats *out);

#endif
