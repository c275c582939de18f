/* Checks that every reservation at a service ended as the outcome of its transaction says. */
#ifndef CHAOS_CHECK_RESERVATIONS_H
#define CHAOS_CHECK_RESERVATIONS_H

#include "chaos/check/finding.h"
#include "chaos/history/reservation.h"

/* `h` is a history of counters in which `other` of each add is the mask of the services that its
 * transaction called. `lost` is the mask of the services whose participant was lost permanently;
 * their reservations may stay open. There is no verdict unless one reservation was committed and
 * one aborted. */
enum verdict check_reservations(const struct history *h, const struct reservation *all, size_t n,
                                unsigned lost, struct finding *out);

#endif
