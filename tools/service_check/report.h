/* Prints the findings of a check. */
#ifndef TOOLS_SERVICE_CHECK_REPORT_H
#define TOOLS_SERVICE_CHECK_REPORT_H

#include "tools/service_check/trial.h"

/* Prints the report on stdout, as text or as JSON, and the problem that ended the check on stderr.
 * Returns the exit status. */
int report_print(const struct check *check);

#endif
