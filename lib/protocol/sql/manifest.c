#include "lib/protocol/sql/manifest.h"

void manifest_write(struct writer *w, const struct manifest_entry *entry)
{
    writer_raw(w, entry->txid.b, TXID_BYTES);
    writer_u16(w, entry->node);
    writer_raw(w, entry->id.b, TXID_BYTES);
    writer_bytes(w, entry->detail);
}

bool manifest_next(struct reader *r, struct manifest_entry *out)
{
    if (r->rest.len == 0 || r->bad)
        return false;
    reader_raw(r, out->txid.b, TXID_BYTES);
    out->node = reader_u16(r);
    reader_raw(r, out->id.b, TXID_BYTES);
    out->detail = reader_bytes(r, MANIFEST_DETAIL_BYTES_MAX);
    r->bad |= out->node > NODES_MAX;
    return !r->bad;
}

bool manifest_valid(struct bytes manifest)
{
    struct reader r = reader_of(manifest);
    for (struct manifest_entry entry; manifest_next(&r, &entry);)
        continue;
    return reader_done(&r);
}

bool manifest_next_txn(struct reader *r, struct txid *txid, struct bytes *entries)
{
    struct manifest_entry entry;
    const struct bytes from = r->rest;
    if (!manifest_next(r, &entry))
        return false;
    *txid = entry.txid;
    for (struct reader ahead = *r; manifest_next(&ahead, &entry) && txid_equal(&entry.txid, txid);)
        *r = ahead;
    *entries = bytes_of(from.data, from.len - r->rest.len);
    return true;
}

bool manifest_has_node(struct bytes manifest, node_id node)
{
    struct reader r = reader_of(manifest);
    for (struct manifest_entry entry; manifest_next(&r, &entry);)
        if (entry.node == node)
            return true;
    return false;
}

bool manifest_find(struct bytes manifest, node_id node, const struct txid *id,
                   struct manifest_entry *out)
{
    struct reader r = reader_of(manifest);
    for (struct manifest_entry entry; manifest_next(&r, &entry);) {
        if (entry.node == node && txid_equal(&entry.id, id)) {
            *out = entry;
            return true;
        }
    }
    return false;
}

void manifest_merge(struct blob **into, struct bytes from, const struct txid *txid)
{
    struct writer added = {0};
    struct reader r = reader_of(from);
    for (struct manifest_entry entry; manifest_next(&r, &entry);)
        if (txid_equal(&entry.txid, txid) && !manifest_has_node(blob_bytes(*into), entry.node))
            manifest_write(&added, &entry);
    if (added.len > 0 && blob_bytes(*into).len + added.len <= MANIFEST_BYTES_MAX) {
        struct blob *joined = blob_join(blob_bytes(*into), writer_view(&added));
        blob_unref(*into);
        *into = joined;
    }
    writer_free(&added);
}

struct blob *name_ask_encode(node_id node, const struct txid *id)
{
    struct writer w = {0};
    writer_u16(&w, node);
    writer_raw(&w, id->b, TXID_BYTES);
    return writer_blob(&w);
}

bool name_ask_decode(struct bytes body, struct manifest_entry *out)
{
    struct reader r = reader_of(body);
    *out = (struct manifest_entry){.node = reader_u16(&r)};
    reader_raw(&r, out->id.b, TXID_BYTES);
    return reader_done(&r) && out->node >= 1 && out->node <= NODES_MAX;
}

struct blob *name_answer_encode(const struct name_answer *answer)
{
    struct writer w = {0};
    writer_u8(&w, (uint8_t)answer->fate);
    writer_u8(&w, answer->quorum);
    manifest_write(&w, &answer->entry);
    return writer_blob(&w);
}

bool name_answer_decode(struct bytes body, struct name_answer *out)
{
    struct reader r = reader_of(body);
    const uint8_t fate = reader_u8(&r);
    out->fate = fate > NAME_UNUSED ? NAME_UNKNOWN : (enum name_fate)fate;
    out->quorum = reader_u8(&r);
    return manifest_next(&r, &out->entry) && reader_done(&r) &&
           (out->fate != NAME_UNUSED || out->quorum > 0);
}
