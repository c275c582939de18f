#include "lib/protocol/sql/unconfirmed.h"

#include "lib/protocol/record.h"

void unconfirmed_write(struct writer *w, const struct unconfirmed_part *part)
{
    manifest_write(w, &part->entry);
    writer_u8(w, (uint8_t)part->outcome);
    participants_write(w, &part->participants);
}

bool unconfirmed_next(struct reader *r, struct unconfirmed_part *out)
{
    if (!manifest_next(r, &out->entry))
        return false;
    const uint8_t outcome = reader_u8(r);
    r->bad |= outcome != OUTCOME_NONE && outcome != OUTCOME_COMMITTED && outcome != OUTCOME_ABORTED;
    out->outcome = r->bad ? OUTCOME_NONE : (enum outcome_kind)outcome;
    some_participants_read(r, &out->participants);
    return !r->bad;
}

uint64_t unconfirmed_digest(struct bytes list)
{
    return bytes_hash(list) | 1;
}

struct msg *unconfirmed_list_msg(struct bytes list)
{
    struct msg *m = msg_new(MSG_UNCONFIRMED, NULL);
    m->members.body = blob_new(list);
    return m;
}

struct msg *unconfirmed_digest_msg(uint64_t digest)
{
    struct msg *m = msg_new(MSG_UNCONFIRMED, NULL);
    struct writer w = {0};
    writer_u64(&w, digest);
    m->members.body = writer_blob(&w);
    return m;
}
