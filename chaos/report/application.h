/* The application's part of a report. The scenario must have an application. */
#ifndef CHAOS_REPORT_APPLICATION_H
#define CHAOS_REPORT_APPLICATION_H

#include <jansson.h>

#include "chaos/report/result.h"

void report_print_application(const struct result *r, FILE *out);
/* The caller owns the result. */
json_t *report_application_json(const struct result *r);
/* Writes attempts.log into the run's directory. Returns false after a line on stderr. */
bool report_write_attempts(const struct result *r);

#endif
