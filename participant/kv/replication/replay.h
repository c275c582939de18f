/* Replays kept writes at a standby that becomes the primary. The rows of such a piece are its head
 * and then kept commits (lib/protocol/majority.h), ascending. */
#ifndef PARTICIPANT_KV_REPLICATION_REPLAY_H
#define PARTICIPANT_KV_REPLICATION_REPLAY_H

#include "participant/core/record.h"
#include "participant/kv/view.h"

/* Fills the entry's writes from those that fall within the ranges of f->ops. Returns SQLITE_OK, an
 * error of reading the view, or SQLITE_CORRUPT for bytes that are no such piece. */
int kv_replay_compute(struct kv_entry *entry, const struct kv_view *view,
                      const struct filled_record *f);

#endif
