/* Answering an operator, as both cores do it. A question about named transactions is an inquest:
 * what memory does not have is looked up on the disk, and the answer leaves with the last lookup.
 * Unlike OUTCOME it decides nothing. */
#ifndef LIB_PROTOCOL_INQUEST_H
#define LIB_PROTOCOL_INQUEST_H

#include "lib/protocol/doubt.h"
#include "lib/protocol/effects.h"
#include "lib/protocol/map.h"

struct inquest;

/* Those that wait for the disk. All zero: none. */
struct inquests {
    LIST_HEAD(, inquest) waiting;
    uint32_t n;
};

/* DOUBTS for the question in e, with a sentence or NULL. The caller's reference. */
struct msg *inquest_reply(const struct event *e, assent_status status, const char *why);
/* Sends that. */
void inquest_say(struct effects *effects, const struct event *e, assent_status status,
                 const char *why);
/* Answers OK once the last record among the effects is durable; there must be one. */
void inquest_say_when_durable(struct effects *effects, const struct event *e);

/* What a core knows. */
struct inquest_witness {
    void *arg;
    struct doubt_head head;
    const struct map *map;
    /* Appends the txids, the locks or the manifest that are asked for, in any order. */
    void (*list)(void *arg, const struct doubt_ask *ask, struct writer *txids);
    /* Fills the zeroed account from memory. False: the disk must be asked. */
    bool (*account)(void *arg, const struct txid *txid, struct doubt_account *out);
};

/* Takes DOUBT_ASK. */
void inquest_ask(struct inquests *all, const struct event *e, const struct inquest_witness *witness,
                 struct effects *effects);
/* The disk has this outcome, or OUTCOME_NONE. `old`: one may have been forgotten. */
void inquest_loaded(struct inquests *all, const struct txid *txid, struct outcome outcome, bool old,
                    struct effects *effects);
void inquests_free(struct inquests *all);

/* The map of a RESCUE, the caller's, if a node that goes by `now` shall take it. Else NULL, and the
 * sender has an answer. `majority`: the node hears F+1 coordinators. */
struct map *inquest_rescue(const struct event *e, const struct map *now, bool majority,
                           struct effects *effects);

#endif
