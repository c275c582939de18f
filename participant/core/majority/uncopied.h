/* The commits that a primary has applied but not acknowledged to the coordinators.
 *
 *   K3  Coordinators forget an acknowledged commit, and kept writes are useless without their
 *       outcome. A commit is therefore acknowledged only when it is copied, or when a majority has
 *       stored its outcome with its writes. */
#ifndef PARTICIPANT_CORE_MAJORITY_UNCOPIED_H
#define PARTICIPANT_CORE_MAJORITY_UNCOPIED_H

#include "participant/core/branch.h"

struct uncopied_commits {
    TAILQ_HEAD(, uncopied) all; /* in the order of their decisions */
    uint32_t n;
    bool due; /* Some set has copied more since uncopied_look(). */
};

/* The transaction, which holds its locks, is being committed. Returns true if DECIDED must wait; it
 * is then sent to `decider` in due time. */
bool uncopied_add(struct participant *p, struct branch *b, node_id decider);
/* Forgets the transaction without acknowledging it. */
void uncopied_drop(struct participant *p, struct branch *b);
/* Whether a commit at this time must not be acknowledged yet. `b` may be NULL. If `decider` is not
 * 0, it gets the DECIDED that is being withheld. */
bool uncopied_withholds(struct participant *p, struct branch *b, hlc_ts commit_ts, node_id decider);
/* The same for a transaction whose outcome is not at hand. */
bool uncopied_withholds_any(struct participant *p, struct branch *b);

/* Acknowledges the commits that are copied. */
void uncopied_look(struct participant *p);
/* Asks the standbys to store the outcomes of the commits that have waited for a while. */
void uncopied_secure(struct participant *p);
/* Handles their answer, SECURED. */
void uncopied_secured(struct participant *p, const struct event *e);

#endif
