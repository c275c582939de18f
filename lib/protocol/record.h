/* Durable records: the rows of a node's log (docs/internals/disk-format.md). A row is a kind, the
 * txid that it is about (zero for the node's own), a timestamp for people's queries, and a body in
 * the little layout of lib/base/bytes.h, written and read by the core that owns the kind. */
#ifndef LIB_PROTOCOL_RECORD_H
#define LIB_PROTOCOL_RECORD_H

#include "lib/protocol/msg.h"

/* X(NAME, number). Numbers are part of the disk format and never change. */
#define RECORD_MAP(X)                                                                              \
    /* both roles */                                                                               \
    X(INCARNATION, 1) /* a start of the node; ts = the clock ceiling that it starts from */        \
    X(CEILING, 2)     /* no timestamp above ts is issued or read at before the next one */         \
    X(WATERMARK, 3)   /* txids whose time is below ts may have been forgotten */                   \
    X(MAP_CHOSEN, 4)  /* the map in force; ts = its ceiling */                                     \
    X(LEASED, 5)      /* all that it tells goes by leases from here on */                          \
    X(ROLLBACK, 6)    /* the disk had returned to an earlier state; how far the repair is */       \
    /* coordinator: acceptor and outcomes */                                                       \
    X(ACCEPT, 10)      /* votes accepted at a ballot */                                            \
    X(PROMISE, 11)     /* no lower ballot from now on */                                           \
    X(FINISHED, 12)    /* every participant has settled; ts = commit_ts */                         \
    X(MAP_PROMISE, 13) /* of the next map: no lower ballot, and whom it closes */                  \
    X(MAP_ACCEPT, 14)  /* the next map, accepted at a ballot */                                    \
    X(NAMES, 15)       /* prepared transactions that have committed, or may have */                \
    X(NAMES_GAP, 16)   /* a node's names up to ts may be missing */                                \
    /* participant */                                                                              \
    X(PREPARED, 20)  /* the prepared record; ts = prepare_ts */                                    \
    X(COMMITTED, 21) /* applies a prepared record; ts = commit_ts */                               \
    X(ABORTED, 22)   /* drops a prepared record, or remembers an abort without one */              \
    X(APPLIED, 23)   /* one participant, one phase: operations applied; ts = commit_ts */          \
    X(FILLED, 24)    /* a piece of a prefix, copied from another participant, as of ts */          \
    X(REACHED, 25)   /* how far all prefixes are that this participant follows */                  \
    X(DATABASE, 26)  /* decisions that its database is being told; where that one differs */       \
    X(FORCED, 28)    /* an outcome that was forced, or is contradicted; kept for good */           \
    X(KEPT, 29)      /* a transaction's writes, stored at a standby */                             \
    X(SECURED, 30)   /* the commit timestamps of kept writes */                                    \
    X(RELEASED, 31)  /* the txids whose kept writes are no longer needed */                        \
    X(STANDING, 32)  /* a replica's position in a majority prefix, and the last term it served */

enum record_kind {
#define RECORD_ENUM(name, number) RECORD_##name = (number),
    RECORD_MAP(RECORD_ENUM)
#undef RECORD_ENUM
};

const char *record_name(enum record_kind kind);
bool record_kind_known(uint64_t number);

/* Parts that the bodies of both roles share. Reading sets reader.bad for what does not fit. */
void tx_head_write(struct writer *w, const struct tx_head *head);
void tx_head_read(struct reader *r, struct tx_head *head);
void participants_write(struct writer *w, const struct participants *p);
void participants_read(struct reader *r, struct participants *p);
void ballot_write(struct writer *w, struct ballot b);
struct ballot ballot_read(struct reader *r);
void accepted_write(struct writer *w, const struct accepted *a);
void accepted_read(struct reader *r, struct accepted *a);
void outcome_write(struct writer *w, const struct outcome *o);
void outcome_read(struct reader *r, struct outcome *o);
bool flag_read(struct reader *r);
/* None, or valid ones. */
void some_participants_read(struct reader *r, struct participants *p);

/* Records that are about a number, not a transaction: it stands in the txid, so that each has a row
 * of its own. */
struct txid record_id(uint32_t number);
uint32_t record_id_number(const struct txid *id);

struct record {
    enum record_kind kind;
    struct txid txid;
    hlc_ts ts;
    struct blob *body; /* may be NULL */
};

/* Of a WATERMARK: versions are not forgotten from here on, which is as a rule its ts. */
struct blob *watermark_record_encode(hlc_ts versions);
hlc_ts watermark_record_versions(const struct record *watermark);

#endif
