/* The body of the participant's PREPARED and APPLIED records (docs/internals/disk-format.md).
 * COMMITTED has no body; the body of ABORTED is one u16, the reason. */
#ifndef PARTICIPANT_CORE_RECORD_H
#define PARTICIPANT_CORE_RECORD_H

#include "lib/protocol/msg.h"
#include "lib/protocol/record.h"

struct prepared_record {
    struct tx_head head;
    struct participants participants;
    uint64_t priority_ms;
    struct client_name client;
    struct bytes results; /* of its reads; empty: none */
    struct bytes needs;   /* of its vote (lib/protocol/majority.h); empty: none */
    struct bytes ops;
};

/* One reference, the caller's. */
struct blob *prepared_record_encode(const struct prepared_record *p);
/* False if damaged; on success results and ops point into `body`. */
bool prepared_record_decode(struct bytes body, struct prepared_record *out);
/* Puts what the transaction read into its prepared record, so that its vote is the same after a
 * restart. */
void prepared_record_add_results(struct record *record, struct blob *results);

/* The body of KEPT. */
struct kept_record {
    struct tx_head head;
    struct participants participants;
    struct bytes writes;
};

struct blob *kept_record_encode(const struct kept_record *k);
/* False if damaged; on success `writes` points into `body`. */
bool kept_record_decode(struct bytes body, struct kept_record *out);

/* The body of FILLED: a piece of a prefix, copied from another participant. */
struct filled_record {
    uint16_t placement; /* index of the prefix */
    uint32_t map;       /* by which it was asked for */
    bool last;          /* it belongs to the last part */
    bool follows;       /* it has all versions of its keys, in the order of their commits */
    bool base;          /* it is for a new master, and `rows` is such a piece */
    bool replays;       /* `rows` has kept commits, and `ops` the ranges of the prefix (replay.h) */
    /* Where a follower took over: what is here from after `kept` and up to `apart` is taken back.
     * 0: nothing. */
    hlc_ts kept, apart;
    hlc_ts from, to;   /* what was committed after one and up to the other */
    struct bytes key;  /* the piece begins here; empty: at the first one */
    struct bytes ops;  /* if from is 0: reads of all keys that it covers; others are to go */
    struct bytes rows; /* participant/kv/replication/kv_fill.h; empty in what is kept of it */
};

struct blob *filled_record_encode(const struct filled_record *f);
/* On success the bytes point into `body`. */
bool filled_record_decode(struct bytes body, struct filled_record *out);

/* How the rows of a piece begin. A copy goes by keys, or by the time of the changes. */
struct filled_head {
    struct bytes next; /* by keys: where the next piece begins; else empty */
    hlc_ts upto;       /* if `next` is empty: all that was committed up to then has come */
};

void filled_head_write(struct writer *w, const struct filled_head *head);
/* False: malformed. The key points into the reader's bytes. */
bool filled_head_read(struct reader *r, struct filled_head *head);

/* A piece for a new master (kv_base.h) is its head, then rows, ascending by key. */
struct base_head {
    struct filled_head place; /* `upto` is 1 in the last piece */
    struct bytes numbers;     /* base_numbers, as in kv_masters.h: how far the donor was */
};

#define BASE_NUMBER_BYTES 10u
struct base_number {
    node_id node;
    uint64_t number;
};

struct base_row {
    struct bytes key, value;
};

/* `next`: the first key of the next piece, or empty. `number`: by node. */
void base_head_write(struct writer *w, struct bytes next, const uint64_t number[NODES_MAX + 1]);
void base_row_write(struct writer *w, const struct base_row *row);
bool base_piece_valid(struct bytes piece);
/* False: malformed, or there are no more. Bytes point into the reader's. */
bool base_head_read(struct reader *r, struct base_head *head);
bool base_number_read(struct reader *r, struct base_number *n);
bool base_row_read(struct reader *r, struct base_row *row);

struct blob *aborted_record_encode(assent_status reason);
assent_status aborted_record_decode(struct bytes body);
/* Of COMMITTED or ABORTED. */
struct outcome outcome_of_record(const struct record *r);

#endif
