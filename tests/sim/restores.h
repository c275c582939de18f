/* The fault "a disk returns to an earlier state" (docs/internals/restored-disks.md). It strikes one
 * node at a time, and only when the node's peers have stored a mark that the snapshot lacks. */
#ifndef TESTS_SIM_RESTORES_H
#define TESTS_SIM_RESTORES_H

#include "tests/sim/rig.h"

struct restores;

struct restores *restores_new(void);
void restores_free(struct restores *r);
/* No further disk is restored. */
void restores_stop(struct restores *r);
/* Whether a restored node has not recovered yet. */
bool restores_pending(const struct restores *r);
/* Accepts the loss as an operator would, if the restored node has the last copy of a prefix, or
 * if a takeover cannot finish without it. Returns whether it has done so. */
bool restores_accept_loss(struct restores *r);
/* Call it at the end. The fault would never strike if no marks were stored. */
void restores_check_marks(void);

#endif
