/* The oracle for runs in which an operator may overrule the coordinators. It records what every
 * node did with each transaction, and checks what still holds then:
 *
 *   - A participant settles a transaction once, and casts one vote.
 *   - It acknowledges an outcome only when its record of the forced outcome says so durably.
 *   - A transaction that nobody forced is atomic, and its client was told the truth.
 *   - A forced outcome contradicts nothing that an answering participant had on its disk.
 *   - The map of a rescue lists what was forced at the participants that answered.
 *   - A contradiction is reported as mixed, and nothing else is. */
#ifndef TESTS_SIM_RESCUE_LEDGER_H
#define TESTS_SIM_RESCUE_LEDGER_H

#include <uthash.h>

#include "tests/sim/client.h"
#include "tests/sim/machine.h"
#include "tests/sim/rescue/operator.h"

/* One participant's part in a transaction. */
struct ledger_part {
    hlc_ts prepare_ts; /* 0 if it never prepared. */
    struct outcome settled;
    uint64_t settled_us;
    bool voted_prepared;
    bool forced;  /* It has a FORCED record that names an operator. */
    bool is_told; /* Its FORCED record has the coordinators' answer. */
    bool was_sent_decide;
};

struct ledger_entry {
    UT_hash_handle hh;
    struct txid txid;
    struct participants participants;
    struct ledger_part part[OPERATOR_NODES_MAX]; /* by node id */
    unsigned announced; /* What coordinators told anyone: a bit for each outcome_kind. */
    bool presumed;      /* A coordinator sent "abort if you are in doubt". */
    bool forced;        /* at some participant */
    bool handed_on;     /* The map of the rescue lists it. */
};

struct ledger {
    struct sim *sim;
    struct ledger_entry *entries;
    bool rescued;
    bool took_over; /* A standby has succeeded the primary of a majority prefix. */
    /* Called at a transaction's first PREPARE, with the encoded operations of that message. */
    void (*begun)(void *arg, const struct ledger_entry *entry, struct blob *ops);
    void *arg;
};

struct machine_watch ledger_machine_watch(struct ledger *l);
struct client_watch ledger_client_watch(struct ledger *l);
void ledger_free(struct ledger *l);
struct ledger_entry *ledger_entry(struct ledger *l, const struct txid *txid);

/* Whether some of its participants have committed it, and others have not. */
bool ledger_is_split(const struct ledger_entry *t);
/* Returns whether the replicas of its keys may differ. A successor replays by the coordinators'
 * outcome, so after a takeover they can also differ if that contradicts a forced one. */
bool ledger_splits_replicas(const struct ledger *l, const struct ledger_entry *t);

/* Before an outcome is forced on evidence that the operator began to gather at `asked_us`. */
void ledger_check_force(struct ledger *l, const struct evidence *e, enum outcome_kind outcome,
                        uint64_t asked_us);
/* The `planned` function of a rescue_order; `arg` is the ledger. */
void ledger_check_rescue(void *arg, const struct map *map, unsigned answered);
/* At the end, with the answers of all nodes to `assent indoubt --forced` and `--mixed`. */
void ledger_check_end(struct ledger *l, const struct findings *forced,
                      const struct findings *mixed);

#endif
