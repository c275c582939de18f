/* The keys `databases`, `application` and `limits` of a scenario, and the faults that need them.
 * Only the files of this folder use it. Functions that return false have filled the complaint. */
#ifndef CHAOS_CONFIG_APPLICATION_H
#define CHAOS_CONFIG_APPLICATION_H

#include "chaos/config/scenario_check.h"

/* Reads the three keys. The datacenters must have been read. */
bool application_read(const struct scenario_document *d, struct scenario *s, struct complaint *c);
/* Reads the limits and the command of a fault, after application_read(). */
bool application_read_fault(const struct scenario_document *d, int index, struct scenario *s,
                            struct complaint *c);
/* Checks what a fault needs of the databases and the application, and its target. */
bool application_check_fault(const struct scenario *s, int index, struct complaint *c);
/* Returns whether one of two members, nodes or datacenters connects to the other. */
bool application_has_link(const struct scenario *s, const char *one, const char *other);

/* Each writes keys as it reads them. The second continues a fault's mapping. */
void application_write(const struct scenario *s, FILE *out);
void application_write_fault(const struct scenario_fault *f, FILE *out);

#endif
