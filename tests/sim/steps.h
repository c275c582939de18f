/* Waits until some machine takes a certain step of the protocol: sends such a message, or has made
 * such a record durable. The messages and records of all machines pass through here, to the watch
 * that they had before. */
#ifndef TESTS_SIM_STEPS_H
#define TESTS_SIM_STEPS_H

#include "tests/sim/machine.h"

#define STEPS_MAX 8 /* waited for at once; one more replaces the oldest */

enum step_kind { STEP_MESSAGE, STEP_RECORD };

void steps_watch(void);
/* The n-th time from now that any machine takes a step that the seed chooses, of this kind.
 * `reached` runs when the event in which the step was taken is over; `other` is the machine that
 * the message goes to, or NULL. */
void steps_await(enum step_kind kind, void (*reached)(struct machine *m, struct machine *other));
/* Waits for nothing any more. */
void steps_clear(void);

#endif
