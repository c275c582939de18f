#include "lib/protocol/sm.h"

#include <stdio.h>
#include <stdlib.h>

void (*sm_listener)(const struct sm_table *table, const struct txid *about, int from, int to);

const char *sm_name(const struct sm_table *table, int state)
{
    return state >= 0 && state < table->n ? table->state[state].name : "?";
}

static _Noreturn __attribute__((noinline, cold)) void refuse(const struct sm_table *table, int from,
                                                             int to, const struct txid *about)
{
    char text[TXID_TEXT_BYTES] = "";
    if (about != NULL)
        txid_text(about, text);
    fprintf(stderr, "assent: broken invariant: %s%s%s may not go from %s to %s\n", table->name,
            about == NULL ? "" : " ", text, sm_name(table, from), sm_name(table, to));
    abort();
}

void sm_move(const struct sm_table *table, const void *machine, int *state, int to,
             const struct txid *about)
{
    int from = *state;
    if (from < 0 || from >= table->n || (table->state[from].next & SM_TO(to)) == 0)
        refuse(table, from, to, about);
    *state = to;
    table->invariant(machine, from);
    if (sm_listener != NULL && about != NULL)
        sm_listener(table, about, from, to);
}
