/* Prefixes with several masters (`merge` in the cluster file): a write goes to one of them, and the
 * others learn of it behind it. So nobody can say what holds everywhere, and calls that ask for it
 * are refused here, with what to do instead. */
#ifndef CLIENTS_C_TXN_MASTERS_H
#define CLIENTS_C_TXN_MASTERS_H

#include "clients/c/request/read.h"
#include "clients/c/txn/txn.h"

/* An operation of a transaction. */
assent_status masters_check_op(const struct placement *p, const struct op *op);
/* A read outside of transactions, or a watch. */
assent_status masters_check_read(const struct placement *p, const struct read_config *config);

/* The master for the writes of a transaction: the one in the client's datacenter, else the first;
 * those that it could not reach only if there is no other. */
node_id masters_choose(const assent_txn *t, const struct placement *p);
/* Copies the masters to *out in the order in which writes prefer them, and returns `out`. Reads use
 * that order too, so that a session sees its own writes. */
const struct map_placement *masters_in_order(const struct view *v, const struct map_placement *p,
                                             struct map_placement *out);
/* The commit ended with this status, and nothing was committed. True: it was for a master that is
 * away, and another one can take its place. */
bool masters_avoid(assent_txn *t, assent_status status);

#endif
