/* The cluster's time, as a handle estimates it from this host's clock. Any thread may read it. */
#ifndef CLIENTS_C_REQUEST_CLOCK_H
#define CLIENTS_C_REQUEST_CLOCK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/system/clock.h"

/* This host's clock may be wrong. Then the cluster's time is that of the coordinators: txids and
 * priorities are made by it, so that neither a slow clock nor a fast one costs anything. */
struct host_clock {
    /* The coordinators' clocks less the own, as far as F+1 of them have got; 0: less than a second,
     * or not known yet. */
    _Atomic int64_t behind_ms;
    _Atomic bool known;
    _Atomic uint64_t issued; /* the greatest timestamp of a commit or a read */
    uint32_t ahead_ms_max;   /* an own clock that is ahead is believed so far */
};

/* Unix time by the cluster's clocks; NULL: by the own. */
uint64_t clock_cluster_ms(const struct host_clock *c);
/* What of the own clock goes into timestamps. */
uint64_t clock_stamp_ms(const struct host_clock *c);

#endif
