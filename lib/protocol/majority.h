/* The encodings that majority prefixes use in messages and records
 * (docs/internals/majority-prefixes.md). All integers are little-endian. A function that reads
 * returns false at the end of the bytes or if they are malformed; `reader.bad` tells which. Bytes
 * that it returns point into the reader's.
 *
 * In LEASE_ASK, the primary of such a prefix reports one of these stages:
 *
 *   COPY_FAR       it has not finished taking over, and has no position from which it could
 *   COPY_FOLLOWS   it has not finished taking over; its position follows
 *   COPY_NEAR      it serves
 *   COPY_WHOLE     it serves, and the members may change again
 *   COPY_DRAINED   the prefix is paused and has nothing undecided; a timestamp follows, after which
 *                  the prefix has no commit */
#ifndef LIB_PROTOCOL_MAJORITY_H
#define LIB_PROTOCOL_MAJORITY_H

#include "lib/protocol/map.h"

/* ---- needs: for each set of standbys, u8 the number of receipts, u8 n, and n node ids ---- */

/* Appends the needs of a write to this active majority prefix, unless `needs` has them already. */
void needs_add(struct writer *needs, const struct map_placement *p);
bool needs_valid(struct bytes needs);
/* Whether `nodes` contains enough standbys of every set. The needs must be valid. */
bool needs_met(struct bytes needs, const struct node_set *nodes);
/* All standbys that the needs name. */
struct node_set needs_standbys(struct bytes needs);

/* ---- STANDING: one entry for each prefix of which both nodes are members ---- */

struct standing {
    uint64_t id;      /* of the prefix */
    uint32_t term;    /* in the sender's map */
    hlc_ts position;  /* The sender has every commit up to this time, durably. */
    hlc_ts copied;    /* A majority has every commit up to this time. */
    uint32_t cleared; /* Every transaction from before this map is aborted or copied. */
};

void standing_write(struct writer *w, const struct standing *s);
bool standing_read(struct reader *r, struct standing *s);

/* ---- commits: SECURE, SECURED and the SECURED record are lists of these ---- */

struct commit_id {
    hlc_ts ts;
    struct txid txid;
};

/* Orders by timestamp, then by txid: <0, 0, >0. */
int commit_id_compare(const struct commit_id *a, const struct commit_id *b);
void commit_id_write(struct writer *w, const struct commit_id *c);
bool commit_id_read(struct reader *r, struct commit_id *c);

/* A committed transaction's kept writes. COLLECTED and a replayed piece are lists of these. */
struct kept_commit {
    struct commit_id id;
    struct bytes writes;
};

void kept_commit_write(struct writer *w, const struct kept_commit *c);
bool kept_commit_read(struct reader *r, struct kept_commit *c);

/* ---- COLLECT is this structure. COLLECTED repeats it, and continues with kept commits. ---- */

struct collect {
    uint64_t id;
    uint32_t term;
    uint32_t request;
    struct commit_id after; /* The commits after this one are asked for. */
    bool more;              /* COLLECTED: the sender has further commits. */
    hlc_ts position;        /* COLLECTED: the sender's, read after the commits */
};

void collect_write(struct writer *w, const struct collect *c);
bool collect_read(struct reader *r, struct collect *c);

#endif
