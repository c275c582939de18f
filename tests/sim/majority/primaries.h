/* Faults that are aimed at majority prefixes. Some standbys fall behind, each in its own way. Then
 * the primary is lost, and often its successor is harmed while it takes over. */
#ifndef TESTS_SIM_MAJORITY_PRIMARIES_H
#define TESTS_SIM_MAJORITY_PRIMARIES_H

#include "tests/sim/nemesis.h"

/* Starts the faults, unless the configuration has no majority prefix or no faults. */
void primaries_start(void);
/* Causes no further faults. The nemesis undoes those that remain. */
void primaries_stop(void);

#endif
