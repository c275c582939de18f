/* The checkers over the histories of all loads. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/blocks.h"
#include "chaos/check/cycles.h"
#include "chaos/check/reads_fresh.h"
#include "chaos/check/timestamps.h"
#include "chaos/workload/load_work.h"

/* Both parts together fit a judgement's name. */
#define NAME_FORMAT "%.19s-%.19s"

enum verdict load_check_serializable(const struct load *l, struct finding *out)
{
    return check_cycles(l->history, out);
}

enum verdict load_check_timestamps(const struct load *l, struct finding *out)
{
    return check_timestamps(l->history, out);
}

enum verdict load_check_fresh(const struct load *l, struct finding *out)
{
    return check_reads_fresh(l->history, out);
}

static bool plant(struct plant *p, const struct load *l, const struct load_check *check)
{
    if (check->plant == PLANT_LOOK)
        return plant_look(p, l->history, l->looks, l->looks_n);
    if (check->plant >= PLANT_LEVEL)
        return plant_level(p, l->history, (enum level_check)(check->plant - PLANT_LEVEL));
    return plant_history(p, l->history, check->plant);
}

/* Lets checkers see those of the reads below strong that are of backups, or the others. */
static struct history whole_of(const struct load *l, bool backups)
{
    struct history whole = *l->history;
    uint32_t others = whole.weak_n - l->backup_reads;
    l->history->weak_n = backups ? l->backup_reads : others;
    if (backups)
        l->history->weak += others;
    return whole;
}

static void judge(const struct load *l, const struct load_check *check, struct judgements *out,
                  const char *planted)
{
    struct history whole = whole_of(l, check == load_backup_check(l->work));
    struct finding *f = xcalloc(1, sizeof *f);
    struct plant p = {0};
    char name[sizeof out->judgement[0].name], says[sizeof out->judgement[0].check];
    snprintf(name, sizeof name, NAME_FORMAT, l->name, check->name);
    snprintf(says, sizeof says, "%s: %s", l->name, check->says);
    struct judgement *j = judgements_add(out, name, says);
    bool plants = planted != NULL && strcmp(planted, name) == 0;
    if (plants && !plant(&p, l, check))
        finding_unjudged(
            f, "this history has nothing into which an error can be injected; make the run longer");
    else
        check->check(l, f);
    plant_undo(&p);
    finding_require_write(f, l->history);
    *l->history = whole;
    j->verdict = f->verdict;
    if (f->anomaly != ANOMALY_NONE)
        snprintf(j->anomaly, sizeof j->anomaly, "%s", anomaly_name(f->anomaly));
    snprintf(j->text, sizeof j->text, "%s%.4000s", plants ? "planted: " : "", f->text);
    snprintf(j->history, sizeof j->history, "%s.edn", l->name);
    free(f);
}

static bool has_backups(const struct scenario *s)
{
    return (s->beside >> BESIDE_BACKUPS & 1) != 0;
}

/* The names so far, and whether the one that is looked for is among them. */
struct names {
    const char *wanted;
    bool found;
    char *text;
    size_t len, size;
};

static void add_name(struct names *n, const char *load, const char *check)
{
    char name[64];
    if (load == NULL)
        snprintf(name, sizeof name, "%s", check);
    else
        snprintf(name, sizeof name, NAME_FORMAT, load, check);
    n->found = n->found || strcmp(n->wanted, name) == 0;
    if (n->len < n->size)
        n->len += (size_t)snprintf(n->text + n->len, n->size - n->len, "%s%s",
                                   n->len == 0 ? "" : ", ", name);
}

bool loads_can_plant(const struct scenario *s, const char *name, char *why, size_t why_size)
{
    struct names n = {.wanted = name, .text = why, .size = why_size};
    char load[32];
    if (s->loads > 0)
        add_name(&n, NULL, "atomicity"); /* that falsifies its own answers */
    for (int i = 0; i < s->loads; i++) {
        load_name(s, i, load);
        const struct load_work *work = load_work_of(s->load[i].kind);
        for (const struct load_check *check = work->checks; check->name != NULL; check++)
            add_name(&n, load, check->name);
        if (has_backups(s) && load_backup_check(work) != NULL)
            add_name(&n, load, load_backup_check(work)->name);
    }
    static const char *const of_blocks[] = {BLOCK_CHECKS};
    for (size_t i = 0; scenario_has_application(s) && scenario_has_ids(s) &&
                       i < sizeof of_blocks / sizeof of_blocks[0];
         i++)
        add_name(&n, NULL, of_blocks[i]);
    if ((s->beside >> BESIDE_FEED & 1) != 0)
        add_name(&n, NULL, beside_text(BESIDE_FEED));
    return n.found;
}

void loads_judge(struct loads *all, struct judgements *out, const char *planted)
{
    for (int i = 0; i < all->n; i++) {
        const struct load *l = &all->load[i];
        history_end(l->history, (int64_t)chaos_now_us() * 1000);
        for (const struct load_check *check = l->work->checks; check->name != NULL; check++)
            judge(l, check, out, planted);
        if (has_backups(all->site->scenario) && load_backup_check(l->work) != NULL)
            judge(l, load_backup_check(l->work), out, planted);
    }
}

int loads_histories(const struct loads *all, const struct history *out[SCENARIO_LOADS_MAX])
{
    for (int i = 0; i < all->n; i++)
        out[i] = all->load[i].history;
    return all->n;
}
