/* The part of the world for runs with gateways. Callers send payments under ids to two gateways,
 * which run the real state machines for ids and for fetching the history.
 *
 * The keys are a model. In a two-phase commit, the shop's participant casts their vote. */
#ifndef TESTS_SIM_REPLACEMENT_IDS_H
#define TESTS_SIM_REPLACEMENT_IDS_H

#include "clients/c/request/order.h"
#include "tests/sim/replacement/world.h"
#include "tools/gateway/ids/machine.h"

#define GATEWAYS 2
#define PAYMENTS 24
#define CALLS    512

/* One id. Its transaction adds to a key, has a part in the ledger, or both. */
struct payment {
    int id;
    char receipt_key[16], key[16];
    bool generated, has_key, in_ledger, in_shop;
    struct transfer *branch; /* It is NULL if the ledger runs statements. */
    uint64_t made_ms;
    uint64_t fails_until_us; /* Until then, one of its checks fails. */
    int attempts;

    struct id_result receipt;   /* Its status is ASSENT_NOT_FOUND if there is none. */
    const struct share *holder; /* This part has locked both keys. */
    hlc_ts key_ts;              /* It is 0 unless the key has the addition. */

    /* What has happened, and what callers were told. Each time is 0 until the event. */
    uint64_t key_lost_us, part_lost_us;
    bool committed, receipt_lost;
    bool careless; /* A repeat has concealed its age. */
    bool told_committed, told_aborted, told_mixed;
};

struct gateway {
    struct known_losses losses;
    struct roster roster;
    struct map *map;
    node_id owner;
    uint64_t cut_until_us[COORDINATORS + 1];
};

/* One HTTP request. */
struct call {
    struct id_machine machine;
    struct payment *payment;
    struct gateway *gateway;
    struct bytes write;
    bool other_body;
    bool must_know; /* Its id has committed, and its gateway has heard of all losses. */
    bool last;      /* It is sent after all faults have healed. */
    uint32_t turn;  /* It counts the waits, so that a late answer is ignored. */
    struct id_result result;
    uint32_t awaited; /* It has a bit for each participant that has been asked. */
    struct order history;
};

struct disaster {
    enum { DISASTER_FAILOVER, DISASTER_RESTORE, DISASTER_RESCUE, DISASTER_OLD_FAILOVER } kind;
    bool receipts, keys; /* It discards these prefixes. */
    bool ordered;
    uint64_t began_us, from_ms; /* While began_us is not 0, the keys are unavailable. */
};

struct ids {
    struct cluster cluster;
    struct placement placement[2];
    struct gateway gateway[GATEWAYS];
    struct payment payment[PAYMENTS];
    struct call *call[CALLS];
    int payments, calls, disasters;
    struct disaster disaster;
    uint64_t recovered_ms; /* When the last disaster ended. */
};

/* callers.c */
void callers_repeat_recent(struct world *w);
void callers_hear(struct world *w, struct call *c);

/* gateway.c: begins a.call. */
void gateway_begin(struct world *w, const struct action *a);

/* keys.c */
void keys_plan(struct world *w);
bool keys_losses_known(const struct world *w, const struct map *map);
/* Returns ASSENT_OK if a transaction may write the receipt, and with `commits` also the key. */
assent_status keys_check(struct world *w, const struct payment *p, const struct txid *txid,
                         bool commits);
void keys_write(struct world *w, struct payment *p, const struct id_result *version, bool commits);
struct participants keys_databases(const struct payment *p, node_id ledger);

#endif
