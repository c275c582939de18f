/* What a coordinator remembers about the prepared transactions in users' databases. */
#ifndef COORDINATOR_CORE_NAMES_H
#define COORDINATOR_CORE_NAMES_H

#include "lib/protocol/effects.h"
#include "lib/protocol/sql/manifest.h"
#include "lib/protocol/map.h"

struct coordinator;
struct txn;

struct names {
    struct node_set
        others; /* These participants, present or former, are known to be no database. */
    struct node_set unfenced; /* A successor has asked about these, and waits for a map. */
    uint64_t unfenced_ms;     /* The Unix time of the youngest of those names that is not ahead. */
    LIST_HEAD(, txn) txns;    /* These have a manifest. */
    TAILQ_HEAD(, name_question) questions;
    uint32_t waiting; /* The number of questions. */
    /* By node, the Unix time up to which a name may be missing here. Index 0 is for all nodes. */
    uint64_t gap_ms[NODES_MAX + 1];
    /* By node, a Unix time after which no name is missing whatever the gaps say, or 0 (N5). */
    uint64_t bound_ms[NODES_MAX + 1];
    uint64_t misses;          /* It counts the events that make a bound invalid. */
    uint64_t digest;          /* That of the last list of unconfirmed parts. */
    struct node_set auditors; /* These owners have acknowledged that list. */
    bool begun;               /* The log has the gap for all nodes. */
};

void names_init(struct coordinator *c);
void names_free(struct coordinator *c);
/* Takes a NAMES_GAP record. Returns false if it is damaged. */
bool names_restore(struct coordinator *c, const struct record *record);
void names_start(struct coordinator *c);
void names_peer_up(struct coordinator *c, const struct event_peer *peer);

/* Adds what the manifest has about this transaction. The manifest is borrowed. */
void names_take(struct coordinator *c, struct txn *t, struct bytes manifest);
/* Call it before you emit a record that contains the transaction's manifest. */
void names_begin(struct coordinator *c);
/* Call it before you emit FINISHED. */
void names_finish(struct coordinator *c, const struct txn *t);
void names_drop(struct txn *t);
/* Returns whether the participant has been removed, or is a standby. */
bool names_is_replaced(const struct coordinator *c, node_id node);
/* Returns whether a database participant has voted for the transaction and has been replaced. */
bool names_orphaned(const struct coordinator *c, const struct txn *t);

/* These two return the caller's reference, or NULL. */
struct blob *names_of_promise(struct coordinator *c, const struct map_promise *p);
struct blob *names_of_proposal(const struct coordinator *c, const struct map *m);
/* Call it before you emit the map's record. */
void names_learn_map(struct coordinator *c, const struct map *m);
/* Returns a map that fences replaced participants, which the caller frees, or NULL. */
struct map *names_plan(struct coordinator *c, struct node_set *close);

/* Sends NAME_BOUND to a database participant whose bound is not known, and takes the answer. */
void names_ask_bound(struct coordinator *c, node_id node);
void names_take_bound(struct coordinator *c, const struct event *e);

void names_ask(struct coordinator *c, const struct event *e);
void names_loaded(struct coordinator *c, const struct event_loaded *loaded);
/* If an unfinished transaction has aborted, this stores an abort for each vote that it lacks. */
void names_store_abort(struct coordinator *c, struct txn *t);

#endif
