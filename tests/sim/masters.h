/* Clients that write a prefix with several masters, and what must come of it: at the end every
 * master has what a replay of all committed writes gives, in the order of (timestamp, master). */
#ifndef TESTS_SIM_MASTERS_H
#define TESTS_SIM_MASTERS_H

#include "tests/sim/config.h"
#include "tests/sim/oracle.h"

void masters_start(void);
void masters_free(void);
bool masters_idle(void);
/* All is exchanged: looks at every master. */
void masters_check(void);

#endif
