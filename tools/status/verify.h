/* Compares the replicas, standbys and followers of each prefix, and repairs the keys that differ
 * (docs/guides/verify.md). */
#ifndef TOOLS_STATUS_VERIFY_H
#define TOOLS_STATUS_VERIFY_H

#include <assent/assent.h>

#include "lib/cluster/view.h"

/* Gateways store the result of background verification here as JSON, for `assent doctor`. The grant
 * for the default receipts covers this key, and no receipt has it, because an id is never empty. */
#define VERIFY_RESULT_KEY "_txn/"

struct verify_copy {
    const struct cluster_node *node;
    bool follower;
    const assent_entry *entry; /* NULL if the replica lacks the key. */
};

/* A key that differs. It is valid only during the callback. */
struct verify_difference {
    struct bytes key;
    assent_ts ts;
    int copies;
    struct verify_copy copy[REPLICAS_MAX];
    const char *repaired_from; /* The participant whose value was committed, or NULL. */
    const char *not_repaired;  /* The reason why a requested repair failed, or NULL. */
};

struct verify_counts {
    uint64_t compared; /* Keys that were compared between at least two replicas. */
    uint64_t differing, repaired;
    uint64_t changing;   /* Multi-master keys that were being written, and were not compared. */
    uint64_t unverified; /* Participants with a replica that was not compared completely. */
    bool unavailable;    /* One of them had another reason than a missing grant. */
};

struct verify {
    assent *db; /* A handle from assent_open(). */
    struct bytes prefix;
    uint32_t rate;       /* Keys per second, not 0. Each KiB of data counts as another key. */
    uint32_t timeout_ms; /* For each request, not 0. */
    bool repair;
    node_id source;         /* The replica to repair from, or 0 for the majority. */
    struct node_set failed; /* Participants that are not asked. A failed read adds to them. */
    void (*differs)(struct verify *v, const struct verify_difference *d);
    /* Is called at most once for each participant. */
    void (*unverified)(struct verify *v, const char *participant, const char *why);
    /* Is called between requests, and returns false to stop the run. It may be NULL. */
    bool (*proceed)(struct verify *v);
    void *arg;
    struct verify_counts counts;
};

/* Blocks until all keys with the prefix are compared. Returns false if no coordinator supplied the
 * cluster map, or if proceed() stopped the run. */
bool verify_run(struct verify *v);

#endif
