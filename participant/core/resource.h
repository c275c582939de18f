/* What the commit core needs of a resource (what is committed), and nothing more. Two halves:
 *
 *   the lock half    runs in the core's step, in memory, and is called through `struct resource`
 *   the store half   runs where the storage runs: it answers the effects EFFECT_PREPARE (check,
 *                    read, keep the operations with the prepared record) and EFFECT_READ, and
 *                    learns COMMITTED, ABORTED and APPLIED from the records themselves
 *
 * Operations are opaque here. The embedded resource is key-value (kv_resource, kv_store). */
#ifndef PARTICIPANT_CORE_RESOURCE_H
#define PARTICIPANT_CORE_RESOURCE_H

#include "lib/protocol/msg.h"

/* What the resource keeps per transaction or read that has asked for locks. */
struct claim;

enum claim_state { CLAIM_REFUSED, CLAIM_WAITING, CLAIM_HELD };

/* Why a claim was refused; detail may be NULL. */
struct refusal {
    assent_status status;
    struct blob *detail; /* owned by the caller of claim() */
    uint32_t op;         /* The refused operation, counting from 1, or 0. */
};

/* How far a prefix is that this participant follows. */
struct followed {
    hlc_ts upto;       /* all versions are here up to then; 0: it is not complete */
    uint64_t fresh_us; /* and all that any client was told of before; 0: not known */
};

struct resource {
    void *arg;
    /* Decodes and validates a transaction's operations (bounds, grants of m->client, placement,
     * every replica of a written key among the participants) and asks for its locks. Refused with
     * ASSENT_PENDING: it writes a prefix of which the last part is not here yet. */
    enum claim_state (*claim)(void *arg, const struct tx_head *head, const struct msg_prepare *m,
                              void *owner, struct claim **out, struct refusal *refusal);
    /* The same for a read: always waits, never refused for a conflict. Only a
     * strong read asks for locks; the claim of another is CLAIM_HELD and holds nothing. */
    enum claim_state (*claim_read)(void *arg, const struct msg_read *m, void *owner,
                                   struct claim **out, struct refusal *refusal);
    /* Claims a read of keys that the map may place elsewhere. The claim holds no locks. Returns
     * NULL unless the keys lie within `keys`, a result of part(). */
    struct claim *(*claim_within)(void *arg, struct blob *ops, struct blob *keys, void *owner);
    /* The owner of every claim that holds, for writing, what this read reads. */
    void (*writers)(void *arg, const struct claim *read, void (*each)(void *each_arg, void *owner),
                    void *each_arg);
    /* Every key that a claim which holds its locks writes. */
    void (*written)(void *arg, const struct claim *claim,
                    void (*each)(void *each_arg, struct bytes key), void *each_arg);
    /* Every lock of such a claim, for people; of a range its first key. May be NULL. */
    void (*locked)(void *arg, const struct claim *claim,
                   void (*each)(void *each_arg, struct bytes key, bool range, bool writes),
                   void *each_arg);
    /* The message for a transaction that the storage refused, without any data that this client may
     * not read. Borrows the refusal and returns a new reference. May be NULL. */
    struct blob *(*redact)(void *arg, const struct claim *claim, const struct client_name *client,
                           const struct refusal *refusal);
    /* Returns why the client may no longer make this read, as a new reference, or NULL if it still
     * may. The function may be NULL. */
    struct blob *(*revoked)(void *arg, const struct client_name *client, struct blob *ops);
    /* Whether the key is one of those that the read asks for. */
    bool (*covers)(void *arg, const struct claim *read, struct bytes key);
    /* Whether another participant writes some of its keys, too. */
    bool (*shared)(void *arg, const struct claim *claim);
    /* Whether the present map still has all of its keys here, and their replicas are written by a
     * transaction of that map with these participants (NULL: a read). */
    bool (*placed)(void *arg, struct claim *claim, const struct participants *participants,
                   uint32_t map);
    /* Since when all versions of its keys are here. */
    hlc_ts (*begins)(void *arg, const struct claim *claim);
    /* Whether it writes keys of which each replica is a master, as this one has it done first. */
    bool (*merges)(void *arg, const struct claim *claim);
    /* Operations that read all keys of which this participant and that one are masters; NULL: there
     * are none. The caller's reference. */
    struct blob *(*merged_with)(void *arg, node_id other);
    /* With merged_with: whether this prefix of the cluster file has several masters. */
    bool (*is_merged)(void *arg, int placement);
    /* With merged_with: the least commit timestamp of those writes of another master that have a
     * number above `after`. UINT64_MAX: there are none, or the operations cannot be read. */
    hlc_ts (*oldest_merge)(void *arg, struct blob *ops, uint64_t after);
    /* Of a read of keys that are only followed here: how far they are. NULL: they are not. */
    const struct followed *(*followed)(void *arg, const struct claim *claim);
    /* Operations that read all keys of a prefix from `key` on; the caller's reference. */
    struct blob *(*part)(void *arg, int placement, struct bytes key);
    /* The index of the prefix that has the key, or -1. */
    int (*placement_of)(void *arg, struct bytes key);
    /* Calls back with the key of each operation that a standby is asked to keep. Returns false
     * unless all are plain writes that the client may make; a NULL client may make any. */
    bool (*each_write)(void *arg, const struct client_name *client, struct blob *ops,
                       void (*each)(void *each_arg, struct bytes key), void *each_arg);
    /* Whether another participant's piece of a prefix can be stored: what was committed after
     * `from` and up to `to`. */
    bool (*is_piece)(void *arg, struct bytes rows, hlc_ts from, hlc_ts to);
    /* Operations that read these keys, as many and in this order; the caller's reference. */
    struct blob *(*reads_of)(void *arg, const struct bytes *key, uint32_t n);
    /* After a restart: takes a prepared transaction's locks again, unasked. NULL: operations
     * damaged. */
    struct claim *(*restore)(void *arg, const struct txid *txid, uint64_t priority_ms,
                             struct blob *ops, void *owner);
    /* The claim's transaction is decided and waits only for its record to be durable. */
    void (*decided)(void *arg, struct claim *claim);
    /* Gives up the locks or the wait, and frees the claim. */
    void (*release)(void *arg, struct claim *claim);
    /* The owner of the next claim that releases have made CLAIM_HELD, or NULL. */
    void *(*granted)(void *arg);
};

#endif
