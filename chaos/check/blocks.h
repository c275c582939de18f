/* Compares an application's answers with the ids in its databases. It is pure. */
#ifndef CHAOS_CHECK_BLOCKS_H
#define CHAOS_CHECK_BLOCKS_H

#include "chaos/check/judgement.h"
#include "chaos/history/attempts.h"

/* The checks that can judge a falsified history. The last is in block_figures.h. */
#define BLOCK_CHECKS "block-successes", "block-failures", "block-whole", "block-visible"

/* Adds the first three checks, over the databases that have `ids`. If `planted` names one of them,
 * that one sees a falsified history. It may be NULL. */
void blocks_judge(const struct scenario *s, const struct block_history *h, const char *planted,
                  struct judgements *out);

#endif
