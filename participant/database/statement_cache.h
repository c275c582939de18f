/* The applications' statements that one session keeps parsed. The first ones fill the cache. After
 * many misses it is emptied, so having more statements than entries costs little more than having
 * no cache. */
#ifndef PARTICIPANT_DATABASE_STATEMENT_CACHE_H
#define PARTICIPANT_DATABASE_STATEMENT_CACHE_H

#include "participant/database/server.h"

#define STATEMENT_CACHE_ENTRIES 32
#define STATEMENT_NOT_CACHED    (-1)
#define STATEMENT_CACHE_NAME    "assent_%d" /* The session knows an entry by this name. */

/* Begins as zeros, but for its first three members. */
struct statement_cache {
    enum sql_dialect dialect;
    /* Appends what the parsed statement depends on besides its text; false: it must not be kept.
     * NULL: nothing. */
    bool (*describe)(const struct sql_statement *s, struct writer *key);
    /* Has the session parse it, in place of what that entry had. */
    bool (*parse)(struct connection *c, int entry, const struct sql_statement *s);
    int used;
    uint32_t turned_away;
    struct writer key[STATEMENT_CACHE_ENTRIES], wanted;
};

/* Returns whether statement_cache_learn() would have nothing to parse. */
bool statement_cache_knows(struct statement_cache *cache, const struct job *job);
/* Before the job's transaction begins. What cannot be parsed is left to fail in its turn. */
void statement_cache_learn(struct statement_cache *cache, struct connection *c,
                           const struct job *job);
/* Returns its entry, or STATEMENT_NOT_CACHED. */
int statement_cache_find(struct statement_cache *cache, const struct sql_statement *s);
/* Frees the entries. The cache stays usable. */
void statement_cache_forget(struct statement_cache *cache);

#endif
