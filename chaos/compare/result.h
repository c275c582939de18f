/* What a run of a technique (technique.h) measured. */
#ifndef CHAOS_COMPARE_RESULT_H
#define CHAOS_COMPARE_RESULT_H

#include <jansson.h>

#include "chaos/check/finding.h"
#include "chaos/compare/technique.h"

/* Each is judged twice: by what was seen before the loss, and by all that was seen, with what is
 * there in the end. */
enum technique_check {
    TECHNIQUE_LINEARIZABLE, /* check/register.h */
    TECHNIQUE_FRESH,        /* check/reads_fresh.h */
    TECHNIQUE_WHOLE,        /* check/parts.h */
    TECHNIQUE_CHECKS
};

/* Of requests that ended well before the loss. Every datacenter counts the same, however many
 * requests its clients had the time for: half of the users wait longer than the median. */
struct technique_latency {
    uint32_t p50, p99;                         /* us; 0: there was no request */
    uint32_t p50_in[SCENARIO_DATACENTERS_MAX]; /* by datacenter */
};

/* How old it was what was read before the loss: for how long something newer had been
 * acknowledged. */
struct technique_age {
    uint32_t reads, old; /* of so many; so many missed a write */
    uint32_t us_max;
};

/* compare/age.c */
void technique_measure_age(const struct trial *t, enum request_kind kind,
                           struct technique_age *out);

/* compare/promise.c. False: the technique has no promise of its own. */
bool technique_judge_promise(const struct trial *t, struct finding *out);

#define TECHNIQUE_STEP_US 250000

struct technique_result {
    const struct technique *technique;
    const struct technique_terms *terms;
    struct technique_latency latency[REQUEST_KINDS];
    double per_s[REQUEST_KINDS];             /* before the loss */
    struct technique_age age[REQUEST_KINDS]; /* of reads */
    uint32_t late_us; /* by so much this process woke late on average: the machine is busy */
    struct finding calm[TECHNIQUE_CHECKS], whole[TECHNIQUE_CHECKS];
    bool promises;
    struct finding promise;
    struct finding journal;      /* check/set.h */
    uint32_t acknowledged, gone; /* writes, over the whole run; without a trace in the end */
    uint64_t gone_us;            /* the first of them was acknowledged so long before the loss */
    uint64_t mended_us, writes_on_us; /* from the loss; FAULT_NEVER: there was no such thing */
    int steps, loss_step;
    uint32_t *written; /* well in each TECHNIQUE_STEP_US, by clients that are left; free() it */
};

/* Where this process woke later than that, its figures are about the machine. One that is merely
 * busy wakes it a millisecond late. */
#define TECHNIQUE_LATE_US_MAX 4000

void technique_measure(const struct trial *t, struct technique_result *out);
/* Returns the first of the technique's guarantees that failed, or else the first that could not be
 * judged, or else NULL. The result points into `r`. */
const struct finding *technique_shortfall(const struct technique_result *r);
json_t *technique_json(const struct technique_result *r);

#endif
