/* A frame is [type, head, fields...]: the head's fields where msg_has_head(), then those of the
 * message in the order of its struct in lib/protocol/msg.h. The functions in lib/wire/messages/
 * pack and unpack those fields. A manifest follows the array as one more value.
 *
 * Decoding
 *   1. Every field is read from where it lies, checked and copied into a new message; the first
 *      fault sticks.
 *   2. A fault, or a value left over, drops the message whole. */
#include "lib/wire/codec.h"

#include <stdio.h>

#include "lib/protocol/sql/manifest.h"
#include "lib/wire/messages/bodies.h"

/* More than the fields of any message. */
#define FIELDS_MAX 64u

static void body_pack(struct pack *p, const struct msg *m)
{
    switch (m->type) {
#define PACK_CASE(type, functions)                                                                 \
    case MSG_##type:                                                                               \
        functions##_pack(p, m);                                                                    \
        break;
        BODIES(PACK_CASE)
#undef PACK_CASE
    }
}

static void body_unpack(struct unpack *u, struct msg *m)
{
    switch (m->type) {
#define UNPACK_CASE(type, functions)                                                               \
    case MSG_##type:                                                                               \
        functions##_unpack(u, m);                                                                  \
        break;
        BODIES(UNPACK_CASE)
#undef UNPACK_CASE
    }
}

bool codec_encode(const struct msg *m, struct writer *out)
{
    size_t start = out->len;
    struct pack p;
    writer_u32(out, 0);
    pack_start(&p, out, FRAME_BYTES_MAX);
    body_pack(&p, m);
    if (m->manifest != NULL)
        pack_blob(&p, m->manifest, MANIFEST_BYTES_MAX);
    size_t length = out->len - start - FRAME_HEADER_BYTES;
    if (p.refused) {
        out->len = start;
        return false;
    }
    for (size_t i = 0; i < FRAME_HEADER_BYTES; i++)
        out->data[start + i] = (uint8_t)(length >> (24 - 8 * i));
    return true;
}

static void manifest_unpack(const struct unpack *fields, struct msg *m)
{
    struct unpack behind = {fields->tree, 1};
    m->manifest = unpack_blob(&behind, 1, MANIFEST_BYTES_MAX, "manifest");
    if (!manifest_valid(blob_bytes(m->manifest)))
        unpack_fail(&behind, ASSENT_MALFORMED, "manifest", "an entry cannot be read");
}

static struct msg *message_unpack(struct unpack *u, char *why, size_t why_size)
{
    const struct unpack_fault *fault = &u->tree->fault;
    uint64_t type = unpack_uint(u, UINT32_MAX, "type");
    if (unpack_good(u) && !msg_type_known(type))
        unpack_fail(u, ASSENT_MALFORMED, "type", "unknown");
    if (!unpack_good(u)) {
        snprintf(why, why_size, "message %s: %s", fault->field, fault->problem);
        return NULL;
    }
    struct msg *m = msg_new((enum msg_type)type, NULL);
    if (msg_has_head(m->type))
        m->head = head_unpack(u);
    body_unpack(u, m);
    if (msg_takes_manifest(m->type) && u->left == 0 && u->tree->rest.len > 0)
        manifest_unpack(u, m);
    unpack_close(u, "fields");
    if (unpack_good(u))
        return m;
    snprintf(why, why_size, "%s, %s: %s", msg_name(m->type), fault->field, fault->problem);
    msg_unref(m);
    return NULL;
}

struct msg *codec_decode(struct bytes body, char *why, size_t why_size)
{
    if (body.len > FRAME_BYTES_MAX) {
        snprintf(why, why_size, "frame: longer than %u bytes", FRAME_BYTES_MAX);
        return NULL;
    }
    struct unpack_tree tree;
    struct unpack fields = unpack_open(&tree, body, FIELDS_MAX);
    return message_unpack(&fields, why, why_size);
}

uint32_t frame_length(const uint8_t header[FRAME_HEADER_BYTES])
{
    uint32_t length = 0;
    for (size_t i = 0; i < FRAME_HEADER_BYTES; i++)
        length = length << 8 | header[i];
    return length > FRAME_BYTES_MAX ? 0 : length;
}
