/* The bodies of UNCONFIRMED. A coordinator lists the parts whose participant was replaced before it
 * had confirmed their outcome, and a database's owner acknowledges the list once it has audited
 * them (docs/internals/databases.md, "Auditing a predecessor"). */
#ifndef LIB_PROTOCOL_SQL_UNCONFIRMED_H
#define LIB_PROTOCOL_SQL_UNCONFIRMED_H

#include "lib/protocol/msg.h"
#include "lib/protocol/sql/manifest.h"

/* A list is the u32 number of the coordinator's map, and a sequence of these. */
struct unconfirmed_part {
    struct manifest_entry entry;
    enum outcome_kind outcome;
    struct participants participants;
};

void unconfirmed_write(struct writer *w, const struct unconfirmed_part *part);
/* Returns false at the end, and sets r->bad if the part is malformed. The entry's detail points
 * into the reader's bytes. */
bool unconfirmed_next(struct reader *r, struct unconfirmed_part *out);
/* An acknowledgement is the u64 digest of a list. The digest is never 0, which asks for a list. */
uint64_t unconfirmed_digest(struct bytes list);
/* These two return the caller's reference. */
struct msg *unconfirmed_list_msg(struct bytes list);
struct msg *unconfirmed_digest_msg(uint64_t digest);

#endif
