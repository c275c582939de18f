/* Which transactions may share an attempt with others (docs/guides/combining.md). */
#ifndef CLIENTS_C_GROUP_ELIGIBLE_H
#define CLIENTS_C_GROUP_ELIGIBLE_H

#include "clients/c/group/combiner.h"
#include "clients/c/request/roster.h"
#include "clients/c/txn/txn.h"

#define REFUSED_TABLES_MAX 64u

/* The tables for which database participants have recently refused groups. It begins as zeros. */
struct refused_tables {
    uint64_t until_us; /* The last entry expires then. */
    struct refused_table {
        uint64_t hash, until_us;
    } table[REFUSED_TABLES_MAX];
};

/* Returns why a sealed transaction has to be sent alone, or ALONE_REASONS if it does not. */
enum alone_reason eligible_obstacle(const assent_txn *t, const struct refused_tables *refused,
                                    uint64_t now_us);
/* Remembers the table of this statement of a group. It replaces the oldest entry. */
void eligible_refuse(struct refused_tables *refused, const assent_txn *group,
                     const struct txn_op *op, uint64_t now_us);
/* Sets the member's keys, and the size of group that its participants accept. */
void eligible_describe(const assent_txn *t, struct member *m);

#endif
