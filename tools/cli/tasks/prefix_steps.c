/* The steps follow from the active file and its note (prefix_note.h) alone. A command that is run
 * again therefore plans the same remaining steps, and only waits for one that is already active. */
#include "tools/cli/tasks/prefix_steps.h"

#include "lib/cluster/write.h"
#include "tools/cli/tasks/prefix_note.h"

#define STEPS_MAX 4

struct steps {
    struct change *c;
    struct bytes prefix;
    struct cluster intended; /* The active file, with the settings of its note restored. */
    struct cluster target;
    /* The prefix that loses or receives the keys, if it has to suspend its mode or followers. It
     * points into `intended`. */
    const struct placement *suspended;
    int n;
    struct writer text[STEPS_MAX];
};

/* ---- planning ---- */

static struct writer *add_step(struct steps *s, const struct cluster *draft)
{
    cluster_text(draft, &s->text[s->n]);
    return &s->text[s->n++];
}

/* The map keeps the mode for a while after the file has given it up. */
static bool is_majority(const struct steps *s, const struct placement *p)
{
    const struct map *map = admin_view(s->c->db)->map;
    return p->majority || map->placement[p - s->intended.placement].majority.active;
}

static const struct placement *enclosing(const struct steps *s)
{
    const struct placement *found = NULL;
    for (int i = 0; i < s->intended.placements; i++) {
        const struct placement *p = &s->intended.placement[i];
        if (p->prefix.len < s->prefix.len && bytes_has_prefix(s->prefix, p->prefix))
            found = p;
    }
    return found;
}

static void plan_split(struct steps *s, const struct placement *outer)
{
    struct cluster draft;
    if (!is_majority(s, outer))
        return;
    s->suspended = outer;
    draft_init(&draft, &s->intended);
    draft_placement(&draft, outer->prefix, false)->majority = false;
    prefix_note_write(outer, add_step(s, &draft));
    draft_free(&draft);
}

/* Gives the prefix the participants of the enclosing one, and nothing that prevents the join. */
static void align(const struct steps *s, struct cluster *draft, const struct placement *outer)
{
    struct placement *p = draft_placement(draft, s->prefix, false);
    p->replicas = outer->replicas;
    memcpy(p->replica, outer->replica, sizeof p->replica);
    p->least = p->least < p->replicas ? p->least : p->replicas;
    p->followers = 0;
    p->majority = false;
}

/* The keys move first, so that the enclosing prefix keeps its settings while they are copied. */
static void plan_join(struct steps *s, const struct placement *outer)
{
    struct cluster draft;
    const struct bytes note = task_note(s->c);
    draft_init(&draft, s->c->before);
    align(s, &draft, outer);
    writer_raw(add_step(s, &draft), note.data, note.len);
    draft_free(&draft);
    if (!is_majority(s, outer) && outer->followers == 0)
        return;

    s->suspended = outer;
    draft_init(&draft, &s->intended);
    align(s, &draft, outer);
    struct placement *p = draft_placement(&draft, outer->prefix, false);
    p->majority = false;
    p->followers = 0;
    prefix_note_write(outer, add_step(s, &draft));
    p->majority = outer->majority;
    draft_remove_placement(&draft, draft_placement(&draft, s->prefix, false));
    if (outer->followers > 0)
        prefix_note_write(outer, add_step(s, &draft));
    draft_free(&draft);
}

static void plan(struct steps *s)
{
    const bool was = draft_placement(&s->intended, s->prefix, false) != NULL;
    const bool is = draft_placement(&s->target, s->prefix, false) != NULL;
    const struct placement *outer = enclosing(s);
    if (outer != NULL && was != is)
        (is ? plan_split : plan_join)(s, outer);
    add_step(s, &s->target);
}

/* ---- checking ---- */

static int propose(struct steps *s, int step)
{
    return change_propose(s->c, writer_view(&s->text[step]), NULL);
}

/* Checks a step against the state that the one before it will leave, with all replicas in sync. */
static int check_later_step(struct steps *s, int step)
{
    char why[DETAIL_BYTES_MAX];
    struct cluster *before = s->c->next;
    s->c->next = NULL;
    int rc = propose(s, step);
    struct map *map = cluster_map(before);
    struct map *next = rc != 0 ? NULL : cluster_plan(before, map, s->c->next, why, sizeof why);
    if (rc == 0 && next == NULL)
        rc = task_fail(s->c, EX_USAGE, "%s", why);
    map_free(next);
    map_free(map);
    cluster_free(before);
    return rc;
}

/* Without all of them, the enclosing prefix could not complete the change or resume its mode. */
static int check_participants_answer(const struct steps *s)
{
    const struct placement *outer = enclosing(s);
    for (int i = 0; outer != NULL && i < outer->replicas; i++) {
        const char *name = cluster_node(&s->intended, outer->replica[i])->name;
        if (!change_heard(s->c, name))
            return task_fail(s->c, EX_UNAVAILABLE,
                             "this change needs all participants of %s, but %s does not answer: "
                             "start or replace it, and run the command again",
                             cluster_word_prefix(outer->prefix).text, name);
    }
    return 0;
}

static void note_side_effects(const struct steps *s)
{
    const struct placement *p = s->suspended;
    if (p != NULL && p->majority)
        change_note(s->c, true,
                    "%s is written at all replicas during the change, and pauses briefly twice",
                    cluster_word_prefix(p->prefix).text);
    if (p != NULL && p->followers > 0)
        change_note(s->c, true, "%s loses its followers during the change; they then copy it again",
                    cluster_word_prefix(p->prefix).text);
    if (s->c->differences == 0 && task_note(s->c).len > 0)
        change_note(s->c, false, "ends an interrupted change of a prefix");
}

/* Afterwards, the change lists the differences between the active file and the last step. */
static int check(struct steps *s)
{
    int rc = propose(s, 0);
    if (rc == 0)
        rc = change_check(s->c);
    for (int i = 1; rc == 0 && i < s->n; i++)
        rc = check_later_step(s, i);
    if (rc == 0 && s->n > 1)
        rc = check_participants_answer(s);
    if (rc == 0) {
        change_compare(s->c);
        note_side_effects(s);
    }
    return rc;
}

/* ---- running ---- */

static int carry_out(struct steps *s)
{
    int rc = 0;
    for (int i = 0; rc == 0 && i < s->n; i++) {
        if (s->n > 1)
            fprintf(stderr, "step %d of %d\n", i + 1, s->n);
        s->c->always = i == s->n - 1 && task_note(s->c).len > 0;
        rc = propose(s, i);
        if (rc == 0)
            rc = change_carry_out(s->c);
    }
    if (rc != 0 && s->suspended != NULL && task_note(s->c).len > 0)
        fprintf(stderr, "warning: %s does not have its settings back yet: run the command again\n",
                cluster_word_prefix(s->suspended->prefix).text);
    return rc;
}

static int run(struct steps *s, task_edit *edit, void *arg)
{
    draft_init(&s->intended, s->c->before);
    prefix_note_restore(task_note(s->c), &s->intended);
    draft_init(&s->target, &s->intended);
    int rc = edit(s->c, &s->target, arg);
    if (rc == 0) {
        plan(s);
        rc = check(s);
    }
    if (rc == 0)
        rc = task_review(s->c);
    if (rc == 0 && !s->c->dry_run)
        rc = carry_out(s);
    if (rc == 0)
        task_finish(s->c, NULL);
    for (int i = 0; i < s->n; i++)
        writer_free(&s->text[i]);
    draft_free(&s->target);
    draft_free(&s->intended);
    return rc;
}

int prefix_steps_run(struct change *c, const struct command_call *call, struct bytes prefix,
                     task_edit *edit, void *arg)
{
    int rc = task_open(c, call);
    if (rc == 0)
        rc = run(&(struct steps){.c = c, .prefix = prefix}, edit, arg);
    change_free(c);
    return rc;
}
