#include "chaos/check/judgement.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct judgement *judgements_add(struct judgements *j, const char *name, const char *check)
{
    if (j->n == JUDGEMENTS_MAX) {
        fprintf(stderr, "chaos: a run cannot have more than %d checks\n", JUDGEMENTS_MAX);
        abort();
    }
    struct judgement *one = &j->judgement[j->n++];
    *one = (struct judgement){.verdict = VERDICT_UNJUDGED};
    snprintf(one->name, sizeof one->name, "%s", name);
    snprintf(one->check, sizeof one->check, "%s", check);
    return one;
}

void judgements_skip(struct judgements *j, const char *name, const char *reason)
{
    for (int i = 0; i < j->skips; i++)
        if (strcmp(j->skipped[i].name, name) == 0)
            return;
    if (j->skips == SKIPPED_CHECKS_MAX)
        abort();
    j->skipped[j->skips++] = (struct skipped_check){name, reason};
}

enum verdict judgements_verdict(const struct judgements *j)
{
    enum verdict verdict = j->n == 0 ? VERDICT_UNJUDGED : VERDICT_HELD;
    for (int i = 0; i < j->n; i++) {
        if (j->judgement[i].verdict == VERDICT_FAILED)
            return VERDICT_FAILED;
        if (j->judgement[i].verdict == VERDICT_UNJUDGED)
            verdict = VERDICT_UNJUDGED;
    }
    return verdict;
}
