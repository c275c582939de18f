#include "lib/wire/armor.h"

#include <sodium.h>

#include "lib/wire/hash.h"

#define CHECKSUM_BYTES 4u
#define VARIANT        sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define IGNORED        " \t\r\n\"'"

void armor_wipe(struct writer *w)
{
    if (w->data != NULL)
        sodium_memzero(w->data, w->cap);
    writer_free(w);
}

void armor_write(const char *prefix, struct bytes data, struct writer *out)
{
    struct writer whole = {0};
    writer_reserve(&whole, data.len + CHECKSUM_BYTES);
    writer_raw(&whole, data.data, data.len);
    const struct hash sum = hash_of(&data, 1);
    writer_raw(&whole, sum.b, CHECKSUM_BYTES);
    const size_t size = sodium_base64_encoded_len(whole.len, VARIANT);
    writer_raw(out, prefix, strlen(prefix));
    writer_reserve(out, size);
    sodium_bin2base64((char *)out->data + out->len, size, whole.data, whole.len, VARIANT);
    out->len += size - 1;
    armor_wipe(&whole);
}

static struct bytes skip_ignored(struct bytes text)
{
    while (text.len > 0 && text.data[0] != 0 && strchr(IGNORED, text.data[0]) != NULL)
        text = bytes_of(text.data + 1, text.len - 1);
    return text;
}

bool armor_begins(const char *prefix, struct bytes text)
{
    return bytes_has_prefix(skip_ignored(text), bytes_of_text(prefix));
}

bool armor_read(const char *prefix, struct bytes text, struct writer *out)
{
    if (!armor_begins(prefix, text))
        return false;
    text = skip_ignored(text);
    size_t len = 0;
    writer_reserve(out, text.len);
    uint8_t *data = out->data + out->len;
    if (sodium_base642bin(data, text.len, (const char *)text.data + strlen(prefix),
                          text.len - strlen(prefix), IGNORED, &len, NULL, VARIANT) != 0 ||
        len < CHECKSUM_BYTES)
        return false;
    len -= CHECKSUM_BYTES;
    const struct hash sum = hash_of(&(struct bytes){data, len}, 1);
    if (memcmp(sum.b, data + len, CHECKSUM_BYTES) != 0)
        return false;
    out->len += len;
    return true;
}
