/* The trials with concurrent calls. Each function runs one round in a trial that has begun, and
 * returns false if the trial ended early; see trial.h. */
#ifndef TOOLS_SERVICE_CHECK_RACES_H
#define TOOLS_SERVICE_CHECK_RACES_H

#include "tools/service_check/trial.h"

bool race_prepares(struct trial *t);
bool race_aborts(struct trial *t);
bool race_prepares_with_aborts(struct trial *t);
bool race_commits(struct trial *t);

#endif
