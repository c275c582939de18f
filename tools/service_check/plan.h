/* The trials that test each rule. */
#ifndef TOOLS_SERVICE_CHECK_PLAN_H
#define TOOLS_SERVICE_CHECK_PLAN_H

#include "tools/service_check/trial.h"

/* Tests the rules in order until a problem ends the check, and then finishes every reservation that
 * is still open. The findings are in `check`. */
void plan_run(struct check *check);

#endif
