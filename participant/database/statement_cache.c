#include "participant/database/statement_cache.h"

#include "lib/protocol/sql/sql_text.h"

#define TEXT_BYTES_MAX  4096u
#define TURNED_AWAY_MAX 1024u

/* Into cache->wanted. A statement without parameters has its values in its text, and seldom comes
 * again; a CALL has nothing to plan. */
static bool make_key(struct statement_cache *cache, const struct sql_statement *s)
{
    if (s->parameters == 0 || s->text.len > TEXT_BYTES_MAX ||
        sql_text_begins(cache->dialect, s->text, "call"))
        return false;
    cache->wanted.len = 0;
    writer_bytes(&cache->wanted, s->text);
    return cache->describe == NULL || cache->describe(s, &cache->wanted);
}

static int find_wanted(const struct statement_cache *cache)
{
    for (int i = 0; i < cache->used; i++)
        if (bytes_equal(writer_view(&cache->key[i]), writer_view(&cache->wanted)))
            return i;
    return STATEMENT_NOT_CACHED;
}

bool statement_cache_knows(struct statement_cache *cache, const struct job *job)
{
    for (uint32_t i = 0; i < job_run(job)->statements; i++)
        if (make_key(cache, &job_run(job)->statement[i]) &&
            find_wanted(cache) == STATEMENT_NOT_CACHED &&
            (cache->used < STATEMENT_CACHE_ENTRIES || ++cache->turned_away >= TURNED_AWAY_MAX))
            return false;
    return true;
}

void statement_cache_learn(struct statement_cache *cache, struct connection *c,
                           const struct job *job)
{
    const struct run_job *sql = job_run(job);
    if (cache->turned_away >= TURNED_AWAY_MAX)
        statement_cache_forget(cache);
    for (uint32_t i = 0; i < sql->statements; i++) {
        if (!make_key(cache, &sql->statement[i]) || find_wanted(cache) != STATEMENT_NOT_CACHED)
            continue;
        if (cache->used == STATEMENT_CACHE_ENTRIES)
            return;
        if (!cache->parse(c, cache->used, &sql->statement[i]))
            return;
        writer_raw(&cache->key[cache->used++], cache->wanted.data, cache->wanted.len);
    }
}

int statement_cache_find(struct statement_cache *cache, const struct sql_statement *s)
{
    return make_key(cache, s) ? find_wanted(cache) : STATEMENT_NOT_CACHED;
}

void statement_cache_forget(struct statement_cache *cache)
{
    while (cache->used > 0)
        writer_free(&cache->key[--cache->used]);
    writer_free(&cache->wanted);
    cache->turned_away = 0;
}
