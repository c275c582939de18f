/* The first phase, from PREPARE to VOTE. While a transaction is in doubt, the participant repeats
 * its vote and asks for the outcome. */
#ifndef PARTICIPANT_CORE_PREPARE_H
#define PARTICIPANT_CORE_PREPARE_H

#include "participant/core/branch.h"

/* A PREPARE that writes a prefix of which this participant does not have the last part yet. */
struct early {
    TAILQ_ENTRY(early) link;
    struct addr from;
    struct msg *prepare;
};

TAILQ_HEAD(early_prepares, early);

void prepare_message(struct participant *p, const struct event *e, struct branch *b);
void prepare_locked(struct participant *p, struct branch *b);
void prepare_stored(struct participant *p, struct branch *b, const struct event_stored *s);
/* Sends the vote to all acceptors, if the transaction (may be NULL) is in doubt here. */
void prepare_vote_asked(struct participant *p, struct branch *b);
void prepare_timer(struct participant *p, struct branch *b);
void prepare_coordinator_up(struct participant *p, struct branch *b, node_id node,
                            uint32_t incarnation);
/* How long a transaction in doubt waits before the next inquiry, after this many. */
uint64_t in_doubt_wait_us(const struct participant *p, uint32_t inquiries);
/* Sends INQUIRE to one connected coordinator. They take turns, beginning with `first`, and
 * *inquiries counts the turns. */
void inquire_next(struct participant *p, const struct tx_head *head,
                  const struct participants *participants, node_id first, uint32_t *inquiries);
/* Votes *aborted*, to the leader, and remembers it. Takes over `detail`. */
void vote_aborted(struct participant *p, struct branch *b, assent_status reason,
                  struct blob *detail);
/* Those that came too early are looked at again: there is a new map, or the last part of a copy. */
void prepare_early(struct participant *p);

#endif
