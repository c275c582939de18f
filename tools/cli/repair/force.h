/* Heuristic decisions, for `assent force` and `assent cluster recover`. */
#ifndef TOOLS_CLI_REPAIR_FORCE_H
#define TOOLS_CLI_REPAIR_FORCE_H

#include "clients/c/admin.h"
#include "tools/common/command.h"

/* Forces the outcome of one transaction of `d` at its in-doubt participants, unless the evidence
 * forbids that. Returns 0, or an exit status after printing the error. */
int force_transaction(const struct command_call *call, assent *db, const struct doubts *d,
                      const struct evidence *e, enum outcome_kind outcome);

#endif
