/* What a node records, and reports to the coordinators, once it knows that its disk has returned to
 * an earlier state (docs/internals/restored-disks.md). */
#ifndef LIB_PROTOCOL_ROLLBACK_H
#define LIB_PROTOCOL_ROLLBACK_H

#include "lib/protocol/map.h"

/* The numbers are part of the wire and disk formats. */
enum rollback_stage {
    ROLLBACK_OVER = 0,        /* The node has recovered, or was never rolled back. */
    ROLLBACK_QUARANTINED = 1, /* It takes part in nothing. */
    ROLLBACK_REPAIRING = 2,   /* It copies, and refuses the prefixes that it alone holds. */
};

struct rollback {
    enum rollback_stage stage;
    bool accepted;        /* An operator has accepted the loss. */
    node_id peer;         /* The node whose mark revealed it. */
    uint32_t incarnation; /* The records of incarnations up to this one may be missing. */
    /* At a participant, no later map rests on a report of a lost incarnation. At a coordinator,
     * this map readmits it. It is 0 until that is known. */
    uint32_t map;
    uint32_t reset_map;      /* The map under which a participant's quarantine ended. */
    uint64_t from_ms, to_ms; /* The missing records lie between these Unix times; 0 is unknown. */
};

/* The body of the record ROLLBACK and of the messages ROLLED_BACK and READMIT. The caller owns the
 * blob. Decoding returns false for a malformed body, and then leaves *out unchanged. */
struct blob *rollback_encode(const struct rollback *r);
bool rollback_decode(struct bytes body, struct rollback *out);
/* Returns a new message of one of those types. */
struct msg *rollback_msg(enum msg_type type, const struct rollback *r);

/* Whether the node may have lost records of this transaction. */
static inline bool rollback_may_have_lost(const struct rollback *r, const struct txid *txid,
                                          uint32_t txid_skew_ms)
{
    return r->incarnation != 0 && txid_ms(txid) <= r->to_ms + txid_skew_ms;
}

/* Whether the map takes this replica of the node to be complete, although it may lack commits. */
bool rollback_spoils(const struct rollback *r, const struct map_replica *own);
/* The Unix time up to which such a replica has all commits. It is 0 if the replica came into sync
 * after the snapshot, which may then have none of its keys. */
uint64_t rollback_complete_ms(const struct rollback *r, const struct map_placement *p,
                              const struct map_replica *own);
/* Whether a map has reset the replica since the rollback, so that nothing relies on it. */
bool rollback_has_reset(const struct rollback *r, const struct map_replica *own);
/* Whether the intact replicas together have every commit of the prefix. Standbys need a majority,
 * and one of them must be able to take over. `incomplete` has a bit for the place of each one that
 * follows, but has not reached the timestamp from which it does. */
bool rollback_has_intact_copy(const struct map_placement *p, uint32_t incomplete,
                              bool (*is_intact)(const void *arg, const struct map_replica *r),
                              const void *arg);

#endif
