/* The file node.db.marks, which lists a node's recent starts and the marks of its peers
 * (docs/internals/restored-disks.md). A missing or damaged entry can hide a rollback, but never
 * causes a false alarm. Errors therefore do not stop the node. */
#ifndef LIB_STORAGE_MARKS_H
#define LIB_STORAGE_MARKS_H

#include "lib/protocol/protocol.h"
#include "lib/storage/sqlite/disk.h"

#define MARKS_STARTS 128u

/* A point in the history of one node's log. All zeros mean that none is known. */
struct mark {
    uint32_t key; /* A hash of the node's public key, because a new node may reuse an id. */
    uint32_t incarnation;
    uint64_t nonce; /* It is random for each start, because a restored node reuses incarnations. */
    uint64_t seq;   /* The log is durable up to this row. */
};

struct marks {
    struct mark start[MARKS_STARTS]; /* The end of the log before each start, as a ring. */
    struct mark peer[NODES_MAX + 1];
    uint64_t good_ms; /* The log had lost nothing at this Unix time. */
    const struct disk *disk;
    char *path;
};

void mark_write(struct writer *w, const struct mark *m);
struct mark mark_read(struct reader *r);

/* Reads the file in `dir`, and durably adds `start` unless it is NULL. The caller frees the
 * result. */
struct marks *marks_open(const struct disk *disk, const char *dir, const struct mark *start);
void marks_free(struct marks *m);
/* Encodes `peer` and `good_ms`. The caller owns the result. */
struct blob *marks_encode(const struct marks *m);
/* Makes such a blob durable. Any one thread may call it. Returns 0 or an errno. */
int marks_save(const struct marks *m, const struct blob *encoded);

/* Whether the node's log, which has now reached `own`, has never passed through `seen`. */
bool marks_contradict(const struct marks *m, const struct mark *own, const struct mark *seen);

#endif
