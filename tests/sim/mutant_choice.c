#include "tests/sim/mutant_choice.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/mutant.h"
#include "lib/base/prng.h"

#ifdef ASSENT_MUTANTS
#define ACTIVATE(mutant) (mutant_active = (mutant), true)
#else
#define ACTIVATE(mutant) ((void)(mutant), false)
#endif
#define CANARY_ONE_IN 8u
#define LISTED        (sizeof mutants / sizeof mutants[0])

static const struct {
    const char *name, *what;
} mutants[] = {
#define MUTANT_TEXT(name, what) {#name, what},
    MUTANT_MAP(MUTANT_TEXT){"", ""}, DATABASE_SEED_MUTANT_MAP(MUTANT_TEXT)
#undef MUTANT_TEXT
};

static bool canary;

bool mutant_choose(const char *name)
{
    for (size_t i = 0; i < LISTED; i++)
        if (strcmp(name, mutants[i].name) == 0) {
            canary = i == MUTANT_CANARY;
            return ACTIVATE((enum mutant)i);
        }
    return false;
}

void mutant_list(bool of_databases)
{
    for (size_t i = of_databases ? MUTANTS + 1 : 1; i < (of_databases ? LISTED : MUTANTS); i++)
        printf("%-28s %s\n", mutants[i].name, mutants[i].what);
}

void mutant_begin_seed(uint64_t seed)
{
    struct prng prng;
    if (!canary)
        return;
    prng_seed(&prng, seed);
    (void)ACTIVATE(prng_below(&prng, CANARY_ONE_IN) == 0 ? MUTANT_CANARY : MUTANT_NONE);
}
