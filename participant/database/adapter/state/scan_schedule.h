/* The time of the next recovery scan, and the result of the last one. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_STATE_SCAN_SCHEDULE_H
#define PARTICIPANT_DATABASE_ADAPTER_STATE_SCAN_SCHEDULE_H

#include "participant/database/adapter/state/context.h"

#define SCAN_INTERVAL_US 1000000u

/* Sets the time until the next scan, unless one is running. */
void scan_schedule_in(struct adapter *a, uint64_t delay_us);
/* Takes over a scan, and submits it. */
void scan_schedule_submit(struct adapter *a, struct job *scan);
/* Lets the next scan begin beside the running one, unless an abandoned scan is still running. */
void scan_schedule_abandon(struct adapter *a);
/* Frees the abandoned scan, which has ended. */
void scan_schedule_discard(struct adapter *a);
/* Makes the running scan the last one. */
void scan_schedule_ended(struct adapter *a);
bool scan_schedule_is_running(const struct adapter *a);
/* Lends the last scan that has ended, or returns NULL. */
const struct job *scan_schedule_last(const struct adapter *a);
uint64_t scan_schedule_age_us(const struct adapter *a);

#endif
