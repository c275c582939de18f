/* The verdicts of a run, when it has ended: inside run.c. */
#ifndef CHAOS_RUN_JUDGE_H
#define CHAOS_RUN_JUDGE_H

#include "chaos/workload/backups.h"
#include "chaos/workload/feed.h"
#include "chaos/workload/load.h"
#include "chaos/run.h"

/* Of --plant: every check that can judge a falsified run does so, and must find it. */
#define RUN_PLANT_ALL "all"

/* What a run was like in the end. */
struct run_end {
    const struct block_run *blocks; /* NULL: there is no application */
    const struct block_figures *figures;
    struct site *site;
    struct loads *loads;
    struct feed_run *feed;       /* NULL: nobody followed */
    struct backups_run *backups; /* NULL: none were made */
    const assent *observer;
    bool stopped;  /* every node by itself */
    bool all_read; /* every key, and every outcome was learned */
};

/* Appends to r->judgements. */
void run_judge(struct result *r, const struct run_end *end, const char *planted);

#endif
