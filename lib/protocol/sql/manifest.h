/* A manifest lists the prepared transactions for which a database participant has voted. It travels
 * with the vote, so that the coordinators can tell a successor what to do with each of them
 * (docs/internals/databases.md, "Replacing a participant"). This file also has the bodies of
 * NAME_ASK and of its answer. Bytes that are read point into the reader's. */
#ifndef LIB_PROTOCOL_SQL_MANIFEST_H
#define LIB_PROTOCOL_SQL_MANIFEST_H

#include "lib/protocol/protocol.h"

#define MANIFEST_DETAIL_BYTES_MAX 255u
#define MANIFEST_BYTES_MAX        (FRAME_BYTES_MAX - MAP_BYTES_MAX - 1024u)

struct manifest_entry {
    struct txid txid;
    node_id node;        /* With `id`, it makes up the name of the prepared transaction. */
    struct txid id;      /* It is the id of a branch, or else the txid. */
    struct bytes detail; /* Only participants read it. */
};

/* A manifest is a sequence of entries, in which those of one transaction are adjacent. */
void manifest_write(struct writer *w, const struct manifest_entry *entry);
/* Returns false at the end, and sets r->bad if the entry is malformed. */
bool manifest_next(struct reader *r, struct manifest_entry *out);
bool manifest_valid(struct bytes manifest);
/* Takes all entries of the next transaction off the reader. Returns false at the end. */
bool manifest_next_txn(struct reader *r, struct txid *txid, struct bytes *entries);
bool manifest_has_node(struct bytes manifest, node_id node);
bool manifest_find(struct bytes manifest, node_id node, const struct txid *id,
                   struct manifest_entry *out);
/* Adds this transaction's entries for the nodes that *into lacks. *into may be NULL, and is
 * replaced by a new blob if it grows. */
void manifest_merge(struct blob **into, struct bytes from, const struct txid *txid);

/* What one coordinator knows about a name. The numbers are part of the wire and disk formats. */
enum name_fate {
    NAME_OPEN = 0,      /* It knows no commit, but the participant may still vote. */
    NAME_UNDECIDED = 1, /* The entry's transaction has it, and has no outcome yet. */
    NAME_COMMITTED = 2, /* The entry's transaction has it, and has committed. */
    NAME_UNKNOWN = 3,   /* It may have missed or forgotten a commit. */
    NAME_UNUSED = 4,    /* It would know of a commit that it has accepted, and accepts no more. */
};

struct name_answer {
    enum name_fate fate;
    uint8_t quorum; /* So many answers NAME_UNUSED prove that the name never commits. */
    struct manifest_entry entry;
};

/* Each of these returns the caller's reference. */
struct blob *name_ask_encode(node_id node, const struct txid *id);
struct blob *name_answer_encode(const struct name_answer *answer);
/* These return false if the body is malformed. */
bool name_ask_decode(struct bytes body, struct manifest_entry *out);
bool name_answer_decode(struct bytes body, struct name_answer *out);

#endif
