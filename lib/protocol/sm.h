/* State-machine tables: states with names and allowed next states. Every change of state goes
 * through sm_move(), which stops the process on a move that the table does not allow, or after
 * which the machine's invariant does not hold. */
#ifndef LIB_PROTOCOL_SM_H
#define LIB_PROTOCOL_SM_H

#include "lib/base/invariant.h"
#include "lib/protocol/txid.h"

struct sm_state {
    const char *name;
    uint32_t next; /* bit mask of the states that may follow */
};

struct sm_table {
    const char *name;
    int n;
    const struct sm_state *state;
    /* Checks the machine with INVARIANT(), after it has left the state `from`. */
    void (*invariant)(const void *machine, int from);
};

#define SM_TO(state) (UINT32_C(1) << (state))

/* Moves *state, which is a field of `machine`, to `to`. `about` is the transaction whose state it
 * is, or NULL. */
void sm_move(const struct sm_table *table, const void *machine, int *state, int to,
             const struct txid *about);
const char *sm_name(const struct sm_table *table, int state);

/* Is told of every move of a transaction. For the traces of tests; NULL in programs. */
extern void (*sm_listener)(const struct sm_table *table, const struct txid *about, int from,
                           int to);

#endif
