#include "participant/database/kept.h"

#include "lib/protocol/sql/sql_text.h"

#define TEXT_BYTES_MAX  4096u
#define TURNED_AWAY_MAX 1024u

/* Into k->wanted. A statement without parameters has its values in its text, and seldom comes
 * again; a CALL has nothing to plan. */
static bool make_key(struct kept *k, const struct sql_statement *s)
{
    if (s->parameters == 0 || s->text.len > TEXT_BYTES_MAX ||
        sql_text_begins(k->dialect, s->text, "call"))
        return false;
    k->wanted.len = 0;
    writer_bytes(&k->wanted, s->text);
    return k->describe == NULL || k->describe(s, &k->wanted);
}

static int find_wanted(const struct kept *k)
{
    for (int i = 0; i < k->used; i++)
        if (bytes_equal(writer_view(&k->key[i]), writer_view(&k->wanted)))
            return i;
    return KEPT_NONE;
}

bool kept_knows(struct kept *k, const struct job *job)
{
    for (uint32_t i = 0; i < job_run(job)->statements; i++)
        if (make_key(k, &job_run(job)->statement[i]) && find_wanted(k) == KEPT_NONE &&
            (k->used < KEPT_SLOTS || ++k->turned_away >= TURNED_AWAY_MAX))
            return false;
    return true;
}

void kept_learn(struct kept *k, struct connection *c, const struct job *job)
{
    const struct run_job *sql = job_run(job);
    if (k->turned_away >= TURNED_AWAY_MAX)
        kept_forget(k);
    for (uint32_t i = 0; i < sql->statements; i++) {
        if (!make_key(k, &sql->statement[i]) || find_wanted(k) != KEPT_NONE)
            continue;
        if (k->used == KEPT_SLOTS)
            return;
        if (!k->parse(c, k->used, &sql->statement[i]))
            return;
        writer_raw(&k->key[k->used++], k->wanted.data, k->wanted.len);
    }
}

int kept_find(struct kept *k, const struct sql_statement *s)
{
    return make_key(k, s) ? find_wanted(k) : KEPT_NONE;
}

void kept_forget(struct kept *k)
{
    while (k->used > 0)
        writer_free(&k->key[--k->used]);
    writer_free(&k->wanted);
    k->turned_away = 0;
}
