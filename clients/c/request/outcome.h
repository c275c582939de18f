/* The end of assent_outcome(): collects what may have overridden the coordinators' decision, and
 * translates the verdict into a status. */
#ifndef CLIENTS_C_REQUEST_OUTCOME_H
#define CLIENTS_C_REQUEST_OUTCOME_H

#include "clients/c/request/engine.h"

/* Takes a question that the coordinators have answered, and ends its call, at once or later. */
void outcome_judge(struct engine *e, struct pursuit_call *c);

#endif
