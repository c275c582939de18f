/* The invariants of docs/internals/commit-protocol.md, checked at every message and record of every
 * node, by one who sees all of them. Fails the run at the first that does not hold. */
#ifndef TESTS_SIM_ORACLE_H
#define TESTS_SIM_ORACLE_H

#include "tests/sim/chosen.h"
#include "tests/sim/client.h"
#include "tests/sim/machine.h"

struct oracle;

struct oracle *oracle_new(const struct net *net, const struct cluster *cluster);
void oracle_free(struct oracle *o);
struct machine_watch oracle_machine_watch(struct oracle *o);
struct client_watch oracle_client_watch(struct oracle *o);

/* Tells of each participant that is in doubt about a stranded transaction
 * (docs/internals/commit-protocol.md), with the right outcome. How many there are. */
typedef void (*oracle_each_doubt)(void *arg, node_id participant, const struct txid *txid,
                                  const struct outcome *right);
int oracle_stranded(const struct oracle *o, oracle_each_doubt each, void *arg);

/* At the end: every transaction that is prepared somewhere is decided there (I9). */
void oracle_check_settled(struct oracle *o);
/* The node's disk has returned to an earlier state. */
void oracle_restored(struct oracle *o, node_id node);
/* Whether the participant had a record of the transaction when that happened. */
bool oracle_may_be_lost(const struct oracle *o, const struct txid *txid, node_id node);
struct chosen *oracle_chosen(const struct oracle *o);
/* What is known of a transaction: OUTCOME_NONE if nobody ever told an outcome. */
struct outcome oracle_outcome(const struct oracle *o, const struct txid *txid);
/* Returns the same, but also knows of a commit that is chosen and that no node has reported. */
enum outcome_kind oracle_decision(const struct oracle *o, const struct txid *txid);
/* Whether another master durably has what this one committed then. */
bool oracle_was_taken(const struct oracle *o, node_id master, hlc_ts commit_ts);

struct oracle_stats {
    uint64_t transactions, committed, aborted, recovered, one_phase;
    struct chosen_stats maps;
};
void oracle_stats(const struct oracle *o, struct oracle_stats *out);

#endif
