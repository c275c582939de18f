/* Once a second, the recovery scan asks the database what is prepared there. This module collects
 * the other modules' tasks for each scan, and distributes the results. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_RECOVERY_RECOVERY_SCAN_H
#define PARTICIPANT_DATABASE_ADAPTER_RECOVERY_RECOVERY_SCAN_H

#include "participant/database/adapter/state/context.h"

void recovery_scan_begin(struct adapter *a);
void recovery_scan_ended(struct adapter *a, const struct job *scan);
void recovery_scan_status(const struct adapter *a, struct status *status);

#endif
