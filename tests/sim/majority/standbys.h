/* The oracle's checks of majority prefixes. They compare what the members say and store with the
 * commits that really happened; the labels are those of docs/internals/majority-prefixes.md. */
#ifndef TESTS_SIM_MAJORITY_STANDBYS_H
#define TESTS_SIM_MAJORITY_STANDBYS_H

#include "tests/sim/chosen.h"

struct standbys;

/* Both arguments are borrowed. */
struct standbys *standbys_new(const struct net *net, const struct chosen *chosen);
void standbys_free(struct standbys *s);
/* The node's disk has returned to an earlier state. */
void standbys_restored(struct standbys *s, node_id node);

/* Call it for every durable record. `replaying` says that the record may have been seen before. */
void standbys_durable(struct standbys *s, const struct machine *m, const struct record *record,
                      bool replaying);
void standbys_sent(struct standbys *s, const struct machine *m, const struct msg *msg);
/* An acceptor has durably accepted the participant's vote to commit. */
void standbys_accepted(struct standbys *s, const struct txid *txid, node_id participant);
/* Call it when the outcome of a transaction first becomes known. */
void standbys_decided(struct standbys *s, const struct txid *txid, struct outcome outcome);
/* Call it for each map that has just been chosen. */
void standbys_map(struct standbys *s, const struct map *map);

#endif
