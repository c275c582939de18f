/* Faults that are aimed at majority prefixes. Some standbys fall behind, each in its own way. Then
 * the primary is lost, and often its successor is harmed while it takes over. */
#ifndef TESTS_SIM_MAJORITY_PRIMARIES_H
#define TESTS_SIM_MAJORITY_PRIMARIES_H

#include "tests/sim/nemesis.h"

struct primaries;

/* Starts the faults. Returns NULL if the configuration has no majority prefix or no faults. */
struct primaries *primaries_new(void);
/* Causes no further faults. The nemesis undoes those that remain. NULL is allowed. */
void primaries_free(struct primaries *p);

#endif
