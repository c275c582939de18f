/* Pieces of a prefix that go from one participant to another. What is told are the last versions of
 * keys, not those between: whoever is filled does not answer for earlier times.
 *
 *   piece = next key, up to when all has come (record.h), then for each row: key, flags,
 *           version, value, and for a standby the txid of the commit if the version has another
 *
 * A copy goes by the time of the changes as far back as these are known (tables/commits.h): then it
 * takes as long as there are changes. Else it goes through all keys. A piece that begins at
 * timestamp 0 tells all keys that there are: whoever has others drops them. That is how a replica
 * is mended that was away for longer than deletions are remembered. */
#ifndef PARTICIPANT_KV_REPLICATION_KV_FILL_H
#define PARTICIPANT_KV_REPLICATION_KV_FILL_H

#include "participant/core/record.h"
#include "participant/kv/tables/commits.h"
#include "participant/kv/overlay.h"
#include "participant/kv/kv_say.h"
#include "participant/kv/view.h"

/* Keys that the operations read and that were last written after point->since and up to point->at,
 * until the piece is full or enough was looked at. The operations are ranges, ascending; the view
 * is of the newest versions. ASSENT_PRUNED: deletions are known from `deletions` on only. */
assent_status kv_fill_read(const struct kv_view *view, struct kv_commits *commits, hlc_ts deletions,
                           const struct ops *ops, const struct read_point *point,
                           struct blob **piece, struct kv_say *say);

/* Whether one of the ranges, which are ascending and do not overlap, has the key. */
bool kv_fill_within(const struct ops *ops, struct bytes key);

/* Whether these are rows of a piece of what was committed after `from` and up to `to`. */
bool kv_fill_valid(struct bytes rows, hlc_ts from, hlc_ts to);

/* The writes that a FILLED record comes to, beside what the view has. SQLITE_OK, an error, or
 * SQLITE_CORRUPT for bytes that are no piece. */
int kv_fill_compute(struct kv_entry *entry, const struct kv_view *view,
                    const struct filled_record *f);

#endif
