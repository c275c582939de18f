/* Checks a numbered rule of the design, such as D1. A broken rule stops the process in every build,
 * with a message that names it. */
#ifndef LIB_BASE_INVARIANT_H
#define LIB_BASE_INVARIANT_H

#include <assert.h>

#define INVARIANT(rule, condition) assert((condition) && "rule " #rule)

#endif
