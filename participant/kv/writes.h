/* The values that a committed transaction's operations give, computed once, when its record is
 * durable. */
#ifndef PARTICIPANT_KV_WRITES_H
#define PARTICIPANT_KV_WRITES_H

#include "participant/kv/view.h"

/* Fills the entry's writes, one per key, from the newest values, but for those where several
 * masters write (replication/merge.h). SQLITE_OK or an error of reading them; an add that cannot be
 * applied, which kv_check had to refuse, stops the process.
 *
 * A put or delete: version (ts, txid, 0). An add: the sum; of (ts, txid) the greater, whatever the
 * order in which concurrent adds arrive, so that replicas agree; applies one more. */
int kv_writes_compute(struct kv_entry *entry, const struct kv_view *view, const struct ops *ops);

/* The same for an entry that holds several transactions, in the order of their commits. Each gets
 * its own writes. Set `entry` and `view`, and leave the rest zero. */
struct kv_writer {
    struct kv_entry *entry;
    const struct kv_view *view;
    hlc_ts ts;
    struct txid txid;
    RB_HEAD(kv_own_tree, kv_write) newest; /* the entry's last write of each key */
};

/* Begins the next transaction. */
void kv_writer_begin(struct kv_writer *w, hlc_ts ts, const struct txid *txid);
/* Applies one of its operations, and ignores any that is not a plain write. */
int kv_writer_apply(struct kv_writer *w, const struct op *op);

#endif
