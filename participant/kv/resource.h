/* The lock half of the key-value resource (resource.h): operations to locks, grants, placement. */
#ifndef PARTICIPANT_KV_RESOURCE_H
#define PARTICIPANT_KV_RESOURCE_H

#include "lib/protocol/map.h"
#include "participant/core/resource.h"
#include "participant/kv/locks.h"

struct kv_resource;

/* Answers about the cluster file that the resource must ask; keeps it free of the daemon. */
struct kv_policy {
    void *arg;
    node_id self;
    uint64_t placement_hash;
    const char *database_key; /* sql_key_of() this participant; NULL: it has no database */
    /* As participant_distrusts(). It may be NULL. */
    const char *(*distrusts)(void *arg, const struct map_replica *own, bool eventual);
    /* As rights_allow_operation() in lib/daemon/rights.h. */
    bool (*allows)(void *arg, const char *client, const struct op *op, char *why);
    /* The participants that hold the key, as the map has them: count, and out[REPLICAS_MAX]; 0:
     * none. For a range: 0 as well when its keys are not all placed alike. */
    int (*replicas)(void *arg, struct bytes key, struct map_replica *out);
    int (*replicas_range)(void *arg, struct bytes key, struct bytes end, struct map_replica *out);
    /* Whether a map has brought a cluster file: a client may then have placed its operations by
     * another one, and tries again when it knows this one. May be NULL: none has. */
    bool (*described)(void *arg);
    /* Whether this node has yet to learn the map with this number. It may be NULL. */
    bool (*lacks_map)(void *arg, uint32_t number);
    /* Whether a prefix that this participant joins is complete; may be NULL, as the next. */
    bool (*whole)(void *arg, struct bytes key);
    /* Whether the key has several masters, and operations that read all keys of which this
     * participant and that one are; NULL: there are none. The functions may be NULL. */
    bool (*merges)(void *arg, struct bytes key);
    struct blob *(*merged_with)(void *arg, node_id other);
    bool (*is_merged)(void *arg, int placement);
    /* How far the prefix is of a key that is followed here; may be NULL: none is. */
    bool (*followed)(void *arg, struct bytes key, struct followed *out);
    /* Operations that read all keys of a prefix from `key` on; the caller's reference. */
    struct blob *(*part)(void *arg, int placement, struct bytes key);
    /* The index of the prefix that has the key, or -1. */
    int (*placement_of)(void *arg, struct bytes key);
    /* The mode of the key's prefix if that is an active or paused majority prefix, or else NULL.
     * *serves tells whether a full replica here may serve it now. The function may be NULL. */
    const struct map_majority *(*majority)(void *arg, struct bytes key, bool *serves);
    /* These report waits for locks and for a change of the primary. They may be NULL. */
    locks_observer *contended;
    void (*paused)(void *arg, const struct txid *txid);
};

struct kv_resource *kv_resource_new(const struct kv_policy *policy);
void kv_resource_free(struct kv_resource *r);
/* Borrows r. */
struct resource kv_resource_ops(struct kv_resource *r);
uint32_t kv_resource_locks_held(const struct kv_resource *r);
uint32_t kv_resource_locks_waiting(const struct kv_resource *r);

#endif
