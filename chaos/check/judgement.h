/* The verdicts of a chaos run: one for each check. */
#ifndef CHAOS_CHECK_JUDGEMENT_H
#define CHAOS_CHECK_JUDGEMENT_H

#include "chaos/check/finding.h"

/* Up to twelve of each load (scenario.h), and those of the whole run. */
#define JUDGEMENTS_MAX 240

struct judgement {
    char check[128]; /* "bank: money is neither made nor lost" */
    char name[40];   /* "bank-money": for --plant and for machines */
    enum verdict verdict;
    char anomaly[32]; /* "" or of anomaly_name() */
    char text[FINDING_TEXT_BYTES];
    char history[64]; /* file name of the history that it judged, or "" */
};

/* A check whose subject the run did not have, such as a second replica. It has no verdict. */
struct skipped_check {
    const char *name, *reason;
};

#define SKIPPED_CHECKS_MAX 8

struct judgements {
    int n, skips;
    struct judgement judgement[JUDGEMENTS_MAX];
    struct skipped_check skipped[SKIPPED_CHECKS_MAX];
};

/* A new one at the end, zeroed but for its names. Aborts if there are too many. */
struct judgement *judgements_add(struct judgements *j, const char *name, const char *check);
/* Records that a check does not apply, once for each name. Both strings must be static. */
void judgements_skip(struct judgements *j, const char *name, const char *reason);
/* FAILED if any failed, else UNJUDGED if any is or there is none, else HELD. */
enum verdict judgements_verdict(const struct judgements *j);

#endif
