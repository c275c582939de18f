#include "chaos/run_judge.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/atomicity.h"
#include "chaos/check/blocks.h"
#include "chaos/doubt.h"
#include "chaos/replicas.h"
#include "chaos/report/availability.h"
#include "lib/base/bytes.h"

static void judge_application(const struct run_end *end, const char *planted,
                              struct judgements *out)
{
    if (end->blocks == NULL)
        return;
    if (scenario_has_ids(end->site->scenario))
        blocks_judge(end->site->scenario, end->blocks->history, planted, out);
    else
        judgements_skip(out, "the answers of blocks", "no database has the key ids");
    block_figures_judge(end->blocks, end->figures, planted, out);
}

static void judge_planned_work(const struct result *r, const struct site *site,
                               struct judgements *out)
{
    int count = 0;
    for (int i = 0; i < r->faults; i++)
        count += fault_is_planned(r->fault[i].kind);
    if (count == 0)
        return;
    struct judgement *j = judgements_add(out, "planned-work", "all planned work succeeds");
    j->verdict = site->unfinished[0] == '\0' ? VERDICT_HELD : VERDICT_FAILED;
    if (j->verdict == VERDICT_HELD)
        snprintf(j->text, sizeof j->text, "%d operation%s finished", count, count == 1 ? "" : "s");
    else
        snprintf(j->text, sizeof j->text, "%s", site->unfinished);
}

static void judge_answers(const struct run_end *end, const char *planted, struct judgements *out)
{
    size_t n;
    const struct told *told = loads_told(end->loads, &n);
    atomicity_judge(end->site, told, n, planted, out);
    loads_judge(end->loads, out, planted);
    if (end->feed != NULL)
        feed_judge(end->feed, end->loads, planted, out);
}

static const struct judgement *find(const struct judgements *j, const char *name)
{
    for (int i = 0; i < j->n; i++)
        if (strcmp(j->judgement[i].name, name) == 0)
            return &j->judgement[i];
    return NULL;
}

/* Of a check that can judge falsified answers: whether it finds the fault. */
static void judge_check(const struct run_end *end, const struct judgement *check,
                        struct judgements *out)
{
    struct judgements *again = xcalloc(1, sizeof *again);
    judge_application(end, check->name, again);
    judge_answers(end, check->name, again);
    const struct judgement *planted = find(again, check->name);
    if (planted != NULL) {
        char says[sizeof check->check];
        snprintf(says, sizeof says, "planted: %.50s", check->name);
        struct judgement *j = judgements_add(out, check->name, says);
        j->verdict = planted->verdict == VERDICT_UNJUDGED ? VERDICT_UNJUDGED
                     : planted->verdict == VERDICT_FAILED ? VERDICT_HELD
                                                          : VERDICT_FAILED;
        snprintf(j->text, sizeof j->text, "%s: %.3900s",
                 planted->verdict == VERDICT_FAILED ? "found, as it must be" : "NOT FOUND",
                 planted->text);
    }
    free(again);
}

static void judge_checks(const struct run_end *end, struct judgements *out)
{
    struct judgements *checks = xcalloc(1, sizeof *checks);
    judge_application(end, NULL, checks);
    judge_answers(end, NULL, checks);
    char why[4096];
    for (int i = 0; i < checks->n; i++)
        if (loads_can_plant(end->site->scenario, checks->judgement[i].name, why, sizeof why))
            judge_check(end, &checks->judgement[i], out);
    free(checks);
}

void run_judge(struct result *r, const struct run_end *end, const char *planted)
{
    if (planted != NULL && strcmp(planted, RUN_PLANT_ALL) == 0) {
        r->judgements.n = 0;
        judge_checks(end, &r->judgements);
        return;
    }
    judge_application(end, planted, &r->judgements);
    judge_planned_work(r, end->site, &r->judgements);
    struct judgement *j =
        judgements_add(&r->judgements, "stopped", "every node shuts down cleanly");
    j->verdict = end->stopped ? VERDICT_HELD : VERDICT_FAILED;
    snprintf(j->text, sizeof j->text, "%s",
             end->stopped ? "all nodes exited after SIGTERM"
                          : "a node had to be killed or exited with an error; see its log");
    doubt_judge(r, end->all_read);
    availability_judge(r);
    if (end->backups != NULL)
        backups_judge(end->backups, &r->judgements);
    if (end->stopped) /* else some have not put all into their tables */
        replicas_judge(end->site, end->observer, &r->judgements);
    else
        judgements_skip(&r->judgements, "replicas", "a node did not shut down cleanly");
    judge_answers(end, planted, &r->judgements);
}
